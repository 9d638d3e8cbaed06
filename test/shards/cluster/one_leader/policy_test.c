/* What a node concludes from its view of the others. */
#include "shards/cluster/one_leader/policy.h"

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

static bool has_roomy_followers(uint32_t first_flags, uint32_t second_flags)
{
    struct gf_view view = {.seats_count = 3, .voters = 0x7};

    for (uint32_t seat = 0; seat < view.seats_count; seat++)
        view.seats[seat].connected = true;
    view.seats[1].status.flags = first_flags;
    view.seats[2].status.flags = second_flags;
    return gf_policy_has_roomy_followers(&view);
}

Test(policy, a_leader_keeps_a_reserve_unless_a_majority_has_room_without_it)
{
    cr_expect(has_roomy_followers(0, 0));
    cr_expect_not(has_roomy_followers(0, GF_NODE_TIGHT_DISK));
    cr_expect_not(has_roomy_followers(GF_NODE_BAD_DISK, 0));
}

static bool throttles_with(uint32_t first_flags, uint32_t second_flags, uint32_t heirs)
{
    struct gf_view view = {.seats_count = 3};

    for (uint32_t seat = 0; seat < view.seats_count; seat++)
        view.seats[seat].connected = true;
    view.seats[1].status.flags = GF_NODE_VOTES | first_flags;
    view.seats[2].status.flags = GF_NODE_VOTES | second_flags;
    return gf_policy_throttles(&view, heirs);
}

static bool throttles(uint32_t first_flags, uint32_t second_flags)
{
    return throttles_with(first_flags, second_flags, UINT32_MAX);
}

Test(policy, a_follower_whose_log_is_far_behind_does_not_decide_the_throttle)
{
    cr_expect(throttles_with(0, GF_NODE_LAGGING, 1u << 2));
    cr_expect_not(throttles_with(0, GF_NODE_LAGGING, 1u << 1));
    cr_expect_not(throttles_with(0, GF_NODE_LAGGING, 0));
    cr_expect(throttles_with(GF_NODE_LAGGING, GF_NODE_LAGGING, 0));
}

Test(policy, a_follower_with_a_bad_disk_does_not_decide_the_throttle)
{
    cr_expect(throttles(GF_NODE_BAD_DISK, GF_NODE_LAGGING));
    cr_expect_not(throttles(GF_NODE_BAD_DISK | GF_NODE_LAGGING, GF_NODE_LOADING));
    cr_expect_not(throttles(GF_NODE_BAD_DISK | GF_NODE_LAGGING, 0));
}

/* A letter for each node: ready, behind, leaving, stopping or down. */
static bool is_needed(const char *nodes, uint32_t self)
{
    struct gf_view view = {.self = self};

    for (const char *node = nodes; *node; node++, view.seats_count++) {
        struct gf_seat_view *seat = &view.seats[view.seats_count];

        view.voters |= 1u << view.seats_count;
        seat->connected = *node != 'd';
        seat->status.flags = GF_NODE_VOTES | (*node == 'b' ? 0 : GF_NODE_CURRENT) |
                             (*node == 'l' ? GF_NODE_LEAVING : 0) |
                             (*node == 's' ? GF_NODE_STOPPING : 0);
    }
    return gf_policy_needs_self(&view);
}

Test(policy, a_node_stays_while_the_majority_needs_it)
{
    cr_expect_not(is_needed("rrl", 2));
    cr_expect(is_needed("drl", 2));
    cr_expect(is_needed("brl", 2));
    cr_expect(is_needed("srl", 2));
    cr_expect_not(is_needed("drrrl", 4));
    cr_expect(is_needed("ddrrl", 4));
}

Test(policy, of_two_nodes_that_leave_together_one_stays)
{
    cr_expect_not(is_needed("rll", 2));
    cr_expect(is_needed("rll", 1));
}

Test(policy, no_node_stays_for_a_cluster_that_ends_or_has_no_majority)
{
    cr_expect_not(is_needed("lll", 0));
    cr_expect_not(is_needed("dll", 1));
    cr_expect_not(is_needed("dddrl", 4));
}

/* Seat 0 is a witness, and no node is known to lead. */
static struct gf_view view_with_witness(uint32_t self, uint32_t first_flags, uint32_t second_flags)
{
    const uint32_t flags[] = {GF_NODE_WITNESS, first_flags, second_flags};
    struct gf_view view = {.seats_count = 3, .self = self, .voters = 0x7};

