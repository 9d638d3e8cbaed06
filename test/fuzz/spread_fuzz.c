/* The formats of a spread cluster. The input is tried as each of them.
 *
 * An accepted map, beat or list must be written and read back unchanged, and the planner must keep
 * a map valid. A parcel leaves its keyspace intact. Replies end at the same bytes in any split.
 */
#include "fuzz/fuzz.h"

#include "shards/base/partitions/router.h"
#include "shards/base/placement/planner.h"
#include "shards/base/placement/shared_list.h"
#include "shards/base/placement/waits.h"
#include "shards/base/placement/wire_format.h"
#include "shards/base/settings/rope_diff.h"
#include "shards/cluster/ownership/beat.h"
#include "shards/cluster/ownership/parcel.h"
#include "shards/cluster/peers/greeting.h"
#include "shards/cluster/transport/resp.h"
#include "support/exec_fixture.h"

#define INPUT_MAX 1500
#define PARTITIONS 4
/* flags: leaving, drained, loading, full, given up. */
#define NODE(life, id, name, zone, flags) life "\0" id "\3" name ":1" zone "\3::1\0\1\2\1\1\1" flags
#define PLAIN "\0\0\0\0\0"
#define NO_NODE "\0\0\0"
#define NO_VOTERS "\0\0\0\0\0\0\0"
#define MAP_SEEDS_COUNT 5 /* they come first, and a beat follows */

/* clang-format off */
const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES("\1\11\5\0\3" NODE("\5", "\0", "a", "\0", PLAIN) NO_NODE
             NODE("\6", "\0", "b", "\0", PLAIN)
             "\4\1\3\1\0\10\1\0\2\1\0\1\0\1\0\0\0\0\0\0\0"),
    GF_BYTES("\1\11\5\0\2" NODE("\5", "\0", "a", "\0", "\1\0\0\0\0")
             NODE("\6", "\0", "b", "\0", "\0\1\0\0\0")
             "\4\1\2\1\0\10\2\0\2\1\0\1\0\1\0\0\0\0\0\0\0"),
    /* Of version 3: two limits, a pin of an operator, and one for load. */
    GF_BYTES("\1\11\5\0\2" NODE("\5", "\0", "a", "\0", PLAIN)
             NODE("\6", "\0", "b", "\0", PLAIN)
             "\4\1\0\1\0\0\1\0\1\0\0\2\0\1\0\0\2\0\1\0\0"
             "\3\0" NO_VOTERS "\20\1\40\0" "\2\0\1\1\0\3\2\0\1"),
    /* Of version 4, without nodes or voters: a drain, a cancellation, and a restore. */
    GF_BYTES("\1\11\5\0\0" "\4" PLAIN PLAIN PLAIN PLAIN "\4\0" NO_VOTERS "\0"
             "\2\5\10\1\6\11\0" "\1"),
    /* With copies: a move, a change, a partition without an owner, and one with a surplus. */
    GF_BYTES("\1\11\5\3\5" NODE("\5", "\1", "a", "\1x", PLAIN)
             NODE("\6", "\2", "b", "\1x", PLAIN)
             NODE("\7", "\3", "c", "\1y", PLAIN) NODE("\10", "\4", "d", "\0", PLAIN)
             NODE("\0", "\5", "e", "\1y", "\0\0\0\0\1") "\4"
             "\1\2\1\0\10" "\3\0\1\2\0\0\0\7\1\0"
             "\1\0\2\1\0" "\3\0\1\3\4\3\10\0\0\1"
             "\0\0\0\0\0" "\3\0\1\4\0\0\0\0\0\0"
             "\1\0\1\0\0" "\4\0\1\2\3\0\0\0\0\0\0" "\2"),
    GF_BYTES(NODE("\5", "\0", "a", "\0", PLAIN) "\xff\x7f\11\2\10\3\0\1\2\1"
             "\7\0\1\6\0\0\1\1\0" "\1\2\10\7\1" "\0\0" "\3\1\0\4\20\1\1\0\0\0\1\1"),
    /* clang-format on */
    GF_BYTES("\1\7cuser \0\1h\0130 0 0 a on\t\2\7cuser \0\1h\0105 3 1 ff"),
    GF_BYTES("0 0 11 0 0 0 a on;6 5 0 0 "),
    GF_BYTES("\2\2cx\6PING\r\n\3\1f\0"),
    GF_BYTES("\1\7\5\6\1"),
    GF_BYTES("\1\0\1k\0\5\4\0\0\1v\0\1\1k\1\2\1k\xff\x7f\5\7\4\0\2\1f\1v"),
    GF_BYTES(
        "*3\r\n$1\r\na\r\n%1\r\n+k\r\n_\r\n|1\r\n:1\r\n#t\r\n$-1\r\n>1\r\n=4\r\ntxt:\r\n@1\r\n"),
    {0},
};

