/* A group in a cluster, message by message. No entries are kept in memory beyond what must be, so
 * playing and catching up read from the log. */
#include <criterion/criterion.h>
#include <string.h>

#include "raft/journal/replica_fixture.h"
#include "raft/journal/wal_memory.h"
#include "raft/lane_state.h"

#define NOTHING GF_BYTES("")

static struct replica_fixture f;

static void setup(void)
{
    replica_init(&f);
}

static void teardown(void)
{
    replica_deinit(&f);
}

TestSuite(replica, .init = setup, .fini = teardown, .timeout = 60);

static void tell(uint32_t seat, struct gf_rpc message)
{
    cr_assert_null(replica_tell(&f, seat, message, NOTHING));
}

/* From the leader of `term` in seat 1, whose log is this one's up to the entry before `index`. */
static struct gf_rpc at(enum gf_rpc_type type, uint64_t term, uint64_t index)
{
    return (struct gf_rpc){.type = type,
                           .term = term,
                           .entry_term = term,
                           .index = index - 1,
                           .index_term = gf_history_term_of(f.history, index - 1)};
}

static void entry(uint64_t term, uint64_t index, uint8_t flags, const char *text)
{
    struct gf_rpc message = at(GF_RPC_ENTRY, term, index);

    message.kind = GF_ENTRY_COMMAND | flags;
    cr_assert_null(replica_tell(&f, 1, message, gf_bytes_of(text)));
}

static void commit(uint64_t index)
{
    struct gf_rpc message = at(GF_RPC_COMMIT, f.history->term, index + 1);

    message.commit = index;
    tell(1, message);
    replica_sync(&f);
}

static void answer(uint32_t seat, enum gf_rpc_type type, uint64_t index)
{
    tell(seat, (struct gf_rpc){.type = type, .term = f.history->term, .index = index});
}

static void ack_all(uint32_t seat)
{
    replica_sync(&f);
    answer(seat, GF_RPC_ACK, f.history->last_index);
}

/* With the vote of seat 1. Seat 2 stays silent. */
static void lead(void)
{
    struct gf_rpc vote = {.type = GF_RPC_VOTE, .term = f.history->term + 1};

    while (replica_heard(&f, 1, GF_RPC_CANVASS).type == GF_RPC_NONE)
        replica_tick(&f, 1);
    vote.kind = GF_VOTE_PRE | GF_VOTE_GRANTED;
    tell(1, vote);
    replica_sync(&f);
    vote.kind = GF_VOTE_GRANTED;
    tell(1, vote);
    cr_assert(!gf_replicas_standing(f.set).leads_all, "before an entry of its own is committed");
    ack_all(1);
    cr_assert(gf_replicas_standing(f.set).leads_all);
    (void)replica_play(&f);
    gf_journal_serve(f.journal);
}

static void append(const char *text)
{
    gf_buf_add_text(gf_journal_begin(f.journal, 0), text);
    gf_journal_flush(f.journal);
    replica_turn(&f);
}

static uint64_t ask(void)
{
    uint64_t position = gf_journal_ask(f.journal);

    gf_journal_flush(f.journal);
    replica_turn(&f);
    return position;
}

/* ---- following ------------------------------------------------------------------------------- */

Test(replica, only_committed_entries_are_played_also_after_a_restart)
{
    entry(2, 2, 0, "a");
    entry(2, 3, 0, "b");
    commit(2);
    cr_expect_str_eq(replica_play(&f), "<empty> a ");
    replica_restart(&f);
    cr_expect_str_eq(replica_play(&f), "<empty> a ");
    commit(3);
    cr_expect_str_eq(replica_play(&f), "b ");
}

Test(replica, a_truncated_entry_on_the_disk_is_not_played)
{
    entry(2, 2, 0, "lost");
    replica_sync(&f);
    entry(3, 2, 0, "kept");
    commit(2);
    replica_restart(&f);
    cr_expect_str_eq(replica_play(&f), "<empty> kept ");
}

