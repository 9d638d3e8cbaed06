/* The planner, run to its end as the registrar does: again after each move. */
#include "shards/base/placement/planner.h"

#include <criterion/criterion.h>
#include <stdio.h>

#include "core/core.h"
#include "shards/base/partitions/router.h"
#include "support/random.h"

static struct gf_cluster_map map;
static struct test_random chance = {27};
static struct gf_router routers[9];
static uint32_t names_count;

static void teardown(void)
{
    gf_cluster_map_deinit(&map);
    for (size_t i = 0; i < GF_COUNT(routers); i++)
        gf_router_deinit(&routers[i]);
}

TestSuite(planner, .fini = teardown, .timeout = 300);

static uint16_t node_add(void)
{
    static const uint16_t cores[] = {4, 2, 8, 1, 3};
    struct gf_map_node node = {.life = names_count + 1, .cores = cores[names_count % 5]};

    snprintf(node.name, sizeof(node.name), "node-%u:6379", names_count++);
    map.version++;
    cr_assert(gf_cluster_map_add(&map, &node));
    return gf_cluster_map_find(&map, node.name);
}

/* Returns the number of moves under way. */
static uint32_t plan(void)
{
    uint8_t in[GF_NODES_MAX] = {0}, out[GF_NODES_MAX] = {0};
    uint32_t count = 0;
    bool is_bounded = true;

    map.version++;
    (void)gf_planner_run(&map, routers);
    cr_assert(gf_cluster_map_is_valid(&map));
    for (uint32_t id = 0; id < map.partitions_count; id++) {
        const struct gf_map_partition *it = &map.partitions[id];

        if (it->move == 0)
            continue;
        count++;
        is_bounded &= ++in[it->target] <= GF_MOVES_IN_MAX && ++out[it->owner] == 1 &&
                      gf_map_node_takes(&map.nodes[it->target]);
    }
    cr_assert(is_bounded);
    return count;
}

/* Each move under way ends with a chance of one half. Returns how many have. */
static uint32_t moves_end(void)
{
    uint32_t count = 0;

    map.version++;
    for (uint32_t id = 0; id < map.partitions_count; id++) {
        if (map.partitions[id].move != 0 && test_random_below(&chance, 2) == 0) {
            gf_cluster_map_hand_over(&map, (uint16_t)id);
            count++;
        }
    }
    return count;
}

static uint32_t takers_count(void)
{
    uint32_t count = 0;

    for (uint32_t node = 0; node < map.nodes_count; node++)
        count += gf_map_node_takes(&map.nodes[node]);
    return count;
}

/* Returns the number of moves until the nodes are even. */
static uint32_t settle(void)
{
    uint32_t low = map.partitions_count / takers_count();
    uint32_t count = 0, owned_count = 0;

    while (plan() > 0) {
        count += moves_end();
        cr_assert_leq(count, 2 * map.partitions_count, "the moves do not end");
    }
    for (uint32_t node = 0; node < map.nodes_count; node++) {
        uint32_t owned = gf_cluster_map_owned(&map, (uint16_t)node);

        owned_count += owned;
        if (gf_map_node_takes(&map.nodes[node]) ? owned < low || owned > low + 1 : owned > 0)
            cr_assert_fail("node %u of %u has %u partitions", node, takers_count(), owned);
    }
    cr_assert_eq(owned_count, map.partitions_count);
    return count;
}

static void found(uint32_t nodes_count, uint32_t partitions_count)
{
    teardown();
    gf_cluster_map_init(&map, partitions_count);
    while (map.nodes_count < nodes_count)
        (void)node_add();
    cr_assert_eq(settle(), 0);
}

/* The most partitions that any core has beyond its node's mean, rounded up. */
static uint32_t core_excess(void)
{
    uint32_t worst = 0;

    for (uint32_t node = 0; node < map.nodes_count; node++) {
        uint16_t cores = map.nodes[node].cores;
        uint32_t loads[8] = {0};
        uint32_t mean =
            cores > 0 ? (gf_cluster_map_owned(&map, (uint16_t)node) + cores - 1) / cores : 0;

        for (uint32_t id = 0; id < map.partitions_count; id++) {
            if (map.partitions[id].owner == node &&
                ++loads[routers[cores].owners[id]] > mean + worst)
                worst++;
        }
    }
    return worst;
}

