/* The planner with copies, run as the map's leader does: again after each step. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "core/core.h"
#include "shards/base/partitions/router.h"
#include "shards/base/placement/planner.h"
#include "shards/base/placement/wire_format.h"
#include "support/random.h"

#define NODES_MAX 128

/* Unlike cr_assert, it sends the runner no message while it holds. */
#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition))                                                                          \
            cr_assert_fail("%s", #condition);                                                      \
    } while (0)

static struct gf_cluster_map map, before;
static struct test_random chance = {27};
static struct gf_router routers[9];
static uint32_t names_count;
static uint64_t lives_count;
static uint32_t copied_count, handed_count; /* since the last `settle` began */
static const char *zones = "";              /* a letter for each new node, in turn */
static uint16_t cores = 4;                  /* of each new node; 0: they differ */

static void teardown(void)
{
    gf_cluster_map_deinit(&map);
    gf_cluster_map_deinit(&before);
    for (size_t i = 0; i < GF_COUNT(routers); i++)
        gf_router_deinit(&routers[i]);
}

TestSuite(planner_copies, .fini = teardown, .timeout = 600);

/* ---- events ---------------------------------------------------------------------------------- */

static struct gf_map_node node_make(void)
{
    static const uint16_t mixed[] = {4, 2, 8, 1, 3};
    struct gf_map_node node = {.id = ++lives_count,
                               .cores = cores ? cores : mixed[names_count % 5]};

    if (zones[0])
        node.zone[0] = zones[names_count % strlen(zones)];
    snprintf(node.name, sizeof(node.name), "node-%u:6379", names_count++);
    return node;
}

static uint16_t start(struct gf_map_node node)
{
    node.life = ++lives_count;
    node.is_given_up = node.is_leaving = false;
    map.version++;
    CHECK(gf_cluster_map_add(&map, &node));
    return gf_cluster_map_find(&map, node.name);
}

static uint16_t join(void)
{
    return start(node_make());
}

static void stop(uint16_t node)
{
    map.version++;
    gf_cluster_map_remove(&map, node);
}

static void give_up(uint16_t node)
{
    stop(node);
    map.nodes[node].is_given_up = true;
}

static void wipe(uint16_t number)
{
    struct gf_map_node node = map.nodes[number];

    node.id = ++lives_count;
    (void)start(node);
}

/* ---- what every run must keep ---------------------------------------------------------------- */

static bool lacks(const struct gf_map_copies *copies, uint16_t node)
{
    return (copies->lacking >> gf_map_copies_find(copies, node) & 1) != 0;
}

static uint32_t running_count(const struct gf_map_copies *copies)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < copies->count; i++)
        count += map.nodes[copies->nodes[i]].life != 0;
    return count;
}

static void owner_check(const struct gf_map_partition *old, const struct gf_map_partition *it)
{
    CHECK((it->owner != GF_NO_NODE) == (running_count(&it->copies) > 0));
    CHECK(it->owner == old->owner || (old->owner == GF_NO_NODE && it->since == map.version));
    if (it->move == 0)
        return;
    CHECK(gf_map_node_stays(&map.nodes[it->target]) && !map.nodes[it->target].is_loading);
    CHECK(!lacks(&it->copies, it->target));
    CHECK(!map.nodes[it->target].is_drained || map.nodes[it->owner].is_leaving);
}

