/* Unequal nodes, pins and load, with the planner run to its end. */
#include "shards/base/placement/planner_shares.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/core.h"
#include "shards/base/partitions/router.h"
#include "shards/base/placement/planner.h"
#include "shards/base/placement/planner_traffic.h"
#include "shards/base/placement/waits.h"
#include "shards/base/placement/wire_format.h"
#include "support/random.h"

#define GB (UINT64_C(1) << 30)
#define PARTITIONS 128u
#define SEEDS 40u

/* Unlike cr_assert, it sends the runner no message while it holds. */
#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition))                                                                          \
            cr_assert_fail("seed %u: %s", seed, #condition);                                       \
    } while (0)

struct shape {
    uint16_t cores;
    uint32_t gb;
    char zone;
};

static struct gf_cluster_map map;
static struct gf_router routers[9];
static struct gf_traffic traffic;
static struct test_random chance = {48};
static uint32_t seed, lives_count, copied_count, handed_counts[PARTITIONS];
static bool evicts;
static double now;

static void teardown(void)
{
    gf_cluster_map_deinit(&map);
    gf_traffic_deinit(&traffic);
    memset(&traffic, 0, sizeof(traffic));
    for (size_t i = 0; i < GF_COUNT(routers); i++)
        gf_router_deinit(&routers[i]);
}

TestSuite(planner_shares, .fini = teardown, .timeout = 300);

static uint32_t draw(uint32_t limit)
{
    return (uint32_t)test_random_below(&chance, limit);
}

static struct gf_map_node node_make(struct shape shape, bool has_id)
{
    uint32_t life = ++lives_count;
    struct gf_map_node node = {.life = life,
                               .id = has_id ? life : 0,
                               .zone = {shape.zone},
                               .cores = shape.cores,
                               .limit = {shape.gb * GB, evicts}};

    snprintf(node.name, sizeof(node.name), "n%u:1", lives_count);
    return node;
}

static uint16_t start(struct gf_map_node node)
{
    map.version++;
    CHECK(gf_cluster_map_add(&map, &node));
    return gf_cluster_map_find(&map, node.name);
}

static uint16_t join(struct shape shape)
{
    return start(node_make(shape, map.copies_count > 0));
}

/* Plans, and ends each step with a chance of one half. Returns whether anything is left to do. */
static bool step(void)
{
    bool has_work;

    map.version++;
    has_work = gf_planner_run(&map, routers);
    CHECK(gf_cluster_map_is_valid(&map));
    map.version++;
    for (uint16_t id = 0; id < PARTITIONS; id++) {
        const struct gf_map_partition *it = &map.partitions[id];

        has_work |= it->move != 0 || it->copies.change != 0;
        if (it->copies.change != 0 && draw(2) == 0) {
            copied_count += it->copies.lacking != 0;
            gf_cluster_map_agree(&map, id, map.version, 1);
        }
        if (it->move != 0 && draw(2) == 0) {
            gf_cluster_map_hand_over(&map, id);
            handed_counts[id]++;
        }
    }
    return has_work;
}

static uint32_t handed_sum(void)
{
    uint32_t sum = 0;

    for (uint32_t id = 0; id < PARTITIONS; id++)
        sum += handed_counts[id];
    return sum;
}

static void counts_clear(void)
{
    copied_count = 0;
    memset(handed_counts, 0, sizeof(handed_counts));
}

/* Returns the number of moves. */
static uint32_t settle(void)
{
    counts_clear();
    for (uint32_t rounds = 0; step(); rounds++)
        CHECK(rounds < 20 * PARTITIONS);
    return handed_sum();
}