static void try_map(struct gf_bytes input)
{
    struct gf_router routers[PARTITIONS + 1] = {0};
    struct gf_cluster_map map = {0};
    struct gf_buf bytes = {0}, again = {0};

    if (!gf_cluster_map_parse(&map, input, PARTITIONS))
        return;
    gf_cluster_map_format(&map, &bytes);
    GF_ASSERT(gf_cluster_map_parse(&map, gf_buf_bytes(&bytes), PARTITIONS));
    gf_cluster_map_format(&map, &again);
    GF_ASSERT(gf_bytes_equal(gf_buf_bytes(&bytes), gf_buf_bytes(&again)));
    map.version++;
    (void)gf_planner_run(&map, routers);
    for (size_t cores = 1; cores <= PARTITIONS; cores++)
        gf_router_deinit(&routers[cores]);
    GF_ASSERT(gf_cluster_map_is_valid(&map));
    gf_waits_write(&map, (const bool[GF_NODES_MAX]){0}, &again);
    gf_cluster_map_deinit(&map);
    gf_buf_deinit(&bytes);
    gf_buf_deinit(&again);
}

static void try_beat(struct gf_bytes input)
{
    struct gf_chain chain = {0};
    struct gf_buf request = {0};
    struct gf_beat beat, again;
    struct gf_bytes rest;
    uint32_t rates[PARTITIONS];

    gf_holdings_parse_rates(input, PARTITIONS, rates);
    if (!gf_beat_parse(&beat, input, PARTITIONS))
        return;
    gf_beat_put(&beat, &chain);
    gf_buf_take_chain(&request, &chain);
    rest = gf_resp_body(gf_buf_bytes(&request));
    (void)gf_resp_next(&rest);
    GF_ASSERT(gf_beat_parse(&again, gf_resp_next_text(&rest), PARTITIONS));
    GF_ASSERT(strcmp(again.node.name, beat.node.name) == 0 && again.node.life == beat.node.life);
    GF_ASSERT(again.handed_partition == beat.handed_partition && again.is_gone == beat.is_gone);
    gf_buf_deinit(&request);
}

static void try_shared(struct gf_bytes input)
{
    struct gf_loader loader = gf_loader_of(input);
    struct gf_rope *rope = gf_rope_create(GF_ROPE_DEFINITIONS);
    struct gf_shared_list *list = NULL;
    struct gf_shared_command command;
    struct gf_buf bytes = {0};

    for (struct gf_bytes rest = input; gf_shared_next(&rest, &command); bytes.size = 0) {
        gf_shared_list_put(&list, &command);
        gf_shared_list_format(list, &bytes);
        GF_ASSERT(gf_shared_list_parse(&list, gf_buf_bytes(&bytes)) && bytes.size <= input.size);
        GF_ASSERT(gf_shared_list_version(list) == command.version);
    }
    gf_shared_list_set(&list, NULL);
    (void)gf_shared_list_play(&list, &loader);
    gf_shared_list_format(list, &bytes);
    GF_ASSERT(gf_shared_is_valid(gf_buf_bytes(&bytes)));
    (void)gf_rope_patch(&rope, input);
    GF_ASSERT(gf_rope_flatten(rope).size <= input.size);
    gf_rope_release(rope);
    gf_shared_list_set(&list, NULL);
    gf_buf_deinit(&bytes);
}