    for (uint32_t seat = 0; seat < view.seats_count; seat++) {
        view.seats[seat].connected = true;
        view.seats[seat].status.flags = GF_NODE_VOTES | flags[seat];
        view.seats[seat].status.first_leader = GF_NO_SEAT;
    }
    return view;
}

static struct gf_course course_of(struct gf_view view)
{
    return gf_policy_course(&view, &(struct gf_standing){0}, GF_NO_SEAT);
}

Test(policy, a_witness_stands_last_and_only_for_a_node_that_could_serve)
{
    cr_expect_eq(course_of(view_with_witness(2, GF_NODE_LAGGING, 0)).rank, 0);
    cr_expect_eq(course_of(view_with_witness(1, GF_NODE_LAGGING, 0)).rank, 1);
    cr_expect_eq(course_of(view_with_witness(0, GF_NODE_LAGGING, 0)).rank, 2);
    cr_expect_not(course_of(view_with_witness(0, GF_NODE_LOADING, 0)).abstains);
    cr_expect(course_of(view_with_witness(0, GF_NODE_LOADING, GF_NODE_BROKEN)).abstains);
}

Test(policy, a_witness_hands_over_and_is_never_handed_to)
{
    struct gf_view witness = view_with_witness(0, GF_NODE_LOADING, GF_NODE_STOPPING);
    struct gf_view leaver = view_with_witness(2, GF_NODE_BROKEN, GF_NODE_STOPPING);

    cr_expect_eq(gf_policy_heir(&witness, UINT32_MAX), 1);
    cr_expect_eq(gf_policy_heir(&leaver, UINT32_MAX), GF_NO_SEAT);
}

Test(policy, a_leader_with_a_bad_disk_reaches_its_heir_through_a_witness)
{
    struct gf_view leader = view_with_witness(1, GF_NODE_BAD_DISK, 0);
    struct gf_view witness = view_with_witness(0, GF_NODE_BAD_DISK, 0);

    leader.seats[2].connected = false;
    cr_expect_eq(gf_policy_go_between(&leader, UINT32_MAX), GF_NO_SEAT);
    leader.seats[0].links = 1u << 1 | 1u << 2;
    cr_expect_eq(gf_policy_go_between(&leader, UINT32_MAX), 0);
    cr_expect_eq(gf_policy_heir(&witness, 1u << 1), GF_NO_SEAT);
    witness.seats[2].connected = false;
    cr_expect_eq(gf_policy_heir(&witness, 1u << 1), 1);
}

Test(policy, a_witness_decides_neither_the_throttle_nor_the_reserve)
{
    cr_expect(throttles(GF_NODE_WITNESS, GF_NODE_LAGGING));
    cr_expect_not(throttles(GF_NODE_WITNESS | GF_NODE_LAGGING, GF_NODE_LOADING));
    cr_expect_not(has_roomy_followers(GF_NODE_WITNESS, 0));
}

Test(policy, a_module_that_only_the_leader_and_a_witness_have_is_held_back)
{
    struct gf_view view = view_with_witness(1, 0, 0);

    for (uint32_t seat = 0; seat < view.seats_count; seat++)
        view.seats[seat].id = 1;
    view.seats[2].lacked_modules = 1;
    gf_policy_hold_modules(&view);
    cr_expect_eq(view.held_modules, 1);
}

Test(policy, a_node_that_cannot_search_takes_over_only_if_it_must)
{
    struct gf_view view = {.seats_count = 3, .voters = 0x7};

    for (uint32_t seat = 0; seat < view.seats_count; seat++) {
        view.seats[seat].connected = true;
        view.seats[seat].status.flags = GF_NODE_VOTES | GF_NODE_CURRENT;
    }
    view.seats[2].status.flags |= GF_NODE_INDEXING;
    cr_expect_eq(gf_policy_heir(&view, UINT32_MAX), 1);
    cr_expect_eq(gf_policy_heir(&view, 1u << 2), GF_NO_SEAT);
    cr_expect(gf_policy_needs_self(&view));
    view.seats[0].status.flags |= GF_NODE_BAD_DISK;
    cr_expect_eq(gf_policy_heir(&view, 1u << 2), 2);
}