static void wish_check(const struct gf_map_copies *old, const struct gf_map_copies *copies,
                       bool *has_received)
{
    CHECK(copies->count >= old->count || copies->count >= map.copies_count);
    for (uint32_t i = 0; i < copies->count; i++) {
        uint16_t node = copies->nodes[i];

        if (gf_map_copies_have(old, node)) {
            CHECK(lacks(copies, node) == lacks(old, node));
            continue;
        }
        CHECK(lacks(copies, node) && copies->change == map.version);
        CHECK(gf_map_node_takes(&map.nodes[node]) && !map.nodes[node].is_full);
        has_received[node] = true;
        copied_count++;
    }
    for (uint32_t i = 0; i < old->count; i++) {
        const struct gf_map_node *node = &before.nodes[old->nodes[i]];
        bool is_lacking = lacks(old, old->nodes[i]);

        if (gf_map_copies_have(copies, old->nodes[i]))
            continue;
        CHECK(copies->change == map.version && copies->leaver != GF_NO_NODE);
        CHECK(node->life != 0 || node->is_given_up || node->is_drained || is_lacking);
        CHECK(old->change == 0 || node->is_given_up ||
              (is_lacking && (node->life == 0 || node->is_drained || node->is_full)));
    }
}

static bool plan(void)
{
    uint32_t in[NODES_MAX] = {0}, out[NODES_MAX] = {0};
    bool has_received[NODES_MAX] = {0};
    bool has_changed;

    gf_cluster_map_copy(&before, &map);
    map.version++;
    has_changed = gf_planner_run(&map, routers);
    CHECK(gf_cluster_map_is_valid(&map));
    for (uint32_t id = 0; id < map.partitions_count; id++) {
        const struct gf_map_partition *it = &map.partitions[id];

        owner_check(&before.partitions[id], it);
        wish_check(&before.partitions[id].copies, &it->copies, has_received);
        CHECK(it->move == 0 || ++out[it->owner] == 1);
        for (uint32_t i = 0; i < it->copies.count; i++)
            in[it->copies.nodes[i]] += it->copies.lacking >> i & 1;
    }
    for (uint32_t node = 0; node < map.nodes_count; node++)
        CHECK(!has_received[node] || in[node] <= GF_MOVES_IN_MAX);
    return has_changed;
}

/* ---- steps ----------------------------------------------------------------------------------- */

static bool can_agree(const struct gf_map_copies *copies)
{
    for (uint32_t i = 0; i < copies->count; i++) {
        if (lacks(copies, copies->nodes[i]) && map.nodes[copies->nodes[i]].life == 0)
            return false;
    }
    return 2 * running_count(copies) > copies->count;
}

/* Each step that can end does so with a chance of one half. Returns how many could. */
static uint32_t steps_end(void)
{
    uint32_t count = 0;

    map.version++;
    for (uint32_t id = 0; id < map.partitions_count; id++) {
        const struct gf_map_partition *it = &map.partitions[id];
        bool changes = it->copies.change != 0 && can_agree(&it->copies);

        count += changes + (it->move != 0);
        if (changes && test_random_below(&chance, 2) == 0)
            gf_cluster_map_agree(&map, (uint16_t)id, map.version, 1);
        if (it->move != 0 && test_random_below(&chance, 2) == 0) {
            gf_cluster_map_hand_over(&map, (uint16_t)id);
            handed_count++;
        }
    }
    return count;
}

/* Returns the number of new copies. */
static uint32_t settle(void)
{
    uint32_t rounds = 0;

    copied_count = handed_count = 0;
    do {
        (void)plan();
        CHECK(rounds++ < 20 * map.partitions_count);
    } while (steps_end() > 0);
    return copied_count;
}

static void found_down(uint8_t founders_count, uint8_t copies_count, uint32_t partitions_count)
{
    struct gf_map_node founders[GF_COPIES_MAX];

    teardown();
    names_count = 0;
    gf_cluster_map_init(&map, partitions_count);
    for (uint32_t i = 0; i < founders_count; i++)
        founders[i] = node_make();
    gf_cluster_map_found(&map, copies_count, founders, founders_count);
}

static void found(uint32_t nodes_count, uint8_t copies_count, uint32_t partitions_count)
{
    found_down(copies_count, copies_count, partitions_count);
    for (uint32_t i = 0; i < copies_count; i++)
        (void)start(map.nodes[i]);
    while (map.nodes_count < nodes_count)
        (void)join();
    (void)settle();
}