static void found(uint8_t copies_count, const struct shape *shapes, uint32_t count)
{
    struct gf_map_node founders[GF_COPIES_MAX];

    teardown();
    lives_count = 0;
    gf_cluster_map_init(&map, PARTITIONS);
    map.cluster_version = GF_MAP_VERSIONED;
    for (uint32_t i = 0; i < copies_count; i++)
        founders[i] = node_make(shapes[i], true);
    if (copies_count > 0)
        gf_cluster_map_found(&map, copies_count, founders, copies_count);
    for (uint32_t i = copies_count; i < count; i++)
        (void)join(shapes[i]);
    (void)settle();
    counts_clear();
}

#define FOUND(copies_count, ...)                                                                   \
    found(copies_count, (struct shape[]){__VA_ARGS__}, GF_COUNT(((struct shape[]){__VA_ARGS__})))

static void found_equal(uint8_t copies_count, uint32_t count, const char *zones)
{
    struct shape shapes[16];

    for (uint32_t i = 0; i < count; i++)
        shapes[i] = (struct shape){2, 0, zones[0] ? zones[i % strlen(zones)] : '\0'};
    found(copies_count, shapes, count);
}

/* As on a new leader. */
static void read_back(void)
{
    struct gf_buf bytes = {0};

    gf_cluster_map_format(&map, &bytes);
    CHECK(gf_cluster_map_parse(&map, gf_buf_bytes(&bytes), PARTITIONS));
    gf_buf_deinit(&bytes);
}

static void counts_expect(uint32_t (*count_of)(const struct gf_cluster_map *, uint16_t),
                          const int *wanted)
{
    for (uint16_t i = 0; i < map.nodes_count; i++)
        cr_expect_leq(abs((int)count_of(&map, i) - wanted[i]), 1, "node %u has %u, not %d", i,
                      count_of(&map, i), wanted[i]);
}

#define OWNED(...) counts_expect(gf_cluster_map_owned, (int[]){__VA_ARGS__})
#define HELD(...) counts_expect(gf_cluster_map_held, (int[]){__VA_ARGS__})

/* ---- shares ---------------------------------------------------------------------------------- */

Test(planner_shares, cache_goes_by_cores_unless_memory_says_otherwise)
{
    FOUND(0, {1, 0, 0}, {1, 0, 0}, {2, 0, 0}, {4, 0, 0});
    OWNED(16, 16, 32, 64);
    FOUND(0, {1, 32, 0}, {1, 33, 0}, {2, 32, 0}, {4, 0, 0});
    OWNED(16, 16, 32, 64);
    FOUND(0, {1, 4, 0}, {1, 2, 0}, {2, 1, 0}, {4, 1, 0});
    OWNED(64, 32, 16, 16);
    evicts = true;
    FOUND(0, {1, 4, 0}, {1, 4, 0}, {2, 4, 0}, {4, 4, 0});
    OWNED(32, 32, 32, 32);
    FOUND(0, {2, 1, 0}, {2, 1, 0}, {2, 2, 0});
    OWNED(32, 32, 64);
    read_back();
    cr_expect_eq(settle(), 0);
}

Test(planner_shares, database_holds_by_memory_and_serves_by_cores)
{
    FOUND(3, {1, 0, 0}, {1, 0, 0}, {2, 0, 0});
    OWNED(32, 32, 64);
    FOUND(3, {2, 2, 0}, {2, 2, 0}, {1, 2, 0}, {1, 1, 0}, {2, 1, 0});
    HELD(96, 96, 96, 48, 48);
    OWNED(32, 32, 16, 16, 32);
    FOUND(3, {1, 5, 0}, {1, 5, 0}, {1, 5, 0}, {8, 1, 0});
    HELD(120, 120, 120, 24);
    OWNED(35, 35, 35, 24);
    FOUND(3, {1, 1, 'a'}, {1, 16, 'b'}, {1, 16, 'c'}, {1, 3, 'a'});
    HELD(32, 128, 128, 96);
}

