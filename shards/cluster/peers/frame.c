/* Encodes and checks frames. See frame.h. */
#include "shards/cluster/peers/frame.h"

#include "core/core.h"
#include "shards/base/settings/settings.h"
#include "shards/cluster/peers/host.h"

#define HEADER_SIZE 3
#define LED_LINE "led 1\n"
#define BODY_MAX 8192 /* half of it until the voters of a map have changed; the rest is spare */
#define TIME_MAX_US (UINT64_MAX / 4) /* sums of times do not overflow */

_Static_assert(GF_MEMBERSHIP_TEXT_MAX + GF_MODULE_LIST_TEXT_MAX + 256 <= BODY_MAX,
               "a card fits in a frame");

struct reader {
    struct gf_bytes rest;
    bool failed;
};

struct writer {
    char data[BODY_MAX];
    size_t size;
};

static struct gf_bytes take_bytes(struct reader *reader, size_t size)
{
    struct gf_bytes rest = reader->rest;

    if (reader->failed || size > rest.size) {
        reader->failed = true;
        return GF_BYTES("");
    }
    reader->rest = (struct gf_bytes){.data = rest.data + size, .size = rest.size - size};
    return (struct gf_bytes){.data = rest.data, .size = size};
}

static uint64_t take_number(struct reader *reader, size_t size, uint64_t max)
{
    struct gf_bytes bytes = take_bytes(reader, size);
    uint64_t value = 0;

    for (size_t i = 0; i < bytes.size; i++)
        value |= (uint64_t)(uint8_t)bytes.data[i] << 8 * i;
    reader->failed |= value > max;
    return reader->failed ? 0 : value;
}

static void take_host(struct reader *reader, char *host, size_t capacity)
{
    struct gf_bytes text = take_bytes(reader, take_number(reader, 1, capacity - 1));

    reader->failed |= !gf_host_is_valid(text);
    memcpy(host, text.data, text.size);
    host[text.size] = '\0';
}

static void put_bytes(struct writer *writer, struct gf_bytes bytes)
{
    GF_ASSERT(bytes.size <= sizeof(writer->data) - writer->size);
    memcpy(writer->data + writer->size, bytes.data, bytes.size);
    writer->size += bytes.size;
}

static void put_number(struct writer *writer, size_t size, uint64_t value)
{
    for (size_t i = 0; i < size; i++)
        writer->data[writer->size++] = (char)(value >> 8 * i);
}

static void put_host(struct writer *writer, const char *host)
{
    put_number(writer, 1, strlen(host));
    put_bytes(writer, gf_bytes_of(host));
}

static struct gf_bytes written(const struct writer *writer)
{
    return (struct gf_bytes){.data = writer->data, .size = writer->size};
}

bool gf_hello_continues(size_t offset, struct gf_bytes bytes)
{
    static const char pattern[GF_HELLO_SIZE + 1] = GF_HELLO_PREFIX "................\r\n";

    if (offset + bytes.size > GF_HELLO_SIZE)
        return false;
    for (size_t i = 0; i < bytes.size; i++) {
        if (pattern[offset + i] != '.' && pattern[offset + i] != bytes.data[i])
            return false;
    }
    return true;
}

void gf_hello_put(struct gf_chain *out, const char nonce[GF_NONCE_SIZE])
{
    gf_chain_append(out, GF_BYTES(GF_HELLO_PREFIX));
    gf_chain_append(out, (struct gf_bytes){.data = nonce, .size = GF_NONCE_SIZE});
    gf_chain_append(out, GF_BYTES("\r\n"));
}

int gf_frame_parse(struct gf_bytes bytes, struct gf_frame *ret_frame)
{
    struct reader reader = {.rest = bytes};
    enum gf_frame_kind kind = (enum gf_frame_kind)take_number(&reader, 1, GF_FRAME_TLS_BEGIN);
    size_t size = take_number(&reader, 2, BODY_MAX);

    if (bytes.size < HEADER_SIZE)
        return 0;
    if (reader.failed || kind < GF_FRAME_CHALLENGE)
        return GF_EINVAL;
    if (size > reader.rest.size)
        return 0;
    *ret_frame = (struct gf_frame){.kind = kind, .body = take_bytes(&reader, size)};
    return (int)(HEADER_SIZE + size);
}

void gf_frame_put(struct gf_chain *out, enum gf_frame_kind kind, struct gf_bytes body)
{
    char header[HEADER_SIZE] = {(char)kind, (char)body.size, (char)(body.size >> 8)};

    gf_chain_append(out, (struct gf_bytes){.data = header, .size = sizeof(header)});
    gf_chain_append(out, body);
}