/* ---- measures -------------------------------------------------------------------------------- */

/* The most minus the fewest, over the nodes that take partitions. zone 0: in all zones. */
static uint32_t spread_of(uint32_t (*count_of)(const struct gf_cluster_map *, uint16_t), char zone)
{
    uint32_t least = UINT32_MAX, most = 0;

    for (uint16_t node = 0; node < map.nodes_count; node++) {
        uint32_t count = count_of(&map, node);

        if (!gf_map_node_takes(&map.nodes[node]) || (zone && map.nodes[node].zone[0] != zone))
            continue;
        least = count < least ? count : least;
        most = count > most ? count : most;
    }
    return most > least ? most - least : 0;
}

/* The most that any core has beyond its node's mean, rounded up. */
static uint32_t core_excess(bool of_copies)
{
    uint32_t worst = 0;

    for (uint16_t node = 0; node < map.nodes_count; node++) {
        uint16_t count = map.nodes[node].cores;
        uint32_t all = (of_copies ? gf_cluster_map_held : gf_cluster_map_owned)(&map, node);
        uint32_t loads[8] = {0};

        for (uint32_t id = 0; map.nodes[node].life != 0 && id < map.partitions_count; id++) {
            const struct gf_map_partition *it = &map.partitions[id];

            if ((of_copies ? gf_map_copies_have(&it->copies, node) : it->owner == node) &&
                ++loads[routers[count].owners[id]] > (all + count - 1) / count + worst)
                worst++;
        }
    }
    return worst;
}

/* The most copies that any partition has in one zone. */
static uint32_t crowd_most(void)
{
    uint32_t most = 0;

    for (uint32_t id = 0; id < map.partitions_count; id++) {
        const struct gf_map_copies *copies = &map.partitions[id].copies;
        uint8_t counts[128] = {0};

        for (uint32_t i = 0; i < copies->count; i++)
            most += ++counts[(uint8_t)map.nodes[copies->nodes[i]].zone[0]] > most;
    }
    return most;
}

/* To how many nodes an owner sends entries, in the mean. */
static double followers_mean(void)
{
    uint32_t owners_count = 0, sum = 0;

    for (uint16_t node = 0; node < map.nodes_count; node++) {
        uint64_t followers = 0;

        for (uint32_t id = 0; id < map.partitions_count; id++) {
            const struct gf_map_partition *it = &map.partitions[id];

            for (uint32_t i = 0; i < it->copies.count && it->owner == node; i++)
                followers |= (uint64_t)(it->copies.nodes[i] != node) << it->copies.nodes[i];
        }
        owners_count += followers != 0;
        sum += (uint32_t)__builtin_popcountll(followers);
    }
    return (double)sum / owners_count;
}

static void even_check(void)
{
    for (uint32_t id = 0; id < map.partitions_count; id++) {
        CHECK(map.partitions[id].copies.count == map.copies_count);
        CHECK(map.partitions[id].copies.change == 0);
    }
    cr_assert_leq(spread_of(gf_cluster_map_owned, 0), 1);
    if (!zones[0])
        cr_assert_leq(spread_of(gf_cluster_map_held, 0), 1);
    for (const char *zone = zones; *zone; zone++)
        cr_assert_leq(spread_of(gf_cluster_map_held, *zone), 1);
}

/* The first partition that the node lacks. */
static struct gf_map_copies *lacked_by(uint16_t node)
{
    for (uint32_t id = 0;; id++) {
        CHECK(id < map.partitions_count);
        if (lacks(&map.partitions[id].copies, node))
            return &map.partitions[id].copies;
    }
}

/* ---- owners ---------------------------------------------------------------------------------- */

