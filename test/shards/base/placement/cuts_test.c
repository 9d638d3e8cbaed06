/* Whom the map's leader gives up for cuts. Node n has the life n + 1, and node 0 leads. */
#include "shards/base/placement/cuts.h"

#include <criterion/criterion.h>
#include <stdio.h>

#define NODES 6
#define LATE_NS 100

static struct gf_cluster_map map;
static struct gf_cuts cuts;

static void setup(void)
{
    gf_cluster_map_init(&map, 8);
    map.leader_life = 1;
    for (uint32_t i = 0; i < NODES; i++) {
        struct gf_map_node node = {.life = i + 1, .cores = 1};

        snprintf(node.name, sizeof(node.name), "node-%u:6379", i);
        cr_assert(gf_cluster_map_add(&map, &node));
    }
}

static void teardown(void)
{
    gf_cuts_deinit(&cuts);
    gf_cluster_map_deinit(&map);
}

TestSuite(cuts, .init = setup, .fini = teardown, .timeout = 30);

/* `others` has a digit for each node that `node` cannot call. */
static void tell(uint16_t node, const char *others, uint64_t now_ns)
{
    struct gf_missed missed = {0};

    for (; *others; others++)
        missed.lives[missed.count++] = (uint64_t)(*others - '0') + 1;
    gf_cuts_tell(&cuts, &map, node, &missed, now_ns);
}

static uint16_t victim_give_up(void)
{
    uint16_t victim = gf_cuts_victim(&cuts, &map, LATE_NS);

    if (victim != GF_NO_NODE) {
        map.nodes[victim].cut_life = map.nodes[victim].life;
        gf_cluster_map_remove(&map, victim);
    }
    return victim;
}

Test(cuts, count_from_their_first_report_or_from_a_silence)
{
    tell(1, "2", 10);
    tell(1, "2", 20);
    cr_expect_eq(gf_cuts_victim(&cuts, &map, 10), GF_NO_NODE);
    cr_expect_eq(gf_cuts_victim(&cuts, &map, 11), 2);
    gf_cuts_excuse(&cuts, 2, 30);
    cr_expect_eq(gf_cuts_victim(&cuts, &map, 30), GF_NO_NODE);
    tell(1, "", 40);
    cr_expect_eq(victim_give_up(), GF_NO_NODE);
}

Test(cuts, keep_the_victim_out_until_both_ends_get_through)
{
    tell(1, "2", 0);
    tell(2, "1", 0);
    cr_assert_eq(victim_give_up(), 2);
    cr_expect_eq(victim_give_up(), GF_NO_NODE);
    tell(2, "", 0);
    cr_expect(gf_cuts_keep_out(&cuts, &map, 2));
    tell(1, "", 0);
    cr_expect_not(gf_cuts_keep_out(&cuts, &map, 2));
}

Test(cuts, between_two_zones_cost_the_smaller_one)
{
    tell(1, "345", 0);
    tell(2, "345", 0);
    cr_expect_eq(victim_give_up(), 2);
    cr_expect_eq(victim_give_up(), 1);
    cr_expect_eq(victim_give_up(), GF_NO_NODE);
}

Test(cuts, that_show_one_by_one_end_with_the_node_that_can_call_nobody)
{
    tell(1, "2", 0);
    cr_expect_eq(victim_give_up(), 2);
    tell(1, "23", 0);
    cr_expect_eq(victim_give_up(), 1);
    cr_expect_not(gf_cuts_keep_out(&cuts, &map, 2));
}

Test(cuts, cost_the_leader_only_if_it_has_the_most)
{
    tell(1, "0", 0);
    cr_expect_eq(gf_cuts_victim(&cuts, &map, LATE_NS), 1);
    tell(2, "0", 0);
    cr_expect_eq(gf_cuts_victim(&cuts, &map, LATE_NS), 0);
}

Test(cuts, of_an_earlier_life_or_an_unknown_one_do_not_count)
{
    tell(1, "129", 0);
    map.nodes[2].life = 77;
    cr_expect_eq(victim_give_up(), GF_NO_NODE);
}