static const struct {
    uint32_t nodes_count, partitions_count;
} sizes[] = {{3, 64}, {3, 256}, {5, 256}, {16, 64}, {30, 1024}, {100, 64}, {100, 256}, {100, 4096}};

Test(planner, new_cluster_is_even_and_stays_as_it_is)
{
    for (size_t i = 0; i < GF_COUNT(sizes); i++) {
        found(sizes[i].nodes_count, sizes[i].partitions_count);
        cr_expect_leq(core_excess(), 1);
        map.version++;
        cr_expect_not(gf_planner_run(&map, routers));
    }
}

Test(planner, join_moves_only_the_share_of_the_new_node)
{
    for (size_t i = 0; i < GF_COUNT(sizes); i++) {
        found(sizes[i].nodes_count, sizes[i].partitions_count);
        (void)node_add();
        cr_expect_eq(settle(), map.partitions_count / map.nodes_count, "size %zu", i);
        cr_expect_leq(core_excess(), 1);
    }
}

Test(planner, drain_moves_only_the_partitions_of_that_node)
{
    for (size_t i = 0; i < GF_COUNT(sizes); i++) {
        uint32_t owned;

        found(sizes[i].nodes_count, sizes[i].partitions_count);
        owned = gf_cluster_map_owned(&map, 1);
        map.nodes[1].is_drained = true;
        cr_expect_eq(settle(), owned, "size %zu", i);
        cr_expect_leq(core_excess(), 2); /* the takers have only those to choose from */
    }
}

Test(planner, loss_of_a_node_moves_no_keys)
{
    for (size_t i = 0; i < GF_COUNT(sizes); i++) {
        found(sizes[i].nodes_count, sizes[i].partitions_count);
        map.version++;
        gf_cluster_map_remove(&map, 1);
        cr_expect_eq(settle(), 0, "size %zu", i);
    }
}

/* What each node has above the mean rounded up must go, and what it lacks below the mean rounded
 * down must come. */
static uint32_t moves_fewest(void)
{
    uint32_t low = map.partitions_count / takers_count();
    uint32_t high = (map.partitions_count + takers_count() - 1) / takers_count();
    uint32_t surplus = 0, deficit = 0;

    for (uint32_t node = 0; node < map.nodes_count; node++) {
        uint32_t owned = gf_cluster_map_owned(&map, (uint16_t)node);
        bool takes = gf_map_node_takes(&map.nodes[node]);

        surplus += !takes ? owned : owned > high ? owned - high : 0;
        deficit += takes && owned < low ? low - owned : 0;
    }
    return surplus > deficit ? surplus : deficit;
}

Test(planner, many_joins_and_drains_at_once_take_the_fewest_moves)
{
    found(3, 256);
    for (uint32_t round = 0; round < 25; round++) {
        uint32_t fewest;

        for (uint64_t joins = test_random_below(&chance, 10); joins > 0; joins--)
            (void)node_add();
        for (uint64_t drains = test_random_below(&chance, 3); drains > 0 && takers_count() > 1;
             drains--)
            map.nodes[test_random_below(&chance, map.nodes_count)].is_leaving = true;
        fewest = moves_fewest();
        cr_expect_eq(settle(), fewest, "round %u", round);
        cr_expect_leq(core_excess(), 1);
    }
}

Test(planner, changes_in_the_middle_of_moves_end_even)
{
    found(5, 64);
    for (uint32_t round = 0; round < 600; round++) {
        uint16_t node = (uint16_t)test_random_below(&chance, map.nodes_count);
        uint64_t change = test_random_below(&chance, 8);

        map.version++;
        if (change <= 1 || takers_count() < 2)
            (void)node_add();
        else if (change == 2)
            gf_cluster_map_remove(&map, node);
        else if (change == 3)
            map.nodes[node].is_drained ^= map.nodes[node].life != 0;
        (void)plan();
        (void)moves_end();
        if (round % 20 == 19)
            (void)settle();
    }
}

