/* When the leader of a spread group changes its members. */
#include <criterion/criterion.h>

#include "raft/journal/replica_fixture.h"
#include "raft/spread.h"

#define NEWCOMER PEER_ID(3)

static struct replica_fixture f;

static void tell(struct gf_rpc message)
{
    cr_assert_null(replica_tell(&f, 1, message, GF_BYTES("")));
    replica_sync(&f);
}

static void ack_all(void)
{
    tell((struct gf_rpc){
        .type = GF_RPC_ACK, .term = f.history->term, .index = f.history->last_index});
}

/* It leads with the vote of seat 1, and does not serve. Seat 2 stays silent. */
static void setup(void)
{
    uint64_t term;

    replica_init_spread(&f);
    term = f.history->term + 1;
    while (replica_heard(&f, 1, GF_RPC_CANVASS).type == GF_RPC_NONE)
        replica_tick(&f, 1);
    tell((struct gf_rpc){.type = GF_RPC_VOTE, .term = term, .kind = GF_VOTE_PRE | GF_VOTE_GRANTED});
    tell((struct gf_rpc){.type = GF_RPC_VOTE, .term = term, .kind = GF_VOTE_GRANTED});
    ack_all();
    cr_assert(gf_replica_is_established(f.replica));
}

static void teardown(void)
{
    replica_deinit(&f);
}

TestSuite(wish, .init = setup, .fini = teardown, .timeout = 60);

/* The newcomer is to replace seat 2. */
static void wish(uint64_t leader, uint64_t heir, uint64_t change)
{
    gf_group_wish(f.set, 0,
                  &(struct gf_group_wish){.leader = leader,
                                          .heir = heir,
                                          .members = {PEER_ID(0), PEER_ID(1), NEWCOMER},
                                          .members_count = 3,
                                          .change = change});
    replica_sync(&f);
}

/* An entry behind the invitation would make the successor lose its election. */
Test(wish, leader_that_hands_over_leaves_the_change_to_its_successor)
{
    uint64_t last_index = f.history->last_index;

    wish(PEER_ID(0), PEER_ID(1), 7);
    wish(PEER_ID(1), 0, 7);
    ack_all();
    cr_expect_eq(f.history->last_index, last_index);
    cr_expect_eq(replica_heard(&f, 1, GF_RPC_TAKE_OVER).index, last_index);
    wish(PEER_ID(0), 0, 7);
    cr_expect(gf_members_has(&f.history->members, NEWCOMER));
}

/* Its wish may be older than the members. */
Test(wish, leader_without_a_change_only_tells_that_the_members_differ)
{
    wish(PEER_ID(0), 0, 0);
    cr_expect_not(gf_members_has(&f.history->members, NEWCOMER));
    cr_expect(gf_group_standing(f.set, 0).is_contradicted);
}
