/* The rooms and the planner together, over nodes whose beats come seldom. */
#include "shards/cluster/ownership/room.h"

#include <criterion/criterion.h>
#include <stdio.h>

#include "core/core.h"
#include "shards/base/partitions/router.h"
#include "shards/base/placement/planner.h"
#include "shards/base/placement/wire_format.h"
#include "support/random.h"

#define MB (UINT64_C(1) << 20)
#define NODES_MAX 8
#define PARTITIONS_MAX 64
#define BEAT_ROUNDS 20u /* so many moves can follow each other between two beats */
#define QUIET_ROUNDS (20 * BEAT_ROUNDS)

static struct gf_cluster_map map;
static struct gf_rooms rooms;
static struct gf_router routers[2];
static struct test_random chance = {48};
static uint64_t capacities[NODES_MAX], peaks[NODES_MAX], sizes[PARTITIONS_MAX];
static uint64_t rounds_count;

static void teardown(void)
{
    gf_cluster_map_deinit(&map);
    gf_rooms_deinit(&rooms);
    rooms = (struct gf_rooms){0};
    gf_router_deinit(&routers[1]);
}

TestSuite(room, .fini = teardown, .timeout = 300);

static bool is_loaded(uint16_t node, uint32_t id)
{
    const struct gf_map_copies *copies = &map.partitions[id].copies;
    uint32_t index = gf_map_copies_find(copies, node);

    if (copies->count == 0)
        return map.partitions[id].owner == node;
    return index < copies->count ? !(copies->lacking >> index & 1) : copies->leaver == node;
}

static uint64_t used_size(uint16_t node)
{
    uint64_t size = 0;

    for (uint32_t id = 0; id < map.partitions_count; id++)
        size += is_loaded(node, id) ? sizes[id] : 0;
    return size;
}

/* Weighing leaves out the tables, so it tells less than a partition takes. */
static void beat(uint16_t node)
{
    uint64_t used = used_size(node);
    struct gf_holding holdings[PARTITIONS_MAX] = {0};
    struct gf_buf bytes = {0};
    struct gf_node_room room = {.data_size = used + 1,
                                .free_size = capacities[node] > used ? capacities[node] - used : 0,
                                .disk_size = UINT64_C(1) << 50,
                                .measured_ns = rounds_count * 250000000 / BEAT_ROUNDS,
                                .is_limited = true};

    for (uint32_t id = 0; id < map.partitions_count; id++) {
        room.loaded_count += is_loaded(node, id);
        if (is_loaded(node, id) && sizes[id] >= MB)
            holdings[id].size = holdings[id].need_size = sizes[id] - sizes[id] / 8;
    }
    gf_holdings_format(holdings, map.partitions_count, &bytes);
    gf_rooms_hear(&rooms, &map, node, &room, gf_buf_bytes(&bytes));
    gf_buf_deinit(&bytes);
}

/* Plans, and ends all steps. Returns their number. */
static uint32_t round_run(void)
{
    uint32_t count = 0;

    for (uint16_t node = 0; node < map.nodes_count; node++) {
        if (map.nodes[node].life != 0 && rounds_count % BEAT_ROUNDS == 0)
            beat(node);
    }
    rounds_count++;
    map.version++;
    (void)gf_rooms_judge(&rooms, &map);
    (void)gf_planner_run(&map, routers);
    map.version++;
    for (uint16_t id = 0; id < (uint16_t)map.partitions_count; id++) {
        count += (map.partitions[id].copies.change != 0) + (map.partitions[id].move != 0);
        if (map.partitions[id].copies.change != 0)
            gf_cluster_map_agree(&map, id, map.version, 1);
        if (map.partitions[id].move != 0)
            gf_cluster_map_hand_over(&map, id);
    }
    for (uint16_t node = 0; node < map.nodes_count; node++)
        peaks[node] = used_size(node) > peaks[node] ? used_size(node) : peaks[node];
    return count;
}