static void prove(struct gf_frame frame, const struct gf_proof_key *key,
                  const struct gf_nonces *nonces, char ret_proof[GF_PROOF_SIZE])
{
    char kind = (char)frame.kind;
    struct gf_bytes parts[] = {
        {.data = &kind, .size = 1},
        {.data = nonces->caller, .size = GF_NONCE_SIZE},
        {.data = nonces->answerer, .size = GF_NONCE_SIZE},
        frame.body,
    };

    gf_proof_make(key, parts, GF_COUNT(parts), ret_proof);
}

void gf_frame_put_proved(struct gf_chain *out, struct gf_frame frame,
                         const struct gf_proof_key *key, const struct gf_nonces *nonces)
{
    struct writer writer = {.size = GF_PROOF_SIZE};

    prove(frame, key, nonces, writer.data);
    put_bytes(&writer, frame.body);
    gf_frame_put(out, frame.kind, written(&writer));
}

int gf_frame_verify(const struct gf_frame *frame, const struct gf_proof_key *key,
                    const struct gf_nonces *nonces, struct gf_bytes *ret_body)
{
    struct reader reader = {.rest = frame->body};
    char proof[GF_PROOF_SIZE];

    if (take_bytes(&reader, GF_PROOF_SIZE).size == 0)
        return GF_EINVAL;
    *ret_body = reader.rest;
    prove((struct gf_frame){.kind = frame->kind, .body = reader.rest}, key, nonces, proof);
    return gf_proof_equal(proof, frame->body.data) ? GF_OK : GF_EACCES;
}

int gf_card_parse(struct gf_card *card, const struct gf_frame *frame,
                  const struct gf_proof_key *key, const struct gf_nonces *nonces)
{
    struct reader reader = {0};
    int error = gf_frame_verify(frame, key, nonces, &reader.rest);

    if (error != GF_OK)
        return error;
    card->intent.purpose = (enum gf_purpose)take_number(&reader, 1, GF_PURPOSE_RELAY);
    card->intent.seat = (uint32_t)take_number(&reader, 1, GF_SEATS_MAX - 1);
    card->intent.core = (uint16_t)take_number(&reader, 2, GF_CORES_MAX - 1);
    card->intent.token = take_number(&reader, 8, UINT64_MAX);
    card->refusal = (enum gf_refusal)take_number(&reader, 1, GF_REFUSALS_COUNT - 1);
    card->newest = (uint8_t)take_number(&reader, 1, UINT8_MAX);
    card->oldest = (uint8_t)take_number(&reader, 1, card->newest);
    card->cores = (uint16_t)take_number(&reader, 2, GF_CORES_MAX);
    card->core = (uint16_t)take_number(&reader, 2, GF_CORES_MAX);
    card->core_ports_first = (uint16_t)take_number(&reader, 2, UINT16_MAX + 1u - card->cores);
    take_host(&reader, card->ip, sizeof(card->ip));
    if (reader.failed || !gf_membership_parse(&card->membership, reader.rest))
        return GF_EINVAL;
    if (card->core >= card->cores || card->cores > card->membership.partitions ||
        card->membership.charter.seat == GF_NO_SEAT)
        return GF_EINVAL;
    card->knows_leader =
        memmem(reader.rest.data, reader.rest.size, "\n" LED_LINE, strlen("\n" LED_LINE)) != NULL;
    card->modules = gf_module_list_parse(reader.rest);
    return GF_OK;
}

void gf_card_put(struct gf_chain *out, enum gf_frame_kind kind, const struct gf_card *card,
                 const struct gf_proof_key *key, const struct gf_nonces *nonces)
{
    struct writer writer = {0};
    char text[GF_MEMBERSHIP_TEXT_MAX];
    char modules[GF_MODULE_LIST_TEXT_MAX];

    put_number(&writer, 1, card->intent.purpose);
    put_number(&writer, 1, card->intent.seat);
    put_number(&writer, 2, card->intent.core);
    put_number(&writer, 8, card->intent.token);
    put_number(&writer, 1, card->refusal);
    put_number(&writer, 1, card->newest);
    put_number(&writer, 1, card->oldest);
    put_number(&writer, 2, card->cores);
    put_number(&writer, 2, card->core);
    put_number(&writer, 2, card->core_ports_first);
    put_host(&writer, card->ip);
    put_bytes(&writer, gf_membership_format(&card->membership, text));
    if (card->knows_leader)
        put_bytes(&writer, GF_BYTES(LED_LINE));
    put_bytes(&writer, gf_module_list_format(&card->modules, modules));
    gf_frame_put_proved(out, (struct gf_frame){.kind = kind, .body = written(&writer)}, key,
                        nonces);
}