Test(planner_copies, orphan_gets_the_best_running_copy)
{
    found_down(5, 5, 4);
    cr_expect_not(plan());
    for (uint16_t node = 0; node < 5; node++)
        (void)start(map.nodes[node]);
    map.nodes[1].is_drained = map.nodes[2].is_loading = map.nodes[3].is_leaving = true;
    wipe(4);
    for (uint16_t node = 0; node < 5; node++) {
        (void)plan();
        cr_expect_eq(gf_cluster_map_owned(&map, node), 4, "node %u", node);
        stop(node);
    }
    (void)plan();
    cr_expect_eq(map.partitions[0].owner, GF_NO_NODE);
}

Test(planner_copies, orphan_gets_a_broken_node_only_if_no_other_runs)
{
    found_down(3, 3, 4);
    for (uint16_t node = 0; node < 3; node++) {
        (void)start(map.nodes[node]);
        map.nodes[node].is_loading = true;
        map.nodes[node].is_broken = node != 0;
    }
    (void)plan();
    cr_expect_eq(gf_cluster_map_owned(&map, 0), 4);
    stop(0);
    (void)plan();
    cr_expect_eq(gf_cluster_map_owned(&map, 1) + gf_cluster_map_owned(&map, 2), 4);
}

Test(planner_copies, leaving_node_hands_over_to_a_drained_one_if_it_must)
{
    found(3, 3, 64);
    map.nodes[0].is_leaving = map.nodes[1].is_drained = map.nodes[2].is_loading = true;
    cr_expect_eq(settle(), 0);
    cr_expect_eq(gf_cluster_map_owned(&map, 0), 0);
    map.nodes[2].is_loading = false;
    cr_expect_eq(settle(), 0);
    cr_expect_eq(gf_cluster_map_owned(&map, 2), 64);
}

Test(planner_copies, move_to_an_unfit_node_is_called_off)
{
    for (int flaw = 0; flaw < 3; flaw++) {
        found(3, 3, 64);
        stop(0);
        (void)settle();
        (void)start(map.nodes[0]);
        cr_assert(plan());
        map.nodes[0].is_leaving = flaw == 0;
        map.nodes[0].is_loading = flaw == 1;
        map.nodes[0].is_drained = flaw == 2;
        (void)settle();
        cr_expect_eq(handed_count, 0);
    }
}

/* The nodes own 2, 1, 1, 0 and 0 partitions, and the first shares none with the last two. */
Test(planner_copies, chain_of_moves_does_what_no_single_move_can)
{
    static const uint16_t sets[4][3] = {{0, 1, 2}, {0, 1, 2}, {1, 3, 4}, {2, 3, 4}};

    cores = 1;
    found(5, 3, 4);
    for (uint32_t id = 0; id < 4; id++) {
        memcpy(map.partitions[id].copies.nodes, sets[id], sizeof(sets[id]));
        map.partitions[id].owner = sets[id][0];
    }
    cr_expect_eq(settle(), 0);
    cr_expect_eq(handed_count, 2);
    even_check();
}

Test(planner_copies, ring_of_moves_evens_the_cores)
{
    found(3, 3, 64);
    for (uint32_t id = 0; id < 64; id++)
        map.partitions[id].owner = routers[4].owners[id] % 3;
    cr_expect_eq(settle(), 0);
    cr_expect_eq(core_excess(false), 0);
    even_check();
}

/* ---- copies ---------------------------------------------------------------------------------- */

Test(planner_copies, founders_end_with_the_wanted_number_of_copies)
{
    found_down(5, 3, 256);
    for (uint16_t node = 0; node < 5; node++) {
        cr_expect_eq(gf_cluster_map_held(&map, node), 256);
        (void)start(map.nodes[node]);
        cr_expect_leq(settle(), 2);
    }
    even_check();

    found_down(3, 5, 256);
    for (uint16_t node = 0; node < 3; node++)
        (void)start(map.nodes[node]);
    cr_expect_eq(settle(), 0);
    for (int i = 0; i < 2; i++) {
        (void)join();
        cr_expect_eq(settle(), 256);
    }
    even_check();
}

