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

static bool throttles(uint32_t first_flags, uint32_t second_flags)
{
    struct gf_view view = {.seats_count = 3};

    for (uint32_t seat = 0; seat < view.seats_count; seat++)
        view.seats[seat].connected = true;
    view.seats[1].status.flags = GF_NODE_VOTES | first_flags;
    view.seats[2].status.flags = GF_NODE_VOTES | second_flags;
    return gf_policy_throttles(&view);
}

Test(policy, a_follower_with_a_bad_disk_does_not_decide_the_throttle)
{
    cr_expect(throttles(GF_NODE_BAD_DISK, GF_NODE_LAGGING));
    cr_expect_not(throttles(GF_NODE_BAD_DISK | GF_NODE_LAGGING, GF_NODE_LOADING));
    cr_expect_not(throttles(GF_NODE_BAD_DISK | GF_NODE_LAGGING, 0));
}
