/* The voters in a map, and who may follow them. */
#include "shards/base/placement/map_voters.h"

#include <criterion/criterion.h>
#include <stdio.h>

#include "shards/base/placement/cluster_map.h"
#include "shards/base/placement/wire_format.h"

#define PARTITIONS 4

static struct gf_cluster_map map;

/* Five nodes in the zones a, b, c, a and b. The first three vote. */
static void map_make(void)
{
    gf_cluster_map_init(&map, PARTITIONS);
    map.version = 1;
    map.cluster_version = GF_MAP_VERSIONED;
    map.voters.count = 3;
    for (uint32_t i = 0; i < 5; i++) {
        struct gf_map_node node = {.life = 1 + i, .cores = 1, .port = 7, .zone = {"abcab"[i]}};

        snprintf(node.name, sizeof(node.name), "node-%u:7", i);
        cr_assert(gf_cluster_map_add(&map, &node));
        if (i < map.voters.count)
            memcpy(map.voters.seats[i].name, node.name, sizeof(node.name));
    }
}

static void map_free(void)
{
    gf_cluster_map_deinit(&map);
}

TestSuite(map_voters, .init = map_make, .fini = map_free, .timeout = 30);

static bool is_read_back(void)
{
    struct gf_buf bytes = {0};
    bool is_valid;

    gf_cluster_map_format(&map, &bytes);
    is_valid = gf_cluster_map_parse(&map, gf_buf_bytes(&bytes), PARTITIONS);
    gf_buf_deinit(&bytes);
    return is_valid;
}

Test(map_voters, only_maps_of_version_3_have_them)
{
    map.voters.since = 2;
    map.voters.changed_seat = 1;
    map.voters.leaver = (struct gf_map_voter){"node-3:7", "10.0.0.3", 31, true};
    cr_assert(is_read_back());
    cr_expect(map.voters.since == 2 && map.voters.changed_seat == 1);
    cr_expect(map.voters.leaver.id == 31 && map.voters.leaver.is_unwanted);
    cr_expect_str_eq(map.voters.leaver.ip, "10.0.0.3");
    cr_expect_eq(gf_map_voters_find(&map.voters, "node-2:7"), 2);
    map.cluster_version = 0;
    cr_expect(is_read_back() && map.voters.count == 0);
}

Test(map_voters, wrong_ones_are_refused)
{
    const struct gf_map_voters good = map.voters;

    map.voters.count = 2;
    cr_expect_not(is_read_back());
    map.voters = good;
    map.voters.seats[1] = good.seats[0];
    cr_expect_not(is_read_back());
    map.voters = good;
    map.voters.since = 1;
    map.voters.leaver = good.seats[0];
    cr_expect_not(is_read_back());
    map.voters.leaver = (struct gf_map_voter){.name = "node-3:7"};
    map.voters.changed_seat = 3;
    cr_expect_not(is_read_back());
}

Test(map_voters, a_zone_is_crowded_by_the_voters_that_stay)
{
    cr_expect_eq(gf_map_voters_crowding(&map, 0, 3), 0);
    cr_expect_eq(gf_map_voters_crowding(&map, 0, 4), 1);
    cr_expect_eq(gf_map_voters_crowding(&map, 1, 4), 0);
    map.nodes[4].zone[0] = map.nodes[1].zone[0] = '\0';
    cr_expect_eq(gf_map_voters_crowding(&map, 0, 4), 0);
}

Test(map_voters, a_drained_voter_is_due_while_a_node_could_follow)
{
    cr_expect_not(gf_map_voters_is_due(&map, 0));
    map.nodes[0].is_drained = true;
    cr_expect(gf_map_voters_is_due(&map, 0));
    map.nodes[3].is_leaving = true;
    cr_expect(gf_map_voters_is_due(&map, 0));
    map.nodes[4].port = 8;
    cr_expect_not(gf_map_voters_is_due(&map, 0));
}

Test(map_voters, a_cache_remembers_that_a_forgotten_voter_is_unwanted)
{
    gf_cluster_map_remove(&map, 0);
    cr_expect_not(gf_map_voters_is_due(&map, 0));
    map.voters.seats[0].is_unwanted = true;
    cr_expect(gf_map_voters_is_due(&map, 0));
}
