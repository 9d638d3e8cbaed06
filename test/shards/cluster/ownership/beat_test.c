/* The bytes of a beat. */
#include "shards/cluster/ownership/beat.h"

#include <criterion/criterion.h>

#include "shards/base/placement/wire_format.h"
#include "shards/cluster/transport/resp.h"

#define PARTITIONS 64
#define HEALTH_SIZE 13 /* the last fields, which release 0.2 does not send */
#define HOLD_SIZE 1    /* ... and the one of them that 0.3 does not */

static struct gf_buf request;
static struct gf_beat parsed;
static struct gf_beat beat = {
    .node =
        {.life = UINT64_MAX, .name = "a:1", .ip = "::1", .port = 1, .cores = 2, .is_leaving = true},
    .asked_ns = UINT64_MAX - 1,
    .map_version = 300,
    .shared_version = 200,
    .handed = 299,
    .handed_partition = PARTITIONS - 1,
    .is_gone = true,
};

static void teardown(void)
{
    gf_buf_deinit(&request);
}

TestSuite(beat, .fini = teardown, .timeout = 30);

static struct gf_bytes written(void)
{
    struct gf_chain chain = {0};
    struct gf_bytes rest;

    gf_beat_put(&beat, &chain);
    request.size = 0;
    gf_buf_take_chain(&request, &chain);
    rest = gf_resp_body(gf_buf_bytes(&request));
    cr_assert(gf_bytes_is(gf_resp_next_text(&rest), "@beat"));
    return gf_resp_next_text(&rest);
}

Test(beat, is_read_back_as_it_was)
{
    cr_assert(gf_beat_parse(&parsed, written(), PARTITIONS));
    cr_expect(parsed.node.life == UINT64_MAX && parsed.node.cores == 2 && parsed.node.is_leaving);
    cr_expect_str_eq(parsed.node.ip, "::1");
    cr_expect(parsed.asked_ns == UINT64_MAX - 1 && parsed.is_gone);
    cr_expect(parsed.map_version == 300 && parsed.shared_version == 200);
    cr_expect(parsed.handed == 299 && parsed.handed_partition == PARTITIONS - 1);
}

Test(beat, may_be_longer_but_not_shorter)
{
    struct gf_bytes bytes = written();

    for (size_t size = 0; size <= bytes.size + strlen("\r\n"); size++)
        cr_expect_eq(gf_beat_parse(&parsed, (struct gf_bytes){bytes.data, size}, PARTITIONS),
                     size >= bytes.size - HOLD_SIZE || size == bytes.size - HEALTH_SIZE);
}

Test(beat, without_its_last_fields_is_of_version_2)
{
    struct gf_bytes bytes;

    beat.node.id = 1;
    beat.speaks = 3;
    beat.flags = GF_NODE_BROKEN;
    beat.memory.loaded_count = 7;
    beat.node.lacks_index_room = true;
    bytes = written();
    cr_assert(gf_beat_parse(&parsed, bytes, PARTITIONS));
    cr_expect(parsed.speaks == 3 && parsed.node.is_broken && parsed.memory.loaded_count == 7);
    cr_expect(parsed.node.lacks_index_room);
    bytes.size -= HEALTH_SIZE;
    cr_assert(gf_beat_parse(&parsed, bytes, PARTITIONS));
    cr_expect(parsed.speaks == 2 && !parsed.node.is_broken && !parsed.node.lacks_index_room);
    cr_expect_eq(parsed.memory.loaded_count, GF_ROOM_UNCOUNTED);
}

Test(beat, must_fit_the_cluster)
{
    cr_expect_not(gf_beat_parse(&parsed, written(), PARTITIONS / 2));
    beat.node.cores = PARTITIONS + 1;
    cr_expect_not(gf_beat_parse(&parsed, written(), PARTITIONS));
    beat.node.life = 0;
    cr_expect_not(gf_beat_parse(&parsed, written(), PARTITIONS));
}