/* In teams, the four large nodes would get no more than their teams hold. */
Test(planner_shares, nodes_that_join_together_serve_by_cores)
{
    for (seed = 1; seed <= SEEDS; seed++) {
        uint32_t shares[GF_NODES_MAX];

        chance = (struct test_random){seed};
        FOUND(3, {1, 0, 0}, {2, 0, 0}, {1, 0, 0});
        for (uint16_t i = 3; i < 9; i++)
            (void)join((struct shape){1 + i % 2, 0, 0});
        (void)settle();
        gf_shares_count(&map, GF_SHARE_OWNED, shares);
        for (uint16_t i = 0; i < map.nodes_count; i++)
            CHECK(abs((int)gf_cluster_map_owned(&map, i) - (int)shares[i]) <= 1);
    }
    FOUND(3, {1, 0, 0}, {1, 0, 0}, {1, 0, 0}, {3, 0, 0}, {3, 0, 0}, {3, 0, 0});
    OWNED(11, 11, 11, 32, 32, 32);
}

Test(planner_shares, older_cluster_keeps_equal_shares)
{
    FOUND(0, {1, 1, 0}, {1, 1, 0}, {2, 2, 0}, {4, 4, 0});
    map.cluster_version = 0;
    (void)settle();
    OWNED(32, 32, 32, 32);
}

Test(planner_shares, equal_nodes_get_the_maps_of_an_older_cluster)
{
    for (uint8_t copies_count = 0; copies_count <= 3; copies_count += 3) {
        struct gf_map_partition ends[2][PARTITIONS];

        for (uint8_t is_new = 0; is_new <= 1; is_new++) {
            chance = (struct test_random){48};
            FOUND(copies_count, {2, 4, 'a'}, {2, 4, 'b'}, {2, 4, 'c'});
            map.cluster_version = is_new ? GF_MAP_VERSIONED : 0;
            for (uint32_t i = 0; i < 6; i++) {
                (void)join((struct shape){2, 4, "aab"[i % 3]});
                (void)settle();
            }
            memcpy(ends[is_new], map.partitions, sizeof(ends[0]));
        }
        for (uint32_t id = 0; id < PARTITIONS; id++)
            CHECK(ends[0][id].owner == ends[1][id].owner &&
                  ends[0][id].since == ends[1][id].since &&
                  memcmp(ends[0][id].copies.nodes, ends[1][id].copies.nodes, 6) == 0);
    }
}

static struct shape shape_draw(void)
{
    return (struct shape){(uint16_t)(1u << draw(4)), seed % 3 == 0 ? 0 : 1 + draw(4),
                          seed % 5 < 2 ? "abc"[lives_count % 3] : '\0'};
}

static void pin(uint32_t id, uint16_t node)
{
    map.partitions[id].pin = (struct gf_map_pin){.cause = GF_PIN_OPERATOR, .node = node};
}

static void found_drawn(void)
{
    chance = (struct test_random){seed};
    FOUND(seed % 2 * 3, shape_draw(), shape_draw(), shape_draw());
    for (uint32_t left = 1 + draw(6); left > 0; left--)
        (void)join(shape_draw());
    (void)settle();
}

Test(planner_shares, join_of_an_unequal_node_moves_little_more_than_its_share)
{
    for (seed = 1; seed <= SEEDS; seed++) {
        uint32_t shares[GF_NODES_MAX], count;
        uint16_t node;

        found_drawn();
        node = join(shape_draw());
        count = settle();
        count = map.copies_count > 0 ? copied_count : count;
        CHECK(count <= gf_cluster_map_held(&map, node) * 5 / 4 + map.nodes_count);
        gf_shares_count(&map, GF_SHARE_HELD, shares);
        for (uint16_t i = 0; i < map.nodes_count && !map.nodes[i].zone[0]; i++)
            CHECK(abs((int)gf_cluster_map_held(&map, i) - (int)shares[i]) <= 2);
    }
}