/* The write that ends has another entry at that index. */
Test(replica, an_entry_that_replaces_one_in_flight_is_not_durable_with_it)
{
    entry(2, 2, 0, "a");
    replica_sync(&f);
    entry(2, 3, 0, "lost");
    entry(3, 3, 0, "kept");
    cr_assert(wal_memory_sync());
    cr_expect_eq(f.history->persisted_index, 2);
    replica_sync(&f);
    cr_expect_eq(replica_heard(&f, 1, GF_RPC_ACK).index, 3);
}

Test(replica, a_start_begins_at_the_last_rewrite_that_is_complete)
{
    entry(2, 2, 0, "old");
    entry(2, 3, GF_KIND_BEGINS, "anew");
    entry(2, 4, GF_KIND_ENDS, "written");
    entry(2, 5, GF_KIND_BEGINS, "again");
    entry(2, 6, GF_KIND_ENDS, "uncommitted");
    commit(5);
    cr_expect_str_eq(replica_play(&f), "<empty> old anew written again ");
    replica_tick(&f, 1);
    replica_restart(&f);
    cr_expect_str_eq(replica_play(&f), "<cut> anew written again ");
}

Test(replica, a_log_that_was_reset_is_incomplete_until_its_rewrite_ends)
{
    const struct gf_rpc reset = {.type = GF_RPC_RESET, .term = 2, .index = 9, .index_term = 2};
    char members[GF_MEMBERS_SIZE_MAX];

    cr_expect_not(gf_replicas_standing(f.set).is_incomplete);
    cr_assert_null(replica_tell(&f, 1, reset, gf_members_format(&f.history->members, members)));
    entry(2, 10, GF_KIND_BEGINS, "anew");
    commit(10);
    replica_restart(&f);
    cr_expect(gf_replicas_standing(f.set).is_incomplete);
    entry(2, 11, GF_KIND_ENDS, "written");
    commit(11);
    cr_expect_not(gf_replicas_standing(f.set).is_incomplete);
}

Test(replica, a_disk_that_lacks_what_it_acknowledged_falls_silent)
{
    struct gf_rpc heartbeat = at(GF_RPC_HEARTBEAT, 2, 2);

    heartbeat.match = 5;
    tell(1, heartbeat);
    cr_expect(gf_replicas_standing(f.set).is_stale);
    tell(2, at(GF_RPC_CANVASS, 3, 2));
    replica_sync(&f);
    cr_expect_eq(replica_heard(&f, 2, GF_RPC_VOTE).type, GF_RPC_NONE);
}

Test(replica, a_peer_that_contradicts_committed_entries_is_cut_off)
{
    entry(2, 2, 0, "a");
    commit(2);
    cr_expect_not_null(replica_tell(
        &f, 2, (struct gf_rpc){.type = GF_RPC_HEARTBEAT, .term = 4, .index = 2, .index_term = 3},
        NOTHING));
}

/* The library counts them in 32 bits, and is told to forget them. */
Test(replica, many_entries_pass_through_the_library)
{
    for (uint64_t index = 2; index < 140000; index++) {
        entry(2, index, 0, "x");
        if (index % 1000 == 0)
            commit(index);
    }
    replica_sync(&f);
    lead();
    cr_expect_eq(f.history->commit_index, 140000);
}

Test(replica, a_scan_for_an_old_entry_begins_near_it)
{
    uint64_t position = 0;

    for (uint64_t index = 2; index < 20000; index++) {
        position = index == 10000 ? gf_wal_position(f.set->wal) : position;
        entry(2, index, 0, "x");
    }
    cr_expect_leq(gf_history_position_of(f.history, 10000), position);
    cr_expect_gt(gf_history_position_of(f.history, 10000), position / 2);
}

/* Only then does the leader slow down for it. */
Test(replica, a_follower_that_is_always_behind_does_not_load_for_ever)
{
    struct gf_play play;

    for (uint64_t index = 2; index < 100; index++) {
        entry(2, index, 0, "x");
        commit(index);
        if (index > 10)
            cr_assert(gf_replicas_next(f.set, &play));
        replica_tick(&f, 1);
    }
    cr_expect(!gf_replicas_standing(f.set).is_loading);
}

