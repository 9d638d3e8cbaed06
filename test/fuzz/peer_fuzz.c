/* What a peer sends outside of lanes, and the option `peers`. The input is tried as each of them.
 * Whatever is accepted must be written and read back unchanged. */
#include "fuzz/fuzz.h"
#include "shards/cluster/peers/frame.h"
#include "shards/cluster/peers/location.h"

#define SEED(literal)                                                                              \
    {                                                                                              \
        .data = (literal), .size = sizeof(literal) - 1                                             \
    }
#define ZERO "\0\0\0\0\0\0\0\0"

const struct gf_bytes fuzz_seeds[] = {
    SEED("g-{00..02}.g:6379,[::1]:7000, 10.0.0.1"),
    SEED("cluster 7\nname d:1\nnamespace n\npeers a:1,b:1,c:1\njoin \nsearch n.svc.local\n"),
    SEED("\1\2\0\0token..."
         "\0\1\1\2\0\1\0\0\0\3::1gofish-cluster 1\nid 25\ncluster 7\nfounder 24\nfounder 25\n"
         "founder 0\nfounder 0\nfounder 0\nhash-seed 9\npartitions 64\ndatabases 16\nalone 0\n"
         "stale 0\npeers a:1,b:2,[::1]:3\ncopy-of 5\n"),
    SEED("\3\0\0\1\7" ZERO ZERO ZERO ZERO ZERO "\30\0\0\0\0\0\0\0" ZERO ZERO ZERO ZERO
         "\1\0\0\4host"),
    SEED("\1\20\0" ZERO ZERO "\4\0\0"),
    {0},
};

static const struct gf_proof_key key;
static const struct gf_nonces nonces;

/* The frame in `out`, which is emptied; its bytes are in `flat`. */
static struct gf_frame frame_of(struct gf_chain *out, struct gf_buf *flat)
{
    struct gf_frame frame;
    int size;

    gf_chain_seal(out);
    flat->size = 0;
    for (struct gf_chunk *chunk = out->first; chunk; chunk = chunk->next)
        gf_buf_add(flat, (struct gf_bytes){.data = chunk->data, .size = chunk->used});
    gf_chain_clear(out);
    size = gf_frame_parse((struct gf_bytes){.data = flat->data, .size = flat->size}, &frame);
    GF_ASSERT(size == (int)flat->size);
    return frame;
}

static void try_list(struct gf_bytes input)
{
    char text[GF_PEER_LIST_TEXT_MAX];
    struct gf_peer_list list, again;

    if (gf_peer_list_parse(&list, input, 1))
        return;
    gf_peer_list_format(&list, text);
    GF_ASSERT(!gf_peer_list_parse(&again, gf_bytes_of(text), 0));
    GF_ASSERT(gf_peer_list_equal(&list, &again));
}

static void try_pulse(struct gf_bytes input, struct gf_buf *flat)
{
    struct gf_chain out = {0};
    struct gf_pulse pulse;
    struct gf_bytes known;

    if (!gf_pulse_parse(&pulse, input, 3) && !gf_pulse_parse(&pulse, input, GF_PULSE_ANY_SEATS))
        return;
    gf_pulse_put(&out, &pulse);
    known = frame_of(&out, flat).body; /* without the fields of later releases */
    if (known.size > input.size)
        known.size -= sizeof(pulse.holds_version);
    if (known.size > input.size)
        known.size--; /* the later flags */
    if (known.size > input.size)
        known.size -= sizeof(pulse.status.data_size);
    if (known.size > input.size)
        known.size -= GF_PULSE_TAIL_SIZE;
    GF_ASSERT(known.size <= input.size && memcmp(known.data, input.data, known.size) == 0);
}

/* The input gets a right proof, or the parser would never look at it. */
static void try_card(struct gf_bytes input, struct gf_buf *flat)
{
    char transcript[1 + sizeof(nonces)] = {GF_FRAME_CALL};
    struct gf_bytes parts[] = {{.data = transcript, .size = sizeof(transcript)}, input};
    struct gf_frame frame = {.kind = GF_FRAME_CALL};
    char proof[GF_PROOF_SIZE];
    struct gf_chain out = {0};
    struct gf_card card, again;
    int error;

    gf_proof_make(&key, parts, GF_COUNT(parts), proof);
    gf_buf_add(flat, (struct gf_bytes){.data = proof, .size = sizeof(proof)});
    gf_buf_add(flat, input);
    frame.body = (struct gf_bytes){.data = flat->data, .size = flat->size};
    error = gf_card_parse(&card, &frame, &key, &nonces);
    GF_ASSERT(error != GF_EACCES);
    if (error != GF_OK)
        return;
    GF_ASSERT(card.membership.charter.seat < card.membership.list.count);
    gf_card_put(&out, GF_FRAME_CALL, &card, &key, &nonces);
    frame = frame_of(&out, flat);
    GF_ASSERT(gf_card_parse(&again, &frame, &key, &nonces) == GF_OK);
    GF_ASSERT(again.membership.charter.id == card.membership.charter.id);
    GF_ASSERT(gf_peer_list_equal(&again.membership.list, &card.membership.list));
    frame.kind = GF_FRAME_ANSWER;
    GF_ASSERT(gf_card_parse(&again, &frame, &key, &nonces) == GF_EACCES);
}

static void try_location(struct gf_bytes input)
{
    struct gf_location location;

    if (gf_location_parse(&location, input))
        GF_ASSERT(!strchr(location.peers, '\n'));
    gf_location_parse_namespace(input, location.namespace_name);
    GF_ASSERT(!strpbrk(location.namespace_name, ".\n"));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gf_bytes input = {.data = (const char *)data, .size = size};
    struct gf_buf flat = {0};
    struct gf_frame frame;

    GF_ASSERT(gf_frame_parse(input, &frame) <= (int)size);
    try_list(input);
    try_location(input);
    try_card(input, &flat);
    try_pulse(input, &flat);
    gf_buf_deinit(&flat);
    return 0;
}