Test(planner_copies, join_moves_little_more_than_the_share_of_the_new_node)
{
    static const struct {
        uint32_t first, last, partitions_count;
        uint8_t copies_count;
        uint16_t cores;
        const char *zones;
    } rows[] = {{3, 100, 256, 3, 4, ""},   {5, 30, 256, 5, 0, ""},     {3, 40, 64, 3, 0, ""},
                {3, 30, 256, 3, 8, "abc"}, {3, 20, 256, 3, 2, "abcd"}, {98, 100, 4096, 3, 8, ""}};

    for (size_t i = 0; i < GF_COUNT(rows); i++) {
        zones = rows[i].zones;
        cores = rows[i].cores;
        found(rows[i].first, rows[i].copies_count, rows[i].partitions_count);
        while (map.nodes_count < rows[i].last) {
            uint16_t node = join();
            uint32_t count = settle();

            cr_assert_leq(5 * count, 6 * gf_cluster_map_held(&map, node), "row %zu, node %u", i,
                          node);
            cr_assert_leq(core_excess(false), 1, "row %zu, node %u", i, node);
            cr_assert_leq(core_excess(true), 1, "row %zu, node %u", i, node);
            even_check();
        }
    }
}

Test(planner_copies, joins_at_once_move_few_copies_twice_and_leave_even_cores)
{
    for (uint32_t count = 9; count < 100; count *= 3) {
        found(count, 3, 1024);
        cr_expect_leq(5 * copied_count, 6 * (3 * 1024 * (count - 3) / count));
        cr_expect_leq(core_excess(true), 1);
        even_check();
    }
}

/* Each follower costs a message for each batch. */
Test(planner_copies, nodes_that_come_and_go_together_have_few_followers)
{
    static const char *const layouts[] = {"", "abc", "abccab"};

    for (size_t i = 0; i < GF_COUNT(layouts); i++) {
        zones = layouts[i];
        found(9, 3, 256);
        cr_expect_leq(followers_mean(), 4.5, "9 nodes in %s", zones);
        while (map.nodes_count < 18)
            (void)join();
        (void)settle();
        cr_expect_leq(followers_mean(), 5.0, "18 nodes in %s", zones);
        for (uint16_t node = 9; node < 18; node++)
            map.nodes[node].is_drained = true;
        (void)settle();
        cr_expect_leq(followers_mean(), 5.5, "drained in %s", zones);
        even_check();
    }
}

Test(planner_copies, rolling_restart_moves_no_copy)
{
    for (uint16_t count = 3; count <= 12; count++) {
        zones = count % 2 == 0 ? "" : "aabc";
        found(count, 3, 64);
        for (uint16_t node = 0; node < count; node++) {
            map.nodes[node].is_leaving = true;
            CHECK(settle() == 0 && gf_cluster_map_owned(&map, node) == 0);
            stop(node);
            CHECK(settle() == 0);
            map.nodes[start(map.nodes[node])].is_loading = true;
            CHECK(settle() == 0 && gf_cluster_map_owned(&map, node) == 0);
            map.nodes[node].is_loading = false;
            CHECK(settle() == 0);
        }
        even_check();
    }
}

Test(planner_copies, balance_waits_for_a_node_that_restarts)
{
    found(4, 3, 64);
    stop(0);
    (void)join();
    cr_expect_eq(settle(), 0);
    map.nodes[start(map.nodes[0])].is_loading = true;
    cr_expect_eq(settle(), 0);
    map.nodes[0].is_loading = false;
    cr_expect_gt(settle(), 0);
    even_check();
}

Test(planner_copies, lost_node_is_replaced_and_forgotten_once_it_is_down)
{
    for (int way = 0; way < 3; way++) {
        uint32_t held;

        found(10, 3, 256);
        held = gf_cluster_map_held(&map, 1);
        map.nodes[1].is_drained = way != 0;
        if (way == 0)
            give_up(1);
        if (way == 1)
            stop(1);
        cr_expect_leq(5 * settle(), 6 * held);
        cr_expect_eq(gf_cluster_map_held(&map, 1), 0);
        cr_expect_eq(gf_map_node_exists(&map.nodes[1]), way == 2);
        even_check();
    }
}

