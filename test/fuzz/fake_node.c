/* See fake_node.h. */
#include "fuzz/fake_node.h"

#include <ctype.h>
#include <endian.h>
#include <stdio.h>

#include "shards/base/placement/wire_format.h"
#include "shards/cluster/peers/identity.h"

#define READ_SIZE 65536
#define PRINTED_MAX 100

void fake_end_close(struct fake_end *end)
{
    if (!end->socket)
        return;
    sim_close(end->socket, false);
    gf_buf_deinit(&end->in);
    gf_buf_deinit(&end->out);
    gf_chain_clear(&end->later);
    for (uint32_t i = 0; i < FAKE_CIRCUITS; i++)
        gf_buf_deinit(&end->circuits[i].message);
    *end = (struct fake_end){0};
}

void fake_end_put(struct fake_end *end, enum gf_relay_frame kind, uint32_t number,
                  struct gf_chain *bytes)
{
    gf_relay_put_header(&end->later, kind, number, gf_chain_size(bytes));
    if (!gf_chain_empty(bytes))
        gf_chain_splice(&end->later, bytes);
}

/* ---- the handshake; these return how many bytes they have taken ------------------------------ */

static void proof_put(const struct fake_node *fake, struct fake_end *end)
{
    const struct gf_identity *identity = fake->server->server.identity;
    const uint64_t greeting[] = {1,
                                 identity->membership.charter.cluster,
                                 end->life,
                                 0,
                                 end->core,
                                 end->lane.id,
                                 end->lane.cores,
                                 end->lane.core};
    size_t count = end->lane.cores != 0 ? GF_COUNT(greeting) : GF_COUNT(greeting) - 3;
    char text[GF_MEMBERSHIP_TEXT_MAX];
    struct gf_chain chain = {0};
    struct gf_buf body = {0};

    for (size_t i = 0; i < (end->is_caller ? count : 1); i++)
        gf_save_u64(&(struct gf_saver){.chain = &chain}, greeting[i]);
    gf_buf_take_chain(&body, &chain);
    if (!end->is_caller) /* behind the 1 that accepts the call */
        gf_buf_add(&body, gf_membership_format(&identity->membership, text));
    gf_frame_put_proved(
        &chain,
        (struct gf_frame){end->is_caller ? GF_FRAME_RELAY_CALL : GF_FRAME_RELAY_ANSWER,
                          gf_buf_bytes(&body)},
        &identity->key, &end->nonces);
    gf_buf_take_chain(&end->out, &chain);
    gf_buf_deinit(&body);
}

static size_t hello_take(struct fake_end *end)
{
    struct gf_chain chain = {0};

    if (end->in.size < GF_HELLO_SIZE)
        return 0;
    memcpy(end->nonces.caller, end->in.data + GF_HELLO_NONCE_AT, GF_NONCE_SIZE);
    gf_frame_put(&chain, GF_FRAME_CHALLENGE,
                 (struct gf_bytes){end->nonces.answerer, GF_NONCE_SIZE});
    gf_buf_take_chain(&end->out, &chain);
    end->state = FAKE_PROOF;
    return GF_HELLO_SIZE;
}

static size_t handshake_take(const struct fake_node *fake, struct fake_end *end)
{
    const struct gf_proof_key *key = &fake->server->server.identity->key;
    struct gf_greeting greeting;
    struct gf_frame frame;
    int size = gf_frame_parse(gf_buf_bytes(&end->in), &frame);

    GF_ASSERT(size >= 0);
    if (size == 0)
        return 0;
    if (frame.kind == GF_FRAME_RELAY_CALL &&
        gf_greeting_parse(&greeting, &frame, key, &end->nonces) == GF_OK && greeting.lane.id != 0)
        return (size_t)size; /* the call of a lane gets no answer */
    if (frame.kind == GF_FRAME_CHALLENGE)
        memcpy(end->nonces.answerer, frame.body.data, GF_NONCE_SIZE);
    else
        end->state = FAKE_FRAMES;
    if (frame.kind != GF_FRAME_RELAY_ANSWER)
        proof_put(fake, end);
    return (size_t)size;
}