/* A new leader that took itself for slow would hand over again at once. */
Test(replica, lag_counts_from_the_commit_also_for_entries_on_the_disk)
{
    entry(2, 2, 0, "a");
    replica_sync(&f);
    replica_tick(&f, 5);
    commit(2);
    cr_expect_eq(gf_replicas_standing(f.set).lag_ms, 0);
    replica_tick(&f, GF_ELECTION_TICKS + 1);
    cr_expect_eq(gf_replicas_standing(f.set).lag_ms, f.set->options.election_timeout_ms);
    (void)replica_play(&f);
    cr_expect_eq(gf_replicas_standing(f.set).lag_ms, 0);
}

/* Otherwise it would stand for election first, and the others would wait until it has caught up. */
Test(replica, a_follower_lags_when_committed_entries_have_not_arrived)
{
    struct gf_rpc heartbeat = at(GF_RPC_HEARTBEAT, 2, 2);

    heartbeat.commit = 2;
    (void)replica_play(&f);
    for (uint32_t i = 0; i <= GF_ELECTION_TICKS; i++) {
        tell(1, heartbeat);
        replica_tick(&f, 1);
    }
    cr_expect_eq(gf_replicas_standing(f.set).lag_ms, f.set->options.election_timeout_ms);
    entry(2, 2, 0, "a");
    commit(2);
    (void)replica_play(&f);
    cr_expect_eq(gf_replicas_standing(f.set).lag_ms, 0);
}

/* One tick of a load: an entry arrives, and the leader has committed up to `commit_index`. */
static void load_tick(uint64_t commit_index)
{
    struct gf_rpc message = at(GF_RPC_ENTRY, 2, f.history->last_index + 1);

    message.kind = GF_ENTRY_COMMAND;
    message.commit = commit_index;
    cr_assert_null(replica_tell(&f, 1, message, GF_BYTES("x")));
    replica_sync(&f);
    replica_tick(&f, 1);
}

/* The other follower is a little faster. Readiness depends on this. */
Test(replica, a_follower_is_current_while_it_keeps_up)
{
    for (uint32_t i = 0; i < 10 * GF_ELECTION_TICKS; i++) {
        load_tick(f.history->last_index + 4);
        cr_assert(i < 4 || gf_replicas_standing(f.set).is_current, "at tick %u", i);
    }
    for (uint32_t i = 0; i < 7 * GF_ELECTION_TICKS; i++)
        load_tick(f.history->last_index + 1000);
    cr_expect_not(gf_replicas_standing(f.set).is_current);
}

static const char *kilobyte(void)
{
    static char text[1025];

    return memset(text, 'x', sizeof(text) - 1);
}

/* Its leader sends all that it has credit for, and the follower plays four entries in a tick. */
Test(replica, a_follower_gives_no_more_credit_than_lets_it_catch_up)
{
    const struct gf_lane *lane = f.peers[1].lane;
    struct gf_play play;

    for (uint32_t tick = 0; tick < 3 * GF_ELECTION_TICKS || f.set->flow.is_paced; tick++) {
        cr_assert_lt(tick, 30 * GF_ELECTION_TICKS);
        for (int i = 0; i < 8 && lane->received - lane->credited < gf_lane_window(f.set); i++)
            entry(2, f.history->last_index + 1, 0, kilobyte());
        commit(f.history->last_index);
        for (int i = 0; i < 4; i++) {
            while (!gf_replicas_next(f.set, &play) && f.replica->played < f.history->commit_index)
                replica_sync(&f);
        }
        replica_tick(&f, 1);
    }
    cr_expect_lt(f.history->last_index - f.replica->played, 30);
}

/* ---- elections ------------------------------------------------------------------------------- */