Test(planner, move_to_a_node_that_is_lost_or_leaves_is_called_off)
{
    for (int is_lost = 0; is_lost <= 1; is_lost++) {
        uint16_t target;

        found(3, 64);
        target = node_add();
        cr_assert_eq(plan(), GF_MOVES_IN_MAX);
        if (is_lost)
            gf_cluster_map_remove(&map, target);
        else
            map.nodes[target].is_leaving = true;
        cr_expect_eq(plan(), 0);
        cr_expect_eq(settle(), 0);
    }
}

Test(planner, nodes_that_all_leave_keep_every_partition_served)
{
    found(3, 64);
    map.nodes[0].is_leaving = map.nodes[1].is_leaving = true;
    gf_cluster_map_remove(&map, 2);
    cr_expect_eq(plan(), 0);
    cr_expect_eq(gf_cluster_map_owned(&map, 0) + gf_cluster_map_owned(&map, 1), 64);
}

/* Moves to a full node never end. Returns how many of them are left. */
static uint32_t settle_around_full(void)
{
    for (uint32_t rounds = 0; rounds < 2 * map.partitions_count; rounds++) {
        uint32_t stuck_count = 0, ended_count = 0;

        map.version++;
        (void)gf_planner_run(&map, routers);
        cr_assert(gf_cluster_map_is_valid(&map));
        for (uint32_t id = 0; id < map.partitions_count; id++) {
            if (map.partitions[id].move == 0)
                continue;
            if (map.nodes[map.partitions[id].target].is_full) {
                stuck_count++;
            } else {
                gf_cluster_map_hand_over(&map, (uint16_t)id);
                ended_count++;
            }
        }
        if (ended_count == 0)
            return stuck_count;
    }
    cr_assert_fail("the moves do not end");
    return 0;
}

Test(planner, shares_out_what_a_full_node_refuses)
{
    for (uint32_t full_count = 1; full_count <= 5; full_count++) {
        uint32_t counts[7], least = UINT32_MAX, most = 0;

        found(7, 64);
        map.nodes[0].is_drained = true;
        (void)plan();
        for (uint16_t node = 1; node <= (uint16_t)full_count; node++) {
            map.nodes[node].is_full = true;
            counts[node] = gf_cluster_map_owned(&map, node);
        }
        cr_expect_eq(settle_around_full(), 0);
        cr_expect_eq(gf_cluster_map_owned(&map, 0), 0);
        for (uint16_t node = 1; node < 7; node++) {
            uint32_t owned = gf_cluster_map_owned(&map, node);

            cr_expect(node > full_count || owned == counts[node]);
            least = node > full_count && owned < least ? owned : least;
            most = owned > most ? owned : most;
            map.nodes[node].is_full = false;
        }
        cr_expect_leq(most, least + 1);
        (void)settle();
    }
}

Test(planner, keeps_a_refused_move_while_there_is_no_other)
{
    found(3, 64);
    map.nodes[0].is_drained = true;
    cr_assert_eq(plan(), 1);
    map.nodes[1].is_full = map.nodes[2].is_full = true;
    map.version++;
    cr_expect_not(gf_planner_run(&map, routers));
    cr_expect_eq(settle_around_full(), 1);
}

/* The emptiest node has no room for it, and the only other is above the mean with it. */
Test(planner, an_outsized_partition_goes_only_where_it_fits)
{
    for (uint32_t large = 0; large < 8; large++) {
        uint16_t giver, roomy;

        found(3, 8);
        giver = map.partitions[large].owner;
        roomy = (giver + 1) % 3;
        map.nodes[giver].is_drained = true;
        map.nodes[roomy].room_size = map.partitions[large].outsize = 400;
        while (map.partitions[large].owner == giver && plan() > 0)
            (void)moves_end();
        cr_assert_eq(map.partitions[large].owner, roomy);
        map.partitions[large].outsize = 400;
        (void)settle();
        cr_expect_eq(map.partitions[large].owner, roomy);
    }
}