/* ---- what follows it ------------------------------------------------------------------------- */

static void message_print(const struct fake_end *end, uint32_t number, struct gf_bytes message)
{
    fprintf(stderr, "    %s %u: ",
            end->state == FAKE_CLIENT ? "client"
            : end->is_caller          ? "reply"
                                      : "request",
            number);
    for (size_t i = 0; i < message.size && i < PRINTED_MAX; i++)
        fputc(isprint((uint8_t)message.data[i]) ? message.data[i] : ' ', stderr);
    fputc('\n', stderr);
}

static void messages_take(struct fake_node *fake, struct fake_end *end, uint32_t number,
                          struct gf_bytes bytes)
{
    struct fake_circuit *circuit = &end->circuits[number];

    while (bytes.size > 0) {
        size_t whole = gf_resp_scan(&circuit->scanner, bytes);
        size_t size = whole > 0 ? whole : bytes.size;

        gf_buf_add(&circuit->message, (struct gf_bytes){bytes.data, size});
        if (circuit->scanner.is_broken)
            sim_fail(fake->server->world, "this is no RESP: %.*s", (int)circuit->message.size,
                     circuit->message.data);
        bytes = (struct gf_bytes){bytes.data + size, bytes.size - size};
        if (whole == 0)
            return;
        if (fake->traces)
            message_print(end, number, gf_buf_bytes(&circuit->message));
        if (!end->is_caller)
            fake->asked(end, number, gf_buf_bytes(&circuit->message));
        circuit->message.size = 0;
    }
}

static size_t frame_take(struct fake_node *fake, struct fake_end *end)
{
    uint64_t header;
    uint8_t kind;
    uint32_t number;
    struct gf_bytes body;

    if (end->in.size < GF_RELAY_HEADER_SIZE)
        return 0;
    memcpy(&header, end->in.data, sizeof(header));
    header = le64toh(header);
    kind = (uint8_t)header;
    number = (uint32_t)header >> 8;
    body = (struct gf_bytes){end->in.data + GF_RELAY_HEADER_SIZE, header >> 32};
    GF_ASSERT(kind >= GF_RELAY_CREATE && kind <= GF_RELAY_RESET && body.size <= GF_RELAY_PIECE_MAX);
    GF_ASSERT(end->is_caller == (kind >= GF_RELAY_REPLIES));
    if (end->in.size < GF_RELAY_HEADER_SIZE + body.size)
        return 0;
    if (kind == GF_RELAY_PING || kind == GF_RELAY_CLOSE || kind == GF_RELAY_FINISH)
        gf_relay_put_header(&end->later, kind == GF_RELAY_PING ? GF_RELAY_PONG : GF_RELAY_CLOSED,
                            number, 0);
    if (number >= FAKE_CIRCUITS || kind == GF_RELAY_PING || kind == GF_RELAY_PONG)
        return GF_RELAY_HEADER_SIZE + body.size;
    if (kind == GF_RELAY_REQUESTS || kind == GF_RELAY_REPLIES) {
        messages_take(fake, end, number, body);
    } else if (kind != GF_RELAY_REUSE) {
        gf_buf_deinit(&end->circuits[number].message);
        end->circuits[number] = (struct fake_circuit){.is_open = kind == GF_RELAY_CREATE};
    }
    return GF_RELAY_HEADER_SIZE + body.size;
}

static size_t end_take(struct fake_node *fake, struct fake_end *end)
{
    if (end->state == FAKE_HELLO)
        return hello_take(end);
    if (end->state == FAKE_PROOF)
        return handshake_take(fake, end);
    if (end->lane.cores != 0)
        return end->in.size;
    if (end->state == FAKE_FRAMES)
        return frame_take(fake, end);
    messages_take(fake, end, 0, gf_buf_bytes(&end->in));
    return end->in.size;
}