Test(replica, a_vote_leaves_when_it_is_durable_and_is_given_once)
{
    tell(1, at(GF_RPC_CANVASS, 2, 2));
    cr_expect_eq(replica_heard(&f, 1, GF_RPC_VOTE).type, GF_RPC_NONE);
    replica_sync(&f);
    cr_expect_eq(replica_heard(&f, 1, GF_RPC_VOTE).kind, GF_VOTE_GRANTED);
    replica_restart(&f);
    tell(2, at(GF_RPC_CANVASS, 2, 2));
    cr_expect_eq(replica_heard(&f, 2, GF_RPC_VOTE).kind, 0);
}

Test(replica, a_follower_with_a_leader_ignores_candidates)
{
    entry(2, 2, 0, "a");
    tell(2, at(GF_RPC_CANVASS, 3, 3));
    cr_expect_eq(f.history->term, 2);
}

/* Otherwise each would refuse the other for ever. */
Test(replica, the_better_log_stands_above_the_term_of_a_worse_one)
{
    struct gf_rpc poll = at(GF_RPC_CANVASS, 9, 2);

    entry(2, 2, 0, "a");
    replica_restart(&f);
    poll.kind = GF_VOTE_PRE;
    tell(2, poll);
    replica_sync(&f);
    cr_expect_eq(replica_heard(&f, 2, GF_RPC_CANVASS).term, 9);
}

Test(replica, votes_that_take_longer_than_an_election_win_in_the_end)
{
    for (int i = 0; i < 10 && !f.replica->leads; i++) {
        struct gf_rpc vote = {.type = GF_RPC_VOTE, .term = f.history->term + 1};

        while (replica_heard(&f, 1, GF_RPC_CANVASS).kind != GF_VOTE_PRE)
            replica_tick(&f, 1);
        vote.kind = GF_VOTE_PRE | GF_VOTE_GRANTED;
        tell(1, vote);
        replica_sync(&f);
        replica_tick(&f, 3 * GF_ELECTION_TICKS);
        vote.kind = GF_VOTE_GRANTED;
        tell(1, vote);
    }
    cr_expect(f.replica->leads);
}

Test(replica, a_leader_that_nobody_answers_steps_down_when_its_owner_gives_up)
{
    lead();
    replica_tick(&f, 2 * GF_ELECTION_TICKS);
    cr_expect(gf_replicas_standing(f.set).lacks_quorum);
    cr_expect(!gf_replicas_standing(f.set).leads_all);
    gf_journal_freeze(f.journal);
    replica_tick(&f, 2);
    cr_expect(!gf_replicas_standing(f.set).leads_any);
}

Test(replica, a_leader_goes_on_when_its_majority_is_back)
{
    lead();
    append("in flight");
    append("open");
    replica_tick(&f, 10 * GF_ELECTION_TICKS);
    ack_all(1);
    cr_expect(!gf_replicas_standing(f.set).lacks_quorum);
    ack_all(1);
    cr_expect_eq(gf_journal_settled(f.journal), 2);
}

Test(replica, a_node_that_abstains_stands_as_soon_as_it_may)
{
    f.course.abstains = true;
    gf_replicas_steer(f.set, &f.course);
    replica_tick(&f, 10 * GF_ELECTION_TICKS);
    cr_expect_eq(replica_heard(&f, 1, GF_RPC_CANVASS).type, GF_RPC_NONE);
    f.course.abstains = false;
    gf_replicas_steer(f.set, &f.course);
    replica_tick(&f, 1);
    cr_expect_eq(replica_heard(&f, 1, GF_RPC_CANVASS).type, GF_RPC_CANVASS);
}

/* ---- serving --------------------------------------------------------------------------------- */

Test(replica, a_commit_may_pass_the_own_disk)
{
    lead();
    append("a");
    answer(1, GF_RPC_ACK, 3);
    cr_expect_eq(gf_journal_settled(f.journal), 0);
    answer(2, GF_RPC_ACK, 3);
    cr_expect_eq(gf_journal_settled(f.journal), 1);
    cr_expect_eq(gf_replicas_copies(f.set, 1), 1u << 1 | 1u << 2);
    cr_expect_not(gf_replicas_has_stored(f.set, 1));
    replica_sync(&f);
    cr_expect(gf_replicas_has_stored(f.set, 1));
}