Test(planner_shares, any_changes_end_with_all_pins_met)
{
    for (seed = 1; seed <= SEEDS; seed++) {
        found_drawn();
        for (uint32_t round = 0; round < 60; round++) {
            uint16_t node = (uint16_t)draw(map.nodes_count);
            uint32_t event = draw(12);

            if (event == 0)
                (void)join(shape_draw());
            else if (event == 1 && node >= 3)
                map.nodes[node].is_drained ^= true;
            else if (event == 2)
                map.nodes[node].limit.size = draw(5) * GB;
            else if (event < 8)
                pin(draw(PARTITIONS), event < 6 ? 0 : node);
            (void)step();
        }
        (void)settle();
        read_back();
        CHECK(!step());
        for (const struct gf_map_partition *it = map.partitions; it < map.partitions + PARTITIONS;
             it++)
            CHECK(it->pin.cause == GF_PIN_NONE || it->owner == it->pin.node);
    }
}

Test(planner_shares, node_with_full_memory_gets_no_orphan_and_keeps_none)
{
    uint32_t owned_count;

    found_equal(3, 3, "");
    owned_count = gf_cluster_map_owned(&map, 2);
    map.nodes[2].is_full = map.nodes[2].has_full_disk = map.nodes[2].has_full_memory = true;
    map.nodes[1].is_loading = map.nodes[1].is_broken = true;
    gf_cluster_map_remove(&map, 0);
    (void)settle();
    cr_expect_eq(gf_cluster_map_owned(&map, 2), owned_count);
    map.nodes[1].is_loading = map.nodes[1].is_broken = false;
    (void)settle();
    cr_expect_eq(gf_cluster_map_owned(&map, 1), PARTITIONS);
}

/* ---- pins ------------------------------------------------------------------------------------ */

Test(planner_shares, pin_keeps_the_zones_and_outlasts_joins_but_not_a_drain)
{
    for (uint16_t node = 0; node < 6; node++) {
        const struct gf_map_copies *copies;

        found_equal(3, 6, "abc");
        pin(0, node);
        (void)settle();
        cr_expect_eq(map.partitions[0].owner, node);
        copies = &map.partitions[0].copies;
        cr_expect_eq(
            1 << copies->nodes[0] % 3 | 1 << copies->nodes[1] % 3 | 1 << copies->nodes[2] % 3, 7);
        for (uint32_t i = 0; i < 6; i++)
            (void)join((struct shape){8, 0, "abc"[i % 3]});
        read_back();
        (void)settle();
        cr_expect_eq(handed_counts[0], 0);
        map.nodes[node].is_drained = true;
        (void)settle();
        cr_expect(gf_cluster_map_held(&map, node) == 0 &&
                  map.partitions[0].pin.cause == GF_PIN_NONE);
    }
}

Test(planner_shares, pin_outlasts_a_restart_but_not_a_repair)
{
    struct gf_map_node node;

    found_equal(3, 4, "");
    pin(0, 3);
    (void)settle();
    node = map.nodes[3];
    gf_cluster_map_remove(&map, 3);
    (void)settle();
    cr_expect_lt(map.partitions[0].owner, 3);
    (void)start(node);
    (void)settle();
    cr_expect_eq(map.partitions[0].owner, 3);
    gf_cluster_map_remove(&map, 3);
    map.nodes[3].is_given_up = true;
    (void)settle();
    cr_expect(!gf_map_node_exists(&map.nodes[3]) && map.partitions[0].pin.cause == GF_PIN_NONE);
}

Test(planner_shares, others_divide_what_pins_leave_and_a_new_node_inherits_none)
{
    found_equal(0, 3, "");
    for (uint32_t id = 0; id < 98; id++)
        pin(id, 0);
    (void)join((struct shape){2, 0, 0});
    (void)settle();
    OWNED(98, 10, 10, 10);
    gf_cluster_map_remove(&map, 0);
    cr_assert_eq(join((struct shape){2, 0, 0}), 0);
    (void)settle();
    OWNED(32, 32, 32, 32);
}

