/* What nodes tell about single partitions. */
#include "shards/cluster/ownership/holdings.h"

#include <criterion/criterion.h>

#include "shards/base/placement/wire_format.h"

#define PARTITIONS 4
#define NODES 5

static struct gf_holdings told[NODES];
static struct gf_buf bytes;
static struct gf_cluster_map map;

static void teardown(void)
{
    for (uint32_t node = 0; node < NODES; node++)
        gf_holdings_deinit(&told[node]);
    gf_buf_deinit(&bytes);
    gf_cluster_map_deinit(&map);
}

TestSuite(holdings, .fini = teardown, .timeout = 30);

static void tell(uint16_t node, uint64_t term, uint64_t index)
{
    struct gf_holding holdings[PARTITIONS] = {[1] = {.end = {term, index}}, [3] = {.size = 7}};

    gf_holdings_format(holdings, PARTITIONS, &bytes);
    gf_holdings_parse(&told[node], gf_buf_bytes(&bytes), PARTITIONS);
}

Test(holdings, malformed_bytes_end_the_list)
{
    tell(0, 2, 300);
    cr_expect(told[0].count == 2 && gf_holdings_find(&told[0], 3).size == 7);
    gf_holdings_parse(&told[0], gf_buf_bytes(&bytes), 3);
    cr_expect(told[0].count == 1 && gf_holdings_find(&told[0], 1).end.index == 300);
    gf_holdings_parse(&told[0], (struct gf_bytes){bytes.data, bytes.size - 1}, PARTITIONS);
    cr_expect_eq(told[0].count, 1);
}

Test(holdings, the_later_term_beats_the_longer_log)
{
    struct gf_map_node founders[NODES] = {[1] = {.life = 1}, [4] = {.life = 2}};
    uint16_t latest;

    gf_cluster_map_init(&map, PARTITIONS);
    gf_cluster_map_found(&map, NODES, founders, NODES);
    tell(0, 9, 900); /* it is down */
    tell(1, 2, 300);
    cr_expect_not(gf_holdings_find_latest(told, &map, 1, &latest));
    tell(4, 3, 200);
    cr_expect(gf_holdings_find_latest(told, &map, 1, &latest) && latest == 4);
    tell(4, 2, 200);
    cr_expect(gf_holdings_find_latest(told, &map, 1, &latest) && latest == 1);
}