Test(replica, a_read_does_not_join_the_question_under_way)
{
    uint64_t first;
    uint64_t second;

    lead();
    first = ask();
    second = ask();
    answer(1, GF_RPC_CONFIRM, first);
    answer(2, GF_RPC_CONFIRM, first);
    cr_expect_eq(gf_journal_settled(f.journal), first);
    answer(2, GF_RPC_CONFIRM, second);
    cr_expect_eq(gf_journal_settled(f.journal), first + 1);
}

Test(replica, what_another_leader_commits_settles_nothing)
{
    lead();
    append("mine");
    entry(3, 3, 0, "theirs");
    commit(3);
    cr_expect_eq(gf_journal_settled(f.journal), 0);
}

/* It has committed "a", and another leader replaces its next entry. Returns what it plays then. */
static const char *depose(const char *in_flight, const char *open)
{
    lead();
    append("a");
    ack_all(1);
    append(in_flight);
    append(open);
    entry(3, 4, 0, "theirs");
    gf_journal_freeze(f.journal);
    gf_journal_abandon(f.journal);
    commit(4);
    gf_journal_resign(f.journal);
    return replica_play(&f);
}

Test(replica, a_deposed_leader_without_changes_plays_on)
{
    cr_expect_str_eq(depose("note", "note"), "theirs ");
}

Test(replica, a_deposed_leader_with_a_change_in_flight_plays_all_again)
{
    cr_expect_str_eq(depose("change", "note"), "<empty> a theirs ");
}

Test(replica, a_deposed_leader_with_a_change_that_it_never_appended_plays_all_again)
{
    cr_expect_str_eq(depose("note", "change"), "<empty> a theirs ");
}

Test(replica, a_follower_gets_what_it_missed_or_else_all_from_the_base)
{
    lead();
    append("a");
    ack_all(1);
    append("b");
    ack_all(1);
    answer(2, GF_RPC_REJECT, 3);
    cr_expect_eq(replica_heard(&f, 2, GF_RPC_RESET).type, GF_RPC_NONE);
    cr_expect_str_eq(f.text, "b ");

    (void)gf_journal_begin_anew(f.journal, 0);
    gf_journal_end_anew(f.journal, 0);
    append("all");
    ack_all(1);
    replica_connect(&f, PEER_ID(2));
    answer(2, GF_RPC_REJECT, 3);
    cr_expect_eq(replica_heard(&f, 2, GF_RPC_RESET).index, 4);
    cr_expect_str_eq(f.text, "all ");
}

Test(replica, a_follower_without_room_gets_no_more)
{
    lead();
    for (int i = 0; i < 1000; i++) {
        append("x");
        ack_all(1);
    }
    answer(2, GF_RPC_REJECT, 1);
    cr_expect_lt(replica_heard(&f, 2, GF_RPC_ENTRY).index, 500);
    tell(2, (struct gf_rpc){.type = GF_RPC_CREDIT, .index = f.peers[2].lane->sent});
    cr_expect_gt(replica_heard(&f, 2, GF_RPC_ENTRY).index, 500);

    /* Old files wait for it, but not for ever. */
    (void)gf_journal_begin_anew(f.journal, 0);
    gf_journal_end_anew(f.journal, 0);
    append("all");
    ack_all(1);
    cr_expect_eq(f.history->base.index, 1);
    for (uint32_t i = 0; i < 11 * GF_ELECTION_TICKS; i++) {
        replica_tick(&f, 1);
        ack_all(1);
    }
    cr_expect_gt(f.history->base.index, 1000);
}

/* Returns the bytes in flight to seat 2, which gives no credit, after 600 KB were written. */
static uint64_t flood(void)
{
    for (int i = 0; i < 600; i++) {
        append(kilobyte());
        ack_all(1);
        tell(1, (struct gf_rpc){.type = GF_RPC_CREDIT, .index = f.peers[1].lane->sent});
    }
    return f.peers[2].lane->sent;
}