static void settle(void)
{
    uint32_t steps_count = 0;

    rounds_count += BEAT_ROUNDS - rounds_count % BEAT_ROUNDS;
    memset(peaks, 0, sizeof(peaks));
    for (uint32_t quiet_count = 0; quiet_count < QUIET_ROUNDS; quiet_count++) {
        uint32_t count = round_run();

        steps_count += count;
        quiet_count = count > 0 ? 0 : quiet_count;
        if (steps_count > 20 * map.partitions_count)
            cr_assert_fail("the moves do not end");
    }
}

static struct gf_map_node node_of(uint32_t number, bool has_copies)
{
    struct gf_map_node node = {.id = has_copies ? number + 1 : 0, .cores = 1, .timeout_ms = 500};

    snprintf(node.name, sizeof(node.name), "node-%u:6379", number);
    return node;
}

static void start(uint32_t number, uint64_t capacity)
{
    struct gf_map_node node = node_of(number, map.copies_count > 0);

    node.life = number + 1;
    capacities[number] = capacity;
    map.version++;
    cr_assert(gf_cluster_map_add(&map, &node));
}

/* The nodes hold 100 MB each. They share the partitions out, and those then get that size. */
static void found(uint32_t nodes_count, bool has_copies, uint32_t partitions_count, uint64_t size)
{
    const struct gf_map_node founders[] = {node_of(0, true), node_of(1, true), node_of(2, true)};

    teardown();
    memset(sizes, 0, sizeof(sizes));
    gf_cluster_map_init(&map, partitions_count);
    if (has_copies)
        gf_cluster_map_found(&map, 3, founders, 3);
    for (uint32_t number = 0; number < nodes_count; number++)
        start(number, 100 * MB);
    settle();
    for (uint32_t id = 0; id < partitions_count; id++)
        sizes[id] = size;
}

static uint32_t owned_by(uint16_t node)
{
    uint32_t id = 0;

    while (map.partitions[id].owner != node)
        id++;
    return id;
}

Test(room, repair_leaves_the_survivors_a_margin)
{
    found(4, true, 64, 80 * MB / 48);
    gf_cluster_map_remove(&map, 3);
    map.nodes[3].is_given_up = true;
    settle();
    for (uint16_t node = 0; node < 3; node++) {
        cr_expect_gt(gf_cluster_map_held(&map, node), 48);
        cr_expect_leq(peaks[node], 100 * MB / 16 * 15);
    }
}

Test(room, small_node_that_joins_is_filled_to_three_quarters)
{
    for (uint32_t has_copies = 0; has_copies < 2; has_copies++) {
        found(3, has_copies, 64, MB);
        start(3, 12 * MB);
        settle();
        cr_expect_leq(peaks[3], 9 * MB);
        cr_expect_geq(used_size(3), 7 * MB);
    }
}

Test(room, node_with_a_large_partition_gives_others_away_and_takes_them_back_later)
{
    for (uint32_t has_copies = 0; has_copies < 2; has_copies++) {
        uint32_t large;

        found(8, has_copies, 64, has_copies ? 2 * MB : 6 * MB);
        large = owned_by(0);
        sizes[large] += 50 * MB;
        settle();
        for (uint16_t node = 0; node < 8; node++)
            cr_expect_leq(used_size(node), 76 * MB);
        sizes[large] -= 50 * MB;
        settle();
        cr_expect_eq(gf_cluster_map_owned(&map, 0), 8);
        cr_expect_geq(gf_cluster_map_held(&map, 0), has_copies ? 23 : 0);
    }
}

Test(room, crowded_node_gives_even_the_copies_that_it_owns)
{
    found(4, true, 64, MB);
    capacities[0] = 8 * MB;
    settle();
    cr_expect_leq(used_size(0), 6 * MB);
    cr_expect_geq(used_size(0), 4 * MB);
}

