/* What a node concludes from its view of the others. */
#include "shards/cluster/policy.h"

#include <criterion/criterion.h>

TestSuite(policy, .timeout = 30);

/* A digit for each seat: the version on its disk. This node has the first. */
static uint8_t version_among(const char *stored, uint32_t voters)
{
    struct gf_view view = {.voters = voters};

    for (; stored[view.seats_count]; view.seats_count++)
        view.seats[view.seats_count].version = (uint8_t)(stored[view.seats_count] - '0');
    return gf_policy_version(&view);
}

Test(policy, a_version_counts_when_this_node_and_a_majority_have_stored_it)
{
    cr_expect_eq(version_among("211", 0x7), 1);
    cr_expect_eq(version_among("220", 0x7), 2);
    cr_expect_eq(version_among("122", 0x7), 1);
    cr_expect_eq(version_among("33211", 0x1f), 2);
    cr_expect_eq(version_among("200", 0x7), 0);
}

Test(policy, only_voters_count_for_the_version)
{
    cr_expect_eq(version_among("22000", 0x7), 2, "two nodes are forgotten");
    cr_expect_eq(version_among("200", 0x1), 2, "the others have not joined yet");
    cr_expect_eq(version_among("221", 0x5), 1);
}