/* The vitals that a core with such a tail sends. */
static struct gf_rpc vitals_with_tail(size_t size)
{
    f.course.tail_size = size;
    gf_replicas_steer(f.set, &f.course);
    gf_vitals_tell(f.set, &(struct gf_vitals){0});
    return replica_heard(&f, 1, GF_RPC_VITALS);
}

Test(replica, a_follower_gets_no_more_than_its_own_memory_allows)
{
    struct gf_rpc small = vitals_with_tail(512 << 10);

    (void)vitals_with_tail(64 << 20);
    lead();
    ack_all(2);
    cr_expect_lt(flood(), 130 << 10, "it has not told its size yet");
    tell(2, small);
    cr_expect_lt(flood(), 260 << 10);
    tell(2, (struct gf_rpc){.type = GF_RPC_VITALS});
    cr_expect_gt(flood(), 1 << 20, "it names no window");
}

/* One tick in which a client writes up to eight entries. Seat 1 takes them all, and seat 2 takes
 * `size` bytes. Returns how many were written. */
static uint32_t storm_tick(uint64_t size)
{
    const struct gf_lane *slow = f.peers[2].lane;
    uint64_t credit = slow->credit + size < slow->sent ? slow->credit + size : slow->sent;
    uint32_t count = 0;

    tell(2, (struct gf_rpc){.type = GF_RPC_CREDIT, .index = credit});
    for (; count < 8 && !gf_journal_outruns_follower(f.journal); count++) {
        append(kilobyte());
        ack_all(1);
        tell(1, (struct gf_rpc){.type = GF_RPC_CREDIT, .index = f.peers[1].lane->sent});
    }
    replica_tick(&f, 1);
    ack_all(1);
    return count;
}

Test(replica, writes_wait_until_a_slower_follower_has_caught_up)
{
    uint32_t count = 0;

    lead();
    ack_all(2);
    while (!gf_journal_paces_writes(f.journal))
        cr_assert_lt(count += storm_tick(4096), 200);
    for (uint32_t tick = 0; gf_journal_paces_writes(f.journal); tick++) {
        cr_assert_lt(tick, 10 * GF_ELECTION_TICKS);
        count += storm_tick(4096) ? 0 : 1000;
    }
    cr_expect_lt(count, 1000, "writes do not stop");
    cr_expect_eq(f.replica->followers[2].next, f.history->last_index + 1);
}

Test(replica, writes_do_not_wait_for_a_follower_that_crawls)
{
    lead();
    ack_all(2);
    for (uint32_t tick = 0; tick < 4 * GF_ELECTION_TICKS; tick++)
        cr_assert_eq(storm_tick(512), 8);
}

/* It may only have paused, and would have to forget all that it has. */
Test(replica, old_files_wait_a_while_for_a_follower_that_has_gone)
{
    lead();
    ack_all(2);
    replica_connect(&f, PEER_ID(2));
    (void)gf_journal_begin_anew(f.journal, 0);
    gf_journal_end_anew(f.journal, 0);
    append("all");
    ack_all(1);
    cr_expect_eq(f.history->base.index, 1);
    replica_tick(&f, 10 * GF_ELECTION_TICKS);
    cr_expect_eq(f.history->base.index, f.history->last_index - 1);
}

Test(replica, old_files_do_not_wait_for_a_follower_when_their_room_is_needed)
{
    lead();
    ack_all(2);
    while (!f.peers[2].lane->is_starved) {
        append("x");
        ack_all(1);
        tell(1, (struct gf_rpc){.type = GF_RPC_CREDIT, .index = f.peers[1].lane->sent});
    }
    (void)gf_journal_begin_anew(f.journal, 0);
    gf_journal_end_anew(f.journal, 0);
    append("all");
    ack_all(1);
    cr_expect_eq(f.history->base.index, 1);
    gf_replicas_need_room(f.set, true);
    cr_expect_eq(f.history->base.index, f.history->last_index - 1);
}