/* The input gets a right proof, or the parser would never look at it. */
static void try_greeting(struct gf_bytes input)
{
    static const struct gf_proof_key key;
    static const struct gf_nonces nonces;
    struct gf_chain chain = {0};
    struct gf_buf bytes = {0};
    struct gf_greeting greeting;
    struct gf_frame frame = {GF_FRAME_RELAY_CALL, input};

    GF_ASSERT(gf_greeting_parse(&greeting, &frame, &key, &nonces) != GF_OK);
    gf_frame_put_proved(&chain, frame, &key, &nonces);
    gf_buf_take_chain(&bytes, &chain);
    GF_ASSERT(gf_frame_parse(gf_buf_bytes(&bytes), &frame) == (int)bytes.size);
    GF_ASSERT(gf_greeting_parse(&greeting, &frame, &key, &nonces) != GF_EACCES);
    gf_buf_deinit(&bytes);
}

static void try_parcels(struct gf_bytes input)
{
    static struct exec_fixture fixture;
    struct gf_loader loader = gf_loader_of(input);
    struct gf_parcel_place place = {0};
    struct gf_parcel parcel;

    if (!fixture.registry)
        exec_fixture_init(&fixture);
    place.keyspace = fixture.keyspaces[0][0];
    place.now_ms = fixture.now_ms;
    fixture.context.lfu = input.size % 2;
    fixture.context.hits = input.size % 4 == 3;
    while (gf_parcel_load(&loader, EXEC_DATABASES, &parcel)) {
        (void)gf_parcel_store(&parcel, &place, NULL);
        gf_keyspace_check(place.keyspace);
        GF_ASSERT(gf_parcel_store(&(struct gf_parcel){.key = parcel.key}, &place, NULL));
    }
}

static void reply_walk(struct gf_bytes reply)
{
    struct gf_bytes rest = gf_resp_body(reply);

    (void)gf_resp_is_null(reply);
    for (uint64_t left = gf_resp_count(reply); left > 0; left--)
        GF_ASSERT(gf_resp_next(&rest).size > 0);
}

static void try_replies(struct gf_bytes input)
{
    struct gf_resp_scanner scanner = {0};
    struct gf_bytes rest = input;
    struct gf_bytes reply = gf_resp_next(&rest);

    for (const char *at = input.data; at < input.data + input.size; at++) {
        bool ends = gf_resp_scan(&scanner, (struct gf_bytes){at, 1}) == 1;

        GF_ASSERT(ends == (reply.size > 0 && at + 1 == rest.data));
        if (ends) {
            reply_walk(reply);
            reply = gf_resp_next(&rest);
        }
    }
}

/* A seed that its format has left behind reaches little of the parser. */
static void seeds_check(void)
{
    static bool is_done;
    struct gf_cluster_map map = {0};
    struct gf_beat beat;

    if (is_done)
        return;
    for (size_t i = 0; i < MAP_SEEDS_COUNT; i++)
        GF_ASSERT(gf_cluster_map_parse(&map, fuzz_seeds[i], PARTITIONS));
    GF_ASSERT(gf_beat_parse(&beat, fuzz_seeds[MAP_SEEDS_COUNT], PARTITIONS));
    gf_cluster_map_deinit(&map);
    is_done = true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gf_bytes input = {.data = (const char *)data, .size = size};

    if (size > INPUT_MAX)
        return 0;
    seeds_check();
    try_map(input);
    try_beat(input);
    try_shared(input);
    try_greeting(input);
    try_parcels(input);
    try_replies(input);
    return 0;
}
