/* A group falls quiet and wakes, tick by tick. The test plays the node in seat 1. */
#include <criterion/criterion.h>

#include "raft/journal/replica_fixture.h"

static struct replica_fixture f;

static void setup(void)
{
    replica_init(&f);
}

static void teardown(void)
{
    replica_deinit(&f);
}

TestSuite(quiet, .init = setup, .fini = teardown, .timeout = 60);

static void tell(struct gf_rpc message)
{
    cr_assert_null(
        replica_tell(&f, 1, message, message.type == GF_RPC_ENTRY ? GF_BYTES("a") : GF_BYTES("")));
    replica_sync(&f);
}

static void answer(enum gf_rpc_type type, uint64_t index)
{
    tell((struct gf_rpc){.type = type, .term = f.history->term, .index = index});
}

static struct gf_rpc from_leader(enum gf_rpc_type type)
{
    uint64_t last = f.history->last_index;

    return (struct gf_rpc){.type = type,
                           .kind = type == GF_RPC_ENTRY ? GF_ENTRY_COMMAND : 0,
                           .term = 2,
                           .entry_term = 2,
                           .index = last,
                           .index_term = gf_history_term_of(f.history, last),
                           .commit = last};
}

static void entry_commit(void)
{
    tell(from_leader(GF_RPC_ENTRY));
    tell(from_leader(GF_RPC_COMMIT));
}

static void lead(void)
{
    while (replica_heard(&f, 1, GF_RPC_CANVASS).type == GF_RPC_NONE)
        replica_tick(&f, 1);
    tell((struct gf_rpc){.type = GF_RPC_VOTE, .term = 2, .kind = GF_VOTE_PRE | GF_VOTE_GRANTED});
    tell((struct gf_rpc){.type = GF_RPC_VOTE, .term = 2, .kind = GF_VOTE_GRANTED});
    answer(GF_RPC_ACK, f.history->last_index);
    (void)replica_play(&f);
    gf_journal_serve(f.journal);
}

static void follow_idly(void)
{
    gf_quiet_allow(f.set, true);
    entry_commit();
    (void)replica_play(&f);
    replica_tick(&f, 2);
    tell(from_leader(GF_RPC_HEARTBEAT));
}

/* Seat 1 is alive. Returns the number of heartbeats that it has answered. */
static uint32_t heartbeats_answer(uint32_t ticks)
{
    uint32_t count = 0;

    for (; ticks > 0; ticks--) {
        replica_tick(&f, 1);
        tell((struct gf_rpc){.type = GF_RPC_CREDIT});
        if (replica_heard(&f, 1, GF_RPC_HEARTBEAT).type != GF_RPC_NONE) {
            answer(GF_RPC_ACK, f.history->last_index);
            count++;
        }
    }
    return count;
}

/* Seat 2 is down. */
static void lead_idly(bool may_be_quiet)
{
    gf_quiet_allow(f.set, may_be_quiet);
    lead();
    gf_lane_close(f.peers[2].lane);
    f.peers[2].lane = NULL;
    (void)heartbeats_answer(2 * GF_ELECTION_TICKS);
}

static uint32_t ticks_until(enum gf_rpc_type type)
{
    uint32_t ticks = 0;

    for (; replica_heard(&f, 1, type).type == GF_RPC_NONE; ticks++)
        replica_tick(&f, 1);
    return ticks;
}

Test(quiet, leader_sends_no_heartbeats_until_it_has_an_entry_or_a_new_lane)
{
    lead_idly(true);
    cr_expect_eq(heartbeats_answer(100), 0);
    cr_expect(gf_replicas_standing(f.set).leads_all);
    gf_buf_add_text(gf_journal_begin(f.journal, 0), "a");
    gf_journal_flush(f.journal);
    cr_expect_gt(heartbeats_answer(2 * GF_ELECTION_TICKS), 0);
    cr_expect_eq(heartbeats_answer(100), 0);
    replica_connect(&f, PEER_ID(2));
    cr_expect_eq(heartbeats_answer(100), 100 / GF_HEARTBEAT_TICKS, "seat 2 has yet to catch up");
}

Test(quiet, older_release_gets_its_heartbeats)
{
    lead_idly(false);
    cr_expect_eq(heartbeats_answer(100), 100 / GF_HEARTBEAT_TICKS);
}

Test(quiet, leader_misses_its_majority_within_two_timeouts)
{
    lead_idly(true);
    cr_expect(!gf_replicas_standing(f.set).lacks_quorum);
    replica_tick(&f, 2 * GF_ELECTION_TICKS);
    cr_expect(gf_replicas_standing(f.set).lacks_quorum);
}

Test(quiet, leader_needs_a_majority_for_a_read)
{
    uint64_t position;

    lead_idly(true);
    position = gf_journal_ask(f.journal);
    gf_journal_flush(f.journal);
    (void)heartbeats_answer(100);
    cr_expect_lt(gf_journal_settled(f.journal), position);
}

Test(quiet, follower_stands_at_the_same_tick_as_an_awake_one)
{
    uint32_t ticks;

    follow_idly();
    ticks = ticks_until(GF_RPC_CANVASS);
    tell(from_leader(GF_RPC_HEARTBEAT));
    replica_tick(&f, 1);
    answer(GF_RPC_QUIET, 2);
    (void)heartbeats_answer(100);
    cr_assert_eq(gf_quiet_awake_count(f.set), 0);
    cr_expect_eq(ticks_until(GF_RPC_CANVASS), ticks);
}

/* Its lane lives on when a leader steps down. */
Test(quiet, woken_follower_needs_the_heartbeats_of_its_group)
{
    follow_idly();
    answer(GF_RPC_QUIET, 2);
    cr_assert_eq(gf_replicas_standing(f.set).first_leader, 1);
    answer(GF_RPC_WAKE, 0);
    (void)heartbeats_answer(GF_ELECTION_TICKS);
    cr_expect_eq(gf_replicas_standing(f.set).first_leader, GF_NO_SEAT);
}

Test(quiet, follower_with_work_refuses_to_be_quiet)
{
    follow_idly();
    entry_commit();
    answer(GF_RPC_QUIET, 3);
    cr_expect_eq(ticks_until(GF_RPC_WAKE), 0);
    cr_expect_eq(gf_quiet_awake_count(f.set), 1);
}

Test(quiet, follower_that_hears_nothing_wakes_its_leader)
{
    follow_idly();
    cr_expect_lt(ticks_until(GF_RPC_WAKE), GF_ELECTION_TICKS);
}