/* A witness's flag BROKEN is inverted on the wire. So a release that knows no witnesses takes it
 * for broken: it counts its vote, but never hands over to it. The function is its own inverse. */
static uint32_t flags_translate(uint32_t flags)
{
    return flags & GF_NODE_WITNESS ? flags ^ GF_NODE_BROKEN : flags;
}

bool gf_pulse_parse(struct gf_pulse *pulse, struct gf_bytes body, uint32_t seats_count)
{
    bool are_seats_fixed = seats_count != GF_PULSE_ANY_SEATS;
    static const char no_tail[GF_PULSE_TAIL_SIZE];
    struct gf_node_status *status = &pulse->status;
    struct reader reader = {.rest = body};

    status->flags = flags_translate((uint32_t)take_number(&reader, 3, UINT32_MAX));
    pulse->version = (uint8_t)take_number(&reader, 1, UINT8_MAX);
    status->first_leader = (uint32_t)take_number(&reader, 1, GF_NO_SEAT);
    status->term = take_number(&reader, 8, UINT64_MAX);
    status->offset = take_number(&reader, 8, UINT64_MAX);
    status->lag_ms = take_number(&reader, 8, UINT64_MAX);
    status->access = take_number(&reader, 8, UINT64_MAX);
    pulse->system_us = take_number(&reader, 8, TIME_MAX_US);
    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++) {
        pulse->ids[seat] = take_number(&reader, 8, seat < seats_count ? UINT64_MAX : 0);
        reader.failed |=
            are_seats_fixed && pulse->ids[seat] != 0 && gf_seat_of(pulse->ids[seat]) != seat;
    }
    pulse->takes_lanes = take_number(&reader, 1, 1);
    pulse->announced_port = (uint16_t)take_number(&reader, 2, UINT16_MAX);
    take_host(&reader, pulse->announced, sizeof(pulse->announced));
    if (reader.rest.size < GF_PULSE_TAIL_SIZE)
        reader.rest = (struct gf_bytes){.data = no_tail, .size = sizeof(no_tail)};
    status->sentinel_port = (uint16_t)take_number(&reader, 2, UINT16_MAX);
    status->passwords[0] = take_number(&reader, 8, UINT64_MAX);
    status->passwords[1] = take_number(&reader, 8, UINT64_MAX);
    if (reader.rest.size < 8)
        reader.rest = (struct gf_bytes){.data = no_tail, .size = sizeof(no_tail)};
    status->data_size = take_number(&reader, 8, UINT64_MAX);
    if (reader.rest.size > 0)
        status->flags |= (uint32_t)take_number(&reader, 1, UINT8_MAX) << 24;
    pulse->holds_version = reader.rest.size > 0 && take_number(&reader, 1, 1);
    return !reader.failed &&
           ((status->first_leader < seats_count && status->first_leader < GF_SEATS_MAX) ||
            status->first_leader == GF_NO_SEAT);
}

void gf_pulse_put(struct gf_chain *out, const struct gf_pulse *pulse)
{
    struct writer writer = {0};

    put_number(&writer, 3, flags_translate(pulse->status.flags) & 0xffffff);
    put_number(&writer, 1, pulse->version);
    put_number(&writer, 1, pulse->status.first_leader);
    put_number(&writer, 8, pulse->status.term);
    put_number(&writer, 8, pulse->status.offset);
    put_number(&writer, 8, pulse->status.lag_ms);
    put_number(&writer, 8, pulse->status.access);
    put_number(&writer, 8, pulse->system_us);
    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++)
        put_number(&writer, 8, pulse->ids[seat]);
    put_number(&writer, 1, pulse->takes_lanes);
    put_number(&writer, 2, pulse->announced_port);
    put_host(&writer, pulse->announced);
    put_number(&writer, 2, pulse->status.sentinel_port);
    put_number(&writer, 8, pulse->status.passwords[0]);
    put_number(&writer, 8, pulse->status.passwords[1]);
    put_number(&writer, 8, pulse->status.data_size);
    put_number(&writer, 1, pulse->status.flags >> 24);
    put_number(&writer, 1, pulse->holds_version);
    gf_frame_put(out, GF_FRAME_PULSE, written(&writer));
}