Test(room, nodes_of_a_huge_partition_keep_no_other_and_can_be_drained)
{
    uint16_t owner;

    found(7, true, 64, MB / 4);
    sizes[0] = 88 * MB;
    settle();
    for (uint32_t i = 0; i < 3; i++)
        cr_expect_eq(gf_cluster_map_held(&map, map.partitions[0].copies.nodes[i]), 1);
    owner = map.partitions[0].owner;
    start(7, 200 * MB);
    map.nodes[owner].is_drained = true;
    settle();
    cr_expect_eq(gf_cluster_map_held(&map, owner), 0);
}

Test(room, new_leader_moves_nothing_before_it_has_heard_the_nodes)
{
    for (uint32_t has_copies = 0; has_copies < 2; has_copies++) {
        found(3, has_copies, 64, MB);
        start(3, 12 * MB);
        settle();
        gf_rooms_deinit(&rooms);
        rooms = (struct gf_rooms){0};
        (void)gf_rooms_judge(&rooms, &map);
        cr_expect_not(gf_planner_has_work(&map, routers));
    }
}

Test(room, drain_of_a_cache_goes_on_where_no_node_has_ease)
{
    found(8, false, 64, 78 * MB / 8);
    map.nodes[7].is_drained = true;
    settle();
    cr_expect_eq(gf_cluster_map_owned(&map, 7), 0);
}

Test(room, drain_of_a_cache_goes_on_if_a_partition_fits_only_on_a_filled_node)
{
    found(4, false, 64, MB);
    sizes[owned_by(3)] = 90 * MB;
    capacities[2] = capacities[3] = 1000 * MB;
    for (uint32_t id = 0; id < 64; id++)
        sizes[id] = map.partitions[id].owner == 2 ? 50 * MB : sizes[id];
    map.nodes[3].is_drained = true;
    settle();
    cr_expect_eq(gf_cluster_map_owned(&map, 3), 0);
}

static void disk_fill(uint16_t node)
{
    map.nodes[node].is_full = map.nodes[node].has_full_disk = true;
    settle();
}

Test(room, node_with_a_full_disk_hands_over_while_that_helps)
{
    found(3, true, 64, MB);
    disk_fill(0);
    cr_expect_eq(gf_cluster_map_owned(&map, 0), 0);
    disk_fill(1);
    cr_expect_eq(gf_cluster_map_owned(&map, 1), 32);
    disk_fill(2);
    map.nodes[0].is_full = map.nodes[0].has_full_disk = false;
    settle();
    cr_expect_eq(gf_cluster_map_owned(&map, 0), 0);
    map.nodes[2].is_full = map.nodes[2].has_full_disk = false;
    disk_fill(0);
    start(3, 100 * MB);
    start(4, 100 * MB);
    settle();
    cr_expect_eq(gf_cluster_map_held(&map, 0) + gf_cluster_map_held(&map, 1), 0);
}

Test(room, moves_end_whatever_the_sizes_are)
{
    for (uint32_t trial = 0; trial < 60; trial++) {
        uint32_t nodes_count = 4 + (uint32_t)test_random_below(&chance, NODES_MAX - 3);
        uint32_t count = 8u << test_random_below(&chance, 4);
        bool has_copies = trial % 2;
        uint64_t mean = 60 * MB * nodes_count / count / (has_copies ? 3 : 1);

        found(nodes_count, has_copies, count, 0);
        for (uint32_t id = 0; id < count; id++)
            sizes[id] = test_random_below(&chance, (id == 0 ? 8 : 2) * mean);
        for (uint32_t node = 0; node < nodes_count; node++)
            capacities[node] = (40 + test_random_below(&chance, 120)) * MB;
        settle();
        for (uint32_t step = 0; step < 4 && has_copies; step++) {
            struct gf_map_node *node = &map.nodes[test_random_below(&chance, nodes_count)];

            node->is_full = node->has_full_disk = !node->has_full_disk;
            settle();
        }
    }
}