Test(planner_shares, node_that_is_short_of_memory_gives_its_pinned_partition_last)
{
    found_equal(0, 3, "");
    pin(0, 0);
    (void)settle();
    for (uint32_t round = 0; round < 4 * PARTITIONS && map.partitions[0].owner == 0; round++) {
        map.mean_size = map.nodes[0].excess_size = 1;
        map.nodes[1].ease_size = map.nodes[2].ease_size = GB;
        (void)step();
    }
    cr_expect_eq(gf_cluster_map_owned(&map, 0), 0);
}

Test(planner_shares, pin_to_a_crowded_node_does_not_stop_its_relief)
{
    uint32_t id = 0;

    found_equal(3, 5, "");
    while (map.partitions[id].owner == 0 || !gf_map_copies_have(&map.partitions[id].copies, 0))
        id++;
    pin(id, 0);
    for (uint32_t round = 0; round < 20 * PARTITIONS; round++) {
        map.mean_size = map.nodes[0].excess_size = 1;
        for (uint16_t node = 1; node < 5; node++)
            map.nodes[node].ease_size = GB;
        (void)step();
    }
    cr_expect_eq(gf_cluster_map_owned(&map, 0), 0);
}

Test(planner_shares, move_of_a_cache_ends_with_its_pin_and_follows_a_new_one)
{
    struct gf_map_partition *it;
    uint16_t first, second;

    found_equal(0, 3, "");
    it = &map.partitions[0];
    first = (it->owner + 1) % 3;
    second = (it->owner + 2) % 3;
    pin(0, first);
    (void)gf_planner_run(&map, routers);
    cr_assert_eq(it->target, first);
    pin(0, second);
    (void)gf_planner_run(&map, routers);
    cr_expect_eq(it->target, second);
    map.nodes[first].is_full = map.nodes[second].is_full = true;
    (void)gf_planner_run(&map, routers);
    cr_expect(it->pin.cause == GF_PIN_NONE && it->move == 0);
}

Test(planner_shares, pin_by_load_ends_if_its_node_has_lost_the_room)
{
    uint16_t owner, other;

    found_equal(0, 3, "");
    owner = map.partitions[0].owner;
    other = (owner + 1) % 3;
    map.partitions[0].pin =
        (struct gf_map_pin){.cause = GF_PIN_LOAD, .node = other, .origin = owner};
    map.nodes[other].is_tight = true;
    (void)settle();
    cr_expect(map.partitions[0].pin.cause == GF_PIN_NONE && map.partitions[0].owner == owner);
}

/* ---- load ------------------------------------------------------------------------------------ */

static uint32_t rates[PARTITIONS];

static double load_of(uint16_t node)
{
    double sum = 0;

    for (uint32_t id = 0; id < PARTITIONS; id++)
        sum += map.partitions[id].owner == node ? rates[id] : 0;
    return sum / map.nodes[node].cores;
}

/* Each beat has from half to 3/2 of the rates. A core can serve `capacity`. Returns the moves. */
static uint32_t load_run(uint32_t timeouts, double capacity)
{
    uint32_t before = handed_sum();
    bool has_work = false;

    for (; timeouts > 0; timeouts--) {
        uint32_t told[PARTITIONS], id;
        struct gf_map_pin chosen;

        now++;
        for (id = 0; id < PARTITIONS; id++)
            told[id] = rates[id] / 2 + draw(rates[id] + 1);
        for (uint16_t i = 0; i < map.nodes_count; i++)
            gf_traffic_hear(&traffic, &map, i, told,
                            load_of(i) < capacity ? load_of(i) / capacity : 1, now);
        if (gf_traffic_judge(&traffic, &map, now, &id, &chosen)) {
            map.partitions[id].pin = chosen;
            has_work = true;
        }
        has_work = has_work && step();
    }
    return handed_sum() - before;
}

static void rates_set(uint16_t node, uint32_t its_rate, uint32_t other_rate)
{
    for (uint32_t id = 0; id < PARTITIONS; id++)
        rates[id] = map.partitions[id].owner == node ? its_rate : other_rate;
}

