/* How long a node that flaps waits. An election timeout is 1 ns here. */
#include "shards/base/placement/flaps.h"

#include <criterion/criterion.h>

TestSuite(flaps, .timeout = 30);

static struct gf_flaps flaps;
static uint64_t now_ns = 1;

/* It is well for so long, and then ill for a while. Returns how long it waits afterwards. */
static uint64_t relapse(uint64_t well_ns)
{
    uint64_t waited_ns = 0;

    gf_flaps_fail(&flaps, now_ns += well_ns, 1);
    gf_flaps_fail(&flaps, now_ns += 1000, 1);
    while (gf_flaps_must_wait(&flaps, now_ns + waited_ns, 1))
        waited_ns++;
    gf_flaps_return(&flaps, now_ns += waited_ns);
    return waited_ns;
}

Test(flaps, the_wait_doubles_up_to_a_limit_and_is_forgiven)
{
    cr_expect_eq(relapse(1), 0);
    for (uint64_t wait_ns = 5; wait_ns <= 320; wait_ns *= 2)
        cr_expect_eq(relapse(240), wait_ns);
    cr_expect_eq(relapse(1), 320);
    cr_expect_eq(relapse(241), 0);
    cr_expect_eq(relapse(1), 5);
}
