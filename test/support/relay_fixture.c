/* See relay_fixture.h. */
#include "support/relay_fixture.h"

#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "shards/base/partitions/release.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/peers/welcome.h"
#include "shards/cluster/peers/wire.h"

struct relay_fixture relays;

static void greeted(void *owner, const struct gf_relay_news *news)
{
    (void)owner;
    relays.greetings_count++;
    relays.why = news->why;
    relays.heard_cluster = news->membership ? news->membership->charter.cluster : 0;
}

static uint16_t listener_open(void)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof(address);

    relays.listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    cr_assert_eq(bind(relays.listener, (struct sockaddr *)&address, size), 0);
    cr_assert_eq(listen(relays.listener, 8), 0);
    cr_assert_eq(getsockname(relays.listener, (struct sockaddr *)&address, &size), 0);
    return ntohs(address.sin_port);
}

void relay_start(void)
{
    struct gf_membership *membership = &relays.identity.membership;

    node_start(&relays.node, 1, NULL);
    node_stop_clock(&relays.node);
    relays.worker = node_enter(&relays.node, 0);
    *membership =
        (struct gf_membership){.charter = {.id = 8, .cluster = RELAY_CLUSTER, .founders = {8}},
                               .partitions = 16,
                               .databases = 16,
                               .is_spread = true};
    cr_assert_null(gf_peer_list_parse(&membership->list, GF_BYTES("a,b,c"), 1));
    relays.identity.version = GF_RELEASE_OLDEST;
    relays.identity.life = RELAY_LIFE;
    gf_proof_key_init(&relays.identity.key, GF_BYTES("the secret"));
    relays.peers = (struct gf_peers){.worker = relays.worker,
                                     .core = relays.worker->core,
                                     .identity = &relays.identity,
                                     .membership = *membership,
                                     .charter = &membership->charter,
                                     .patience_ns = 1000000000};
    relays.worker->peers = &relays.peers;
    gf_relays_start(relays.worker);
    relays.relay = gf_relay_create(
        relays.worker, &(struct gf_relay_address){"127.0.0.1", listener_open(), greeted, NULL});
}

void relay_end(void)
{
    gf_relays_leave(relays.worker);
    RELAY_UNTIL(gf_relays_are_quiet(relays.worker) && relays.peers.busy_count == 0 &&
                gf_list_empty(&relays.worker->conns));
    gf_relays_stop(relays.worker);
    relays.worker->peers = NULL;
    close(relays.listener);
    node_end(&relays.node);
}

void relay_turn(void)
{
    node_turn(&relays.node, 0);
}

void relay_tick(void)
{
    struct gf_timer *tick = &relays.worker->relays->tick;

    gf_timer_stop(relays.worker->core, tick);
    tick->fired(tick);
}

/* ---- circuits -------------------------------------------------------------------------------- */

static void user_replied(void *owner, struct gf_bytes reply)
{
    struct relay_user *user = owner;

    gf_buf_add(&user->replies, reply);
    user->replies_count++;
}

static void user_ended(void *owner, bool may_have_run)
{
    struct relay_user *user = owner;

    user->circuit = NULL;
    user->may_have_run = may_have_run;
}

void relay_open(struct relay_user *user, struct gf_relay *relay,
                const struct gf_circuit_terms *terms, const char *requests)
{
    static const struct gf_circuit_hooks hooks = {user_replied, user_ended};
    static const struct gf_circuit_terms plain = {.client = 1};

    *user = (struct relay_user){.circuit =
                                    gf_circuit_open(relay, terms ? terms : &plain, &hooks, user)};
    gf_chain_append(gf_circuit_out(user->circuit), gf_bytes_of(requests));
}

void relay_expect(struct relay_user *user, const char *replies)
{
    struct gf_bytes got;

    RELAY_UNTIL(user->replies.size >= strlen(replies) || !user->circuit);
    got = gf_buf_bytes(&user->replies);
    cr_assert(gf_bytes_equal(got, gf_bytes_of(replies)), "expected %.200s, got %.*s", replies,
              got.size < 200 ? (int)got.size : 200, got.data);
    gf_buf_deinit(&user->replies);
}