Test(planner_shares, lasting_load_moves_leaders_and_no_copy_and_its_end_moves_nothing)
{
    for (uint8_t copies_count = 0; copies_count <= 3; copies_count += 3) {
        uint32_t count;

        found_equal(copies_count, 4, "");
        rates_set(0, 2000, 1000);
        cr_expect_eq(load_run(GF_TRAFFIC_LASTING_TIMEOUTS, 32000), 0);
        count = load_run(300, 32000);
        cr_expect_eq(count, 32 - gf_cluster_map_owned(&map, 0));
        cr_expect_leq(load_of(0), 1.25 * (load_of(1) + load_of(2) + load_of(3)) / 3);
        cr_expect_eq(copied_count, 0);
        read_back();
        memset(rates, 0, sizeof(rates));
        cr_expect_eq(load_run(1000, 32000) + settle(), 0);
    }
}

Test(planner_shares, bursts_a_light_load_and_work_for_others_move_nothing)
{
    found_equal(0, 4, "");
    for (uint32_t i = 0; i < 10; i++) {
        rates_set(0, 2000, 1000);
        cr_expect_eq(load_run(GF_TRAFFIC_LASTING_TIMEOUTS / 2, 32000), 0);
        rates_set(0, 1000, 1000);
        cr_expect_eq(load_run(GF_TRAFFIC_LASTING_TIMEOUTS / 2, 32000), 0);
    }
    rates_set(0, 100, 1);
    cr_expect_eq(load_run(1000, 32000), 0);
    rates_set(0, 1000, 1000);
    for (uint32_t i = 0, id; i < 1000; i++) {
        struct gf_map_pin chosen;

        now++;
        for (uint16_t node = 0; node < 4; node++)
            gf_traffic_hear(&traffic, &map, node, rates, node == 0 ? 1 : 0.2, now);
        CHECK(!gf_traffic_judge(&traffic, &map, now, &id, &chosen));
    }
}

Test(planner_shares, one_hot_partition_stays_and_two_are_parted)
{
    uint32_t second = 1;

    found_equal(3, 4, "");
    rates_set(0, 10, 10);
    rates[0] = 100000;
    cr_expect_eq(load_run(2 * GF_TRAFFIC_REST_TIMEOUTS, 32000), 0);
    while (map.partitions[second].owner != map.partitions[0].owner)
        second++;
    rates[second] = 100000;
    cr_expect_eq(load_run(1000, 32000), 1);
    cr_expect_neq(map.partitions[second].owner, map.partitions[0].owner);
}

/* The run is longer than a partition rests, and the map's leader changes in it. */
Test(planner_shares, noisy_load_moves_no_partition_twice)
{
    uint32_t moved_count = 0;

    for (seed = 1; seed <= SEEDS / 2; seed++) {
        double capacity = 0;

        chance = (struct test_random){seed};
        found_equal(seed % 2 * 3, 3 + draw(6), "");
        for (uint32_t id = 0; id < PARTITIONS; id++)
            rates[id] = 100000 / (1 + draw(PARTITIONS));
        for (uint16_t i = 0; i < map.nodes_count; i++)
            capacity = load_of(i) > capacity ? load_of(i) : capacity;
        moved_count += load_run(1000, capacity);
        gf_traffic_deinit(&traffic);
        memset(&traffic, 0, sizeof(traffic));
        read_back();
        (void)load_run(GF_TRAFFIC_REST_TIMEOUTS, capacity);
        CHECK(load_run(1000, capacity) == 0);
        for (uint32_t id = 0; id < PARTITIONS; id++)
            CHECK(handed_counts[id] <= 1);
    }
    cr_expect_gt(moved_count, SEEDS);
}

/* ---- waits ----------------------------------------------------------------------------------- */