static void end_poll(struct fake_node *fake, struct fake_end *end)
{
    static char bytes[READ_SIZE];
    int result = end->socket ? sim_read(end->socket, bytes, sizeof(bytes)) : GF_EIO;
    size_t size;

    if (result < 0 || (result == 0 && sim_at_end(end->socket))) {
        fake_end_close(end);
        return;
    }
    if (result > 0)
        gf_buf_add(&end->in, (struct gf_bytes){bytes, (size_t)result});
    while (result > 0 && (size = end_take(fake, end)) > 0)
        gf_buf_consume(&end->in, size);
    if (end->state >= FAKE_FRAMES && !gf_chain_empty(&end->later))
        gf_buf_take_chain(&end->out, &end->later);
    result = end->out.size > 0 ? sim_write(end->socket, end->out.data, end->out.size) : 0;
    if (result > 0)
        gf_buf_consume(&end->out, (size_t)result);
}

/* ---- all ends -------------------------------------------------------------------------------- */

void fake_node_poll(struct fake_node *fake)
{
    for (size_t i = 0; i < FAKE_ANSWERERS; i++) {
        struct fake_end *end = &fake->answerers[i];
        struct gf_link *link = end->socket ? NULL : gf_list_pop_front(&fake->listener->backlog);

        if (link)
            end->socket = gf_container(link, struct sim_socket, link);
        end_poll(fake, end);
    }
    for (size_t i = 0; i < GF_COUNT(fake->callers); i++) {
        end_poll(fake, &fake->callers[i]);
        end_poll(fake, &fake->clients[i]);
        end_poll(fake, &fake->lanes[i]);
    }
}

static void end_connect(struct fake_node *fake, struct fake_end *end)
{
    struct sim_node *server = fake->server;

    end->socket =
        sim_connect(server->world, NULL, &server->machine, (uint16_t)server->server.settings.port);
    end->is_caller = true;
}

static void end_call(struct fake_node *fake, struct fake_end *end,
                     const struct gf_greeting *greeting)
{
    struct gf_chain chain = {0};

    end_connect(fake, end);
    end->state = FAKE_PROOF;
    end->core = greeting->core;
    end->life = greeting->from_life;
    end->lane = greeting->lane;
    gf_hello_put(&chain, end->nonces.caller);
    gf_buf_take_chain(&end->out, &chain);
}

struct fake_end *fake_node_caller(struct fake_node *fake, uint16_t core)
{
    struct fake_end *end = &fake->callers[core];

    if (!end->socket)
        end_call(fake, end, &(struct gf_greeting){.from_life = FAKE_LIFE, .core = core});
    return end;
}

void fake_node_lane(struct fake_node *fake, uint32_t index, const struct gf_greeting *greeting)
{
    fake_end_close(&fake->lanes[index]);
    end_call(fake, &fake->lanes[index], greeting);
}

struct fake_end *fake_node_client(struct fake_node *fake, uint32_t index)
{
    struct fake_end *end = &fake->clients[index];

    if (!end->socket)
        end_connect(fake, end);
    end->state = FAKE_CLIENT;
    return end;
}

void fake_node_init(struct fake_node *fake, struct sim_node *server, struct sim_network *network)
{
    memset(fake, 0, sizeof(*fake));
    fake->server = server;
    sim_machine_init(&fake->machine, server->world, 2);
    sim_network_join(network, &fake->machine);
    fake->listener = sim_handle_find(&fake->machine, sim_listen(&fake->machine, FAKE_PORT, false));
}

void fake_node_deinit(struct fake_node *fake)
{
    for (size_t i = 0; i < FAKE_ANSWERERS; i++)
        fake_end_close(&fake->answerers[i]);
    for (size_t i = 0; i < GF_COUNT(fake->callers); i++) {
        fake_end_close(&fake->callers[i]);
        fake_end_close(&fake->clients[i]);
        fake_end_close(&fake->lanes[i]);
    }
    sim_close(fake->listener, false);
}