/* ---- sockets --------------------------------------------------------------------------------- */

bool relay_read(int fd, void *data, size_t size)
{
    for (size_t done = 0; done < size;) {
        ssize_t result = recv(fd, (char *)data + done, size - done, 0);

        if (result == 0 || (result < 0 && errno != EAGAIN))
            return false;
        if (result > 0)
            done += (size_t)result;
        else
            relay_turn();
    }
    return true;
}

void relay_write(int fd, struct gf_bytes bytes)
{
    for (size_t done = 0; done < bytes.size; relay_turn()) {
        ssize_t result = send(fd, bytes.data + done, bytes.size - done, MSG_NOSIGNAL);

        if (result < 0 && errno != EAGAIN)
            return;
        done += result > 0 ? (size_t)result : 0;
    }
}

static void chain_write(int fd, struct gf_chain *chain)
{
    struct gf_buf bytes = {0};

    gf_buf_take_chain(&bytes, chain);
    relay_write(fd, gf_buf_bytes(&bytes));
    gf_buf_deinit(&bytes);
}

void relay_write_frame(int fd, enum gf_relay_frame kind, uint32_t number, struct gf_bytes bytes)
{
    struct gf_chain chain = {0};

    gf_relay_put_header(&chain, kind, number, bytes.size);
    gf_chain_append(&chain, bytes);
    chain_write(fd, &chain);
}

void relay_call_accept(struct relay_call *call)
{
    char hello[GF_HELLO_SIZE];
    struct gf_chain chain = {0};
    size_t size = 0;

    *call = (struct relay_call){.nonces.answerer = "a nonce"};
    RELAY_UNTIL((call->fd = accept4(relays.listener, NULL, NULL, SOCK_NONBLOCK)) >= 0);
    cr_assert(relay_read(call->fd, hello, sizeof(hello)));
    memcpy(call->nonces.caller, hello + GF_HELLO_NONCE_AT, GF_NONCE_SIZE);
    gf_frame_put(&chain, GF_FRAME_CHALLENGE,
                 (struct gf_bytes){call->nonces.answerer, GF_NONCE_SIZE});
    chain_write(call->fd, &chain);
    while (gf_frame_parse((struct gf_bytes){call->bytes, size}, &call->frame) == 0)
        cr_assert(size < sizeof(call->bytes) && relay_read(call->fd, call->bytes + size++, 1));
    cr_assert_eq(
        gf_greeting_parse(&call->greeting, &call->frame, &relays.identity.key, &call->nonces),
        GF_OK);
}

void relay_call_welcome(const struct relay_call *call)
{
    gf_greeting_answer(&relays.peers, &(struct gf_visit){.socket.handle = call->fd,
                                                         .opening.nonces = call->nonces,
                                                         .key = &relays.identity.key,
                                                         .greeting = call->greeting});
}

void relay_call_answer(const struct relay_call *call, const struct gf_proof_key *key)
{
    struct gf_membership membership = gf_peers_membership(&relays.peers);
    char body[1 + GF_MEMBERSHIP_TEXT_MAX] = {1};
    struct gf_frame frame = {GF_FRAME_RELAY_ANSWER,
                             {body, 1 + gf_membership_format(&membership, body + 1).size}};
    struct gf_chain chain = {0};

    gf_frame_put_proved(&chain, frame, key, &call->nonces);
    chain_write(call->fd, &chain);
}

int relay_call_give_back(void)
{
    struct relay_call call;

    relay_call_accept(&call);
    relay_call_welcome(&call);
    return call.fd;
}

int relay_accepted(void)
{
    int fds[2];

    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    relays.peers.accept_relay(
        relays.worker, gf_wire_open(&relays.peers, (struct gf_socket){.handle = fds[0]}), 99);
    return fds[1];
}
