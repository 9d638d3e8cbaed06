/* The changes of a map, and its bytes. */
#include "shards/base/placement/cluster_map.h"

#include <criterion/criterion.h>
#include <stdio.h>

#include "shards/base/placement/map_drains.h"
#include "shards/base/placement/wire_format.h"

#define PARTITIONS 4

static struct gf_cluster_map map, parsed;
static struct gf_buf bytes;

static bool add(const char *name, uint64_t life)
{
    struct gf_map_node node = {
        .life = life, .ip = "::1", .port = 1, .cores = 2, .client_port = 65535};

    snprintf(node.name, sizeof(node.name), "%s", name);
    return gf_cluster_map_add(&map, &node);
}

/* Partition 0 moves from a to b, 1 from b to a, 2 stays on a, and 3 has no owner. */
static void setup(void)
{
    gf_cluster_map_init(&map, PARTITIONS);
    cr_assert(add("a:1", 10) && add("gone:1", 11) && add("b:1", 12));
    gf_cluster_map_remove(&map, 1);
    map.version = 7;
    map.leader_life = 10;
    map.partitions[0] = (struct gf_map_partition){.owner = 0, .target = 2, .since = 1, .move = 5};
    map.partitions[1] = (struct gf_map_partition){.owner = 2, .target = 0, .since = 2, .move = 6};
    map.partitions[2] =
        (struct gf_map_partition){.owner = 0, .target = GF_NO_NODE, .since = 4, .came_by = 3};
}

static void teardown(void)
{
    gf_cluster_map_deinit(&map);
    gf_cluster_map_deinit(&parsed);
    gf_buf_deinit(&bytes);
}

TestSuite(cluster_map, .init = setup, .fini = teardown, .timeout = 60);

static bool is_read_back(void)
{
    bytes.size = 0;
    gf_cluster_map_format(&map, &bytes);
    return gf_cluster_map_parse(&parsed, gf_buf_bytes(&bytes), PARTITIONS);
}

Test(cluster_map, is_read_back_as_it_was)
{
    struct gf_buf again = {0};

    memset(map.nodes[2].announced, 'x', sizeof(map.nodes[2].announced) - 1);
    map.nodes[2].has_core_ports = map.nodes[2].is_drained = map.nodes[0].is_leaving = true;
    cr_assert(is_read_back());
    cr_expect(parsed.version == 7 && parsed.leader_life == 10 && parsed.nodes[1].life == 0);
    cr_expect_str_eq(parsed.nodes[2].announced, map.nodes[2].announced);
    cr_expect(parsed.nodes[2].has_core_ports && parsed.nodes[2].is_drained);
    cr_expect(parsed.nodes[0].is_leaving && parsed.nodes[0].client_port == 65535);
    cr_expect(parsed.partitions[2].came_by == 3 && parsed.partitions[3].owner == GF_NO_NODE);
    gf_cluster_map_format(&parsed, &again);
    cr_expect(gf_bytes_equal(gf_buf_bytes(&again), gf_buf_bytes(&bytes)));
    gf_buf_deinit(&again);
}

Test(cluster_map, other_size_is_refused_and_changes_nothing)
{
    cr_assert(is_read_back());
    for (size_t size = 0; size < bytes.size; size++)
        cr_assert_not(
            gf_cluster_map_parse(&parsed, (struct gf_bytes){bytes.data, size}, PARTITIONS));
    cr_expect_not(gf_cluster_map_parse(&parsed, gf_buf_bytes(&bytes), 2 * PARTITIONS));
    cr_expect_eq(parsed.version, 7);
}