Test(planner_copies, copy_stays_until_a_node_has_room_for_it)
{
    found(3, 3, 64);
    map.nodes[0].is_drained = true;
    cr_expect_eq(settle(), 0);
    cr_expect(gf_cluster_map_held(&map, 0) == 64 && gf_cluster_map_owned(&map, 0) == 0);
    (void)join();
    map.nodes[3].is_full = true;
    cr_expect_eq(settle(), 0);
    map.nodes[3].is_full = false;
    cr_expect_eq(settle(), 64);
    cr_expect_eq(gf_cluster_map_held(&map, 0), 0);
}

Test(planner_copies, all_nodes_can_be_replaced_at_once)
{
    found(3, 3, 64);
    for (int i = 0; i < 3; i++) {
        (void)join();
        map.nodes[i].is_drained = true;
    }
    cr_expect_eq(settle(), 3 * 64);
    even_check();
}

Test(planner_copies, repair_stops_while_over_a_third_are_down_but_a_drain_goes_on)
{
    found(8, 5, 64);
    give_up(0);
    stop(1);
    stop(2);
    cr_expect_eq(settle(), 0);
    map.nodes[1].is_drained = true;
    cr_expect(plan() && copied_count > 0);
    for (uint32_t id = 0; id < 64; id++)
        CHECK(map.partitions[id].copies.change == 0 || map.partitions[id].copies.leaver == 1);
    (void)start(map.nodes[2]);
    (void)settle();
    cr_expect(!gf_map_node_exists(&map.nodes[0]) && !gf_map_node_exists(&map.nodes[1]));
}

Test(planner_copies, partition_without_a_majority_holds_up_no_other)
{
    found(9, 3, 256);
    give_up(0);
    give_up(1);
    (void)settle();
    for (uint32_t id = 0; id < 256; id++) {
        const struct gf_map_copies *copies = &map.partitions[id].copies;

        CHECK(copies->change == 0 && running_count(copies) != 2);
    }
}

Test(planner_copies, copy_that_cannot_arrive_goes_back_to_the_leaver)
{
    for (int flaw = 0; flaw < 3; flaw++) {
        const struct gf_map_copies *copies;
        uint16_t node, leaver;

        found(6, 3, 64);
        node = join();
        (void)plan();
        copies = lacked_by(node);
        leaver = copies->leaver;
        map.nodes[node].is_full = flaw == 0;
        map.nodes[node].is_drained = flaw == 1;
        if (flaw == 2)
            stop(node);
        (void)plan();
        cr_expect(gf_map_copies_have(copies, leaver) && copies->leaver == node);
    }
}

Test(planner_copies, leaver_replaces_a_given_up_copy_or_stays_the_leaver)
{
    for (int is_full = 0; is_full <= 1; is_full++) {
        const struct gf_map_copies *copies;
        uint16_t leaver, lost;

        found(30, 3, 64);
        (void)join();
        (void)plan();
        copies = lacked_by(30);
        leaver = copies->leaver;
        lost = copies->nodes[0];
        map.nodes[leaver].is_full = is_full;
        give_up(lost);
        for (int i = 0; i < 4; i++)
            (void)join(); /* so that no repair has to wait */
        (void)plan();
        cr_expect_not(gf_map_copies_have(copies, lost));
        cr_expect_eq(gf_map_copies_have(copies, leaver), !is_full);
        cr_expect_eq(copies->leaver, is_full ? leaver : lost);
    }
}

Test(planner_copies, wiped_node_gets_its_own_copies_back)
{
    found(6, 3, 64);
    wipe(2);
    cr_expect_eq(settle(), 0);
    even_check();
}