static void waits_expect(const char *wanted)
{
    static const bool asks[GF_NODES_MAX];
    struct gf_buf text = {0};

    (void)settle();
    gf_waits_write(&map, asks, &text);
    gf_buf_add(&text, (struct gf_bytes){"", 1});
    cr_expect(wanted[0] ? strstr(text.data, wanted) != NULL : text.size == 1, "'%s' for '%s'",
              text.data, wanted);
    gf_buf_deinit(&text);
}

Test(planner_shares, repair_says_what_it_waits_for)
{
    found_equal(3, 3, "");
    waits_expect("");
    gf_cluster_map_remove(&map, 0);
    waits_expect("what=repair,name=,partition=-1,why=n1:1 may return");
    map.nodes[0].is_given_up = true;
    waits_expect("why=no further node runs");
    (void)join((struct shape){2, 0, 0});
    map.nodes[3].is_tight = true;
    waits_expect("what=repair,name=,partition=-1,why=n4:1 has no room");
    gf_cluster_map_remove(&map, 1);
    waits_expect("has no majority");
    found_equal(5, 5, "");
    gf_cluster_map_remove(&map, 0);
    gf_cluster_map_remove(&map, 1);
    map.nodes[0].is_given_up = map.nodes[1].is_given_up = true;
    waits_expect("why=over a third");
}

Test(planner_shares, drain_join_and_move_say_what_they_wait_for)
{
    found_equal(3, 3, "");
    gf_cluster_map_remove(&map, 0);
    pin(7, join((struct shape){2, 0, 0}));
    waits_expect("what=share,name=n4:1,partition=-1,why=n1:1 is down");
    waits_expect("what=move,name=n4:1,partition=7,why=n1:1 is down");
    found_equal(0, 3, "");
    map.nodes[0].is_drained = map.nodes[1].is_full = map.nodes[2].is_full = true;
    waits_expect("what=drain,name=n1:1,partition=-1,why=n2:1 has no room");
    map.nodes[1].is_full = map.nodes[2].is_full = false;
    for (uint32_t id = 0; id < PARTITIONS; id++)
        map.partitions[id].outsize = GB;
    waits_expect("needs 1024 MB and n2:1 has room for 0 MB");
    FOUND(0, {1, 500, 0}, {1, 500, 0}, {1, 1, 0});
    waits_expect("what=share,name=n3:1,partition=-1,why=it is less than one partition");
}

Test(planner_shares, too_few_partitions_are_told_with_the_number_to_have)
{
    struct gf_buf text = {0};

    found_equal(0, 4, "");
    while (map.nodes_count < 11)
        (void)join((struct shape){8, 0, 0});
    cr_expect_not(gf_waits_advise(&map, &text));
    (void)join((struct shape){1, 0, 0});
    cr_assert(gf_waits_advise(&map, &text));
    gf_buf_add(&text, (struct gf_bytes){"", 1});
    cr_expect(strstr(text.data, "65 cores") && strstr(text.data, "--partitions 512"));
    gf_buf_deinit(&text);
}

Test(planner_shares, node_that_cannot_index_is_the_last_heir_of_a_node_that_stops)
{
    uint32_t owned_count;

    found_equal(3, 3, "");
    owned_count = gf_cluster_map_owned(&map, 2);
    map.nodes[2].lacks_index_room = map.nodes[0].is_leaving = true;
    (void)settle();
    cr_expect_eq(gf_cluster_map_owned(&map, 0), 0);
    cr_expect_leq(gf_cluster_map_owned(&map, 2), owned_count);
    map.nodes[1].is_leaving = true;
    (void)settle();
    cr_expect_eq(gf_cluster_map_owned(&map, 2), PARTITIONS);
}

Test(planner_shares, move_to_a_node_that_cannot_index_waits)
{
    uint16_t to;

    found_equal(3, 3, "");
    to = map.partitions[7].owner == 0 ? 1 : 0;
    map.nodes[to].lacks_index_room = true;
    pin(7, to);
    waits_expect("has no memory to index");
    map.nodes[to].lacks_index_room = false;
    waits_expect("");
    cr_expect_eq(map.partitions[7].owner, to);
}
