/* When the leader of a spread group changes its members, rewrites its log, and is succeeded. */
#include <criterion/criterion.h>

#include "raft/carry.h"
#include "raft/feed.h"
#include "raft/journal/replica_fixture.h"
#include "raft/lane_state.h"
#include "raft/spread.h"
#include "raft/wal.h"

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

static void ticks_pass(uint32_t count)
{
    for (; count > 0; count--) {
        ack_all();
        replica_tick(&f, 1);
    }
}

static void credit_give(uint32_t seat)
{
    struct gf_rpc credit = {.type = GF_RPC_CREDIT, .index = f.peers[seat].lane->sent};

    cr_assert_null(replica_tell(&f, seat, credit, GF_BYTES("")));
}

/* Seat 2 has got only the first of 8 entries, and seat 1 already asks for the next rewrite. */
static void rewrite_outrun_follower(void)
{
    static const char window[20000];
    struct gf_rpc ack = {
        .type = GF_RPC_ACK, .term = f.history->term, .index = f.history->last_index};

    cr_assert_null(replica_tell(&f, 2, ack, GF_BYTES("")));
    for (int i = 0; i < 8; i++) {
        uint8_t flags = i == 0 ? GF_KIND_BEGINS : i == 7 ? GF_KIND_ENDS : 0;

        gf_replica_append(f.replica, GF_ENTRY_COMMAND | flags,
                          (struct gf_bytes){.data = window, .size = sizeof(window)});
        credit_give(1);
        ack_all();
    }
    tell((struct gf_rpc){.type = GF_RPC_REWRITE, .term = ack.term, .index = ack.index});
}

/* It would never be close enough to take over, and a drain would not end. */
Test(wish, next_rewrite_waits_until_a_slow_follower_has_caught_up)
{
    rewrite_outrun_follower();
    while (gf_feed_is_behind(f.peers[2].lane)) {
        ticks_pass(GF_ELECTION_TICKS / 2);
        credit_give(2);
        cr_assert_not(gf_group_is_asked(f.set, 0, false));
        cr_assert(gf_group_is_asked(f.set, 0, true));
    }
    ticks_pass(2 * GF_ELECTION_TICKS);
    cr_expect(gf_group_is_asked(f.set, 0, false));
}

/* The disks of the other members would fill. */
Test(wish, next_rewrite_does_not_wait_for_a_follower_that_stands_still)
{
    rewrite_outrun_follower();
    ticks_pass(3 * GF_ELECTION_TICKS);
    cr_expect(gf_feed_is_behind(f.peers[2].lane));
    cr_expect(gf_group_is_asked(f.set, 0, false));
}

/* Its term is on the disk already. A large copy would otherwise cost it the lead. */
Test(wish, leader_sends_heartbeats_while_its_log_is_copied_forward)
{
    (void)replica_play(&f);
    while (!f.set->carry) {
        ticks_pass(1);
        gf_carry_look(f.set, UINT64_MAX);
    }
    replica_turn(&f);
    cr_assert_gt(f.history->copy_batch, gf_wal_durable(f.set->wal));
    (void)replica_heard(&f, 1, GF_RPC_HEARTBEAT);
    replica_tick(&f, GF_HEARTBEAT_TICKS);
    cr_expect_eq(replica_heard(&f, 1, GF_RPC_HEARTBEAT).type, GF_RPC_HEARTBEAT);
}

static void third_node_canvass(uint64_t term, uint64_t index)
{
    struct gf_rpc canvass = {.type = GF_RPC_CANVASS,
                             .kind = GF_VOTE_PRE,
                             .term = term,
                             .index = index,
                             .index_term = gf_history_term_of(f.history, index)};

    (void)replica_heard(&f, 2, GF_RPC_CANVASS);
    cr_assert_null(replica_tell(&f, 2, canvass, GF_BYTES("")));
    replica_sync(&f);
}

/* Its own campaign would be for the term after the successor's, and depose that one. */
Test(wish, late_pre_vote_does_not_make_a_former_leader_stand)
{
    wish(PEER_ID(1), 0, 0);
    tell((struct gf_rpc){.type = GF_RPC_REJECT, .term = f.history->term + 1});
    third_node_canvass(f.history->term, 1);
    cr_expect_eq(replica_heard(&f, 2, GF_RPC_CANVASS).type, GF_RPC_NONE);
    third_node_canvass(f.history->term + 1, 1);
    cr_expect_eq(replica_heard(&f, 2, GF_RPC_CANVASS).type, GF_RPC_CANVASS);
}

Test(wish, voter_of_the_wanted_leader_refuses_rivals_for_a_while)
{
    wish(PEER_ID(1), 0, 0);
    tell((struct gf_rpc){.type = GF_RPC_CANVASS,
                         .term = f.history->term + 1,
                         .index = f.history->last_index,
                         .index_term = f.history->term});
    third_node_canvass(f.history->term + 1, f.history->last_index);
    cr_expect_not(replica_heard(&f, 2, GF_RPC_VOTE).kind & GF_VOTE_GRANTED);
    replica_tick(&f, GF_ELECTION_TICKS);
    third_node_canvass(f.history->term + 1, f.history->last_index);
    cr_expect(replica_heard(&f, 2, GF_RPC_VOTE).kind & GF_VOTE_GRANTED);
}
