/* Which of three nodes stand aside for cuts. An election timeout is 1 ns here. */
#include "shards/cluster/one_leader/blame.h"

#include <criterion/criterion.h>

#define NODES 3

TestSuite(blame, .timeout = 30);

static struct gf_blame blames[NODES];
static uint64_t now_ns;

/* `cuts` has "ab " for each node a that cannot call b. Returns a bit for each node that is blamed
 * after so many timeouts. */
static uint32_t blamed_after(const char *cuts, uint32_t timeouts)
{
    struct gf_view view = {.seats_count = NODES};
    uint32_t seats = 0;

    for (uint32_t seat = 0; seat < NODES; seat++)
        view.seats[seat].connected = true;
    for (; *cuts; cuts += 3)
        view.seats[cuts[0] - '0'].status.flags |= (uint32_t)GF_NODE_CANNOT_CALL << (cuts[1] - '0');
    while (timeouts-- > 0) {
        now_ns++;
        for (view.self = seats = 0; view.self < NODES; view.self++)
            seats |= (uint32_t)gf_blame_judge(&blames[view.self], &view, now_ns, 1) << view.self;
    }
    return seats;
}

Test(blame, a_node_that_loses_packets_does_not_blame_its_peers)
{
    cr_expect_eq(blamed_after("20 21 ", 4), 0);
    cr_expect_eq(blamed_after("20 21 02 12 ", 1), 4);
    cr_expect_eq(blamed_after("20 21 12 ", 100), 4);
    cr_expect_eq(blamed_after("", 1), 0);
}

Test(blame, the_node_that_all_can_call_is_to_lead)
{
    cr_expect_eq(blamed_after("01 10 ", 10), 3);
    cr_expect_eq(blamed_after("20 21 ", 10), 3);
}

Test(blame, a_relapse_is_waited_out)
{
    cr_expect_eq(blamed_after("02 12 ", 1), 4);
    cr_expect_eq(blamed_after("", 1), 0);
    cr_expect_eq(blamed_after("02 12 ", 1), 4);
    cr_expect_eq(blamed_after("", 4), 4);
    cr_expect_eq(blamed_after("", 1), 0);
}