Test(replica, a_new_id_votes_after_it_has_caught_up_and_the_old_one_is_gone)
{
    const struct gf_members *members = &f.history->members;
    uint64_t id = gf_seat_make_id(2, 200);

    lead();
    replica_connect(&f, id);
    f.course.members[2] = id;
    gf_replicas_steer(f.set, &f.course);
    for (int i = 0; i < 5; i++) {
        replica_tick(&f, 1);
        ack_all(1);
    }
    cr_expect(gf_members_has(members, id) && gf_members_votes(members, PEER_ID(2)));
    ack_all(2);
    replica_tick(&f, 2);
    cr_expect(!gf_members_votes(members, id) && !gf_members_has(members, PEER_ID(2)));
    ack_all(1);
    replica_tick(&f, 1);
    cr_expect(!gf_members_votes(members, id), "it lacks the last change");
    ack_all(2);
    replica_tick(&f, 1);
    cr_expect(gf_members_votes(members, id));
    cr_expect_eq(members->voters_count, 3);
}

/* Seat 2 is a little further away, so it is always one entry behind the commit. */
Test(replica, a_follower_just_behind_the_majority_counts_under_steady_load)
{
    char text[4000] = {0};

    memset(text, 'x', sizeof(text) - 1);
    f.course.tail_size = 16 * sizeof(text);
    gf_replicas_steer(f.set, &f.course);
    lead();
    ack_all(2);
    append(text);
    ack_all(1);
    append(text);
    ack_all(1);
    answer(2, GF_RPC_ACK, f.history->last_index - 1);
    cr_expect_eq(gf_replicas_copies(f.set, 1), 1u << 1 | 1u << 2, "WAIT");
    cr_expect_eq(gf_replicas_standing(f.set).heirs, 1u << 1 | 1u << 2, "hand-over and promotion");
    ack_all(2);
    replica_tick(&f, 1);
    cr_expect_eq(f.set->kept_size, 0);
}

/* ---- busy peers and large entries ------------------------------------------------------------ */

Test(replica, an_excuse_keeps_the_leader_but_settles_nothing)
{
    uint64_t position;

    lead();
    position = ask();
    for (uint32_t i = 0; i < 3 * GF_ELECTION_TICKS; i++) {
        gf_lane_excuse(f.peers[1].lane);
        replica_tick(&f, 1);
    }
    cr_expect(!f.replica->lacks_quorum);
    cr_expect_lt(gf_journal_settled(f.journal), position);
    replica_tick(&f, 2 * GF_ELECTION_TICKS);
    cr_expect(f.replica->lacks_quorum);
}

Test(replica, a_follower_keeps_answering_a_leader_that_is_excused)
{
    entry(2, 2, 0, "a");
    replica_sync(&f);
    for (uint32_t i = 1; i <= 3 * GF_ELECTION_TICKS; i++) {
        gf_lane_excuse(f.peers[1].lane);
        replica_tick(&f, 1);
        if (i % GF_ELECTION_TICKS == 0)
            cr_expect_eq(replica_heard(&f, 1, GF_RPC_ACK).type, GF_RPC_ACK);
    }
    cr_expect_eq(replica_heard(&f, 2, GF_RPC_CANVASS).type, GF_RPC_NONE);
}

Test(replica, a_large_entry_leaves_in_pieces_before_later_messages)
{
    const size_t size = (3u << 20) + 1;
    struct gf_buf *open;

    lead();
    ack_all(2); /* its lane is closed in the middle of the entry */
    (void)replica_heard(&f, 1, GF_RPC_NONE);
    open = gf_journal_begin(f.journal, 0);
    while (open->size < size)
        gf_buf_add_text(open, "x");
    append("");
    replica_tick(&f, GF_HEARTBEAT_TICKS);
    cr_expect_lt(gf_chain_size(&f.peers[1].owner.out), size / 2);
    while (f.peers[1].lane->large)
        gf_lane_refill(f.peers[1].lane);
    cr_expect_eq(replica_heard(&f, 1, GF_RPC_HEARTBEAT).index, f.history->last_index);
}