Test(cluster_map, partition_that_cannot_be_is_refused)
{
    static const struct gf_map_partition faults[] = {
        {.owner = 1, .target = GF_NO_NODE, .since = 1},
        {.owner = 3, .target = GF_NO_NODE, .since = 1},
        {.owner = 0, .target = GF_NO_NODE, .since = 0},
        {.owner = 0, .target = GF_NO_NODE, .since = 8},
        {.owner = 0, .target = GF_NO_NODE, .since = 1, .move = 2},
        {.owner = 0, .target = 2, .since = 1},
        {.owner = 0, .target = 2, .since = 1, .move = 8},
        {.owner = 0, .target = 0, .since = 1, .move = 2},
        {.owner = 0, .target = 1, .since = 1, .move = 2},
        {.owner = GF_NO_NODE, .target = 2, .move = 2},
    };

    for (size_t i = 0; i < GF_COUNT(faults); i++) {
        map.partitions[3] = faults[i];
        cr_expect_not(is_read_back(), "fault %zu", i);
    }
}

/* Its texts go into replies, and its cores into a division. */
Test(cluster_map, node_that_cannot_be_is_refused)
{
    static const struct gf_map_node faults[] = {
        {.life = 1, .name = "", .cores = 1},
        {.life = 1, .name = "a", .cores = 0},
        {.life = 1, .name = "a", .cores = PARTITIONS + 1},
        {.life = 1, .name = "a b", .cores = 1},
        {.life = 1, .name = "a", .announced = "a\r\n+OK", .cores = 1},
    };

    for (size_t i = 0; i < GF_COUNT(faults); i++) {
        map.nodes[0] = faults[i];
        cr_expect_not(is_read_back(), "fault %zu", i);
    }
}

Test(cluster_map, next_life_keeps_its_partitions_empty_and_stays_drained)
{
    map.nodes[0].is_drained = true;
    map.version++;
    cr_assert(add("a:1", 20));
    cr_expect(gf_cluster_map_find_life(&map, 20) == 0 && map.nodes[0].is_drained);
    cr_expect(map.partitions[0].owner == 0 && map.partitions[0].move == 0);
    cr_expect(map.partitions[1].since == 2 && map.partitions[1].move == 0);
    cr_expect(map.partitions[2].since == 8 && map.partitions[2].came_by == 0);
    cr_expect(gf_cluster_map_is_valid(&map));
}

/* Release 0.3 refuses a map with further bytes. */
Test(cluster_map, drain_of_a_forgotten_node_is_written_from_version_4)
{
    struct gf_map_node node = {.name = "gone:1", .is_drained = true};

    gf_map_drains_add(&map, &node);
    map.is_partial = true;
    map.cluster_version = GF_MAP_VERSIONED;
    cr_assert(is_read_back());
    cr_expect(!gf_map_drains_find(&parsed, &node) && !parsed.is_partial);
    map.cluster_version = GF_MAP_DRAINS;
    cr_assert(is_read_back());
    gf_cluster_map_copy(&map, &parsed);
    cr_assert(add("gone:1", 20));
    cr_expect(map.nodes[1].is_drained && map.is_partial);
}

Test(cluster_map, oldest_drain_gives_way)
{
    for (uint64_t id = 1; id <= GF_DRAIN_ORDERS_MAX + 1; id++)
        gf_map_drains_add(&map, &(struct gf_map_node){.id = id});
    cr_expect_null(gf_map_drains_find(&map, &(struct gf_map_node){.id = 1}));
    cr_expect_not_null(gf_map_drains_find(&map, &(struct gf_map_node){.id = 2}));
}

Test(cluster_map, hand_over_begins_an_ownership_that_names_its_move)
{
    map.version++;
    gf_cluster_map_hand_over(&map, 0);
    cr_expect(map.partitions[0].owner == 2 && map.partitions[0].since == 8);
    cr_expect(map.partitions[0].came_by == 5 && map.partitions[0].move == 0);
    cr_expect(gf_cluster_map_is_valid(&map));
}

Test(cluster_map, free_place_is_used_before_the_map_is_full)
{
    cr_assert(add("c:1", 13));
    cr_expect_eq(gf_cluster_map_find(&map, "c:1"), 1);
    for (uint32_t i = 3; i <= GF_NODES_MAX; i++) {
        char name[16];

        snprintf(name, sizeof(name), "n%u", i);
        cr_assert_eq(add(name, 100 + i), i < GF_NODES_MAX);
    }
    map.partitions[2].owner = GF_NODES_MAX - 1;
    cr_expect(is_read_back());
}