Test(planner_copies, uneven_zones_come_before_even_loads)
{
    static const struct {
        const char *zones;
        uint8_t copies_count;
        uint32_t crowd;
    } rows[] = {{"aaabc", 3, 1},       {"aaaaaaabbc", 3, 1}, {"aaab", 3, 2},
                {"aaaaaabbccd", 3, 1}, {"aaaaabbcc", 5, 2},  {"aaaaaaabc", 5, 3},
                {"aaaaaaaabcde", 5, 1}};

    for (size_t i = 0; i < GF_COUNT(rows); i++) {
        zones = rows[i].zones;
        found((uint32_t)strlen(zones), rows[i].copies_count, 128);
        cr_expect_eq(crowd_most(), rows[i].crowd, "%s", zones);
        even_check();
    }
}

/* ---- all at once ----------------------------------------------------------------------------- */

static void event_draw(void)
{
    uint16_t number = (uint16_t)test_random_below(&chance, map.nodes_count);
    struct gf_map_node *node = &map.nodes[number];
    uint64_t event = test_random_below(&chance, 16);

    if (!gf_map_node_exists(node) || (event == 0 && map.nodes_count < 14))
        (void)join();
    else if (event == 1)
        stop(number);
    else if (event == 2)
        give_up(number);
    else if (event == 3)
        wipe(number);
    else if (event == 4)
        node->is_drained ^= true;
    else if (event == 5)
        node->is_full ^= true;
    else if (event == 6)
        node->is_loading ^= true;
    else if (event == 7)
        node->is_leaving = node->life != 0;
    else if (event < 12 && node->life == 0)
        (void)start(*node);
}

static void heal(void)
{
    for (uint16_t i = 0; i < map.nodes_count; i++) {
        struct gf_map_node *node = &map.nodes[i];

        node->is_drained = node->is_full = node->is_loading = node->is_leaving = false;
        if (node->life == 0)
            (void)start(gf_map_node_exists(node) ? *node : node_make());
    }
}

/* The next run starts from the map's bytes, as on a new leader. */
static void read_back(void)
{
    struct gf_buf bytes = {0};

    gf_cluster_map_format(&map, &bytes);
    CHECK(gf_cluster_map_parse(&map, gf_buf_bytes(&bytes), map.partitions_count));
    gf_buf_deinit(&bytes);
}

Test(planner_copies, random_walk_keeps_the_rules_and_ends_even)
{
    cores = 0;
    for (uint32_t walk = 0; walk < 24; walk++) {
        zones = walk % 3 == 2 ? "aabac" : "";
        found(5, walk % 2 == 0 ? 3 : 5, 64);
        for (uint32_t round = 1; round <= 300; round++) {
            event_draw();
            (void)plan();
            read_back();
            CHECK(!plan());
            (void)steps_end();
            if (round % 20 == 0)
                (void)settle();
            if (round % 60 != 0)
                continue;
            heal();
            (void)settle();
            even_check();
        }
    }
}

/* The new node has the only other zone, so every rule would give it every partition. */
Test(planner_copies, outsized_partitions_go_only_where_they_fit)
{
    for (uint32_t has_zones = 0; has_zones <= 1; has_zones++) {
        uint32_t taken_count = 0;
        uint16_t small;

        zones = has_zones ? "aaab" : "";
        found(3, 3, 16);
        small = join();
        map.nodes[small].room_size = 500;
        for (uint32_t id = 0; id < 8; id++)
            map.partitions[id].outsize = 400;
        for (uint32_t round = 0; round < 200; round++) {
            (void)plan();
            (void)steps_end();
            for (uint32_t id = 0; id < 8; id++)
                map.partitions[id].outsize = 400; /* a hand-over forgets it */
        }
        cr_expect_not(plan());
        for (uint32_t id = 0; id < 8; id++)
            taken_count += gf_map_copies_have(&map.partitions[id].copies, small);
        cr_expect_eq(taken_count, 1);
        cr_expect_eq(gf_cluster_map_held(&map, small), 9);
    }
}
