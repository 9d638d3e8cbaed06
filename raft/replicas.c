/* All groups of a core in a cluster: their start, their ticks and their end. */
#include "raft/replicas.h"

#include <string.h>

#include "core/alloc.h"
#include "core/log.h"
#include "core/random.h"
#include "raft/carry.h"
#include "raft/consensus.h"
#include "raft/election.h"
#include "raft/feed.h"
#include "raft/journal.h"
#include "raft/lane_state.h"
#include "raft/membership.h"
#include "raft/play.h"
#include "raft/seating.h"
#include "raft/serve.h"
#include "raft/wal.h"
#include "raft/wish.h"

#define JITTER_TICKS 5u
#define SCAN_RETRY_TICKS 2u
#define SCAN_SAY_TICKS (60 * GF_ELECTION_TICKS)
#define LOADING_PASSES 3u

static void lanes_visit(struct gf_replicas *set, void (*visit)(struct gf_lane *lane))
{
    for (struct gf_link *link = gf_list_peek_front(&set->lanes); link;
         link = gf_list_next(&set->lanes, link))
        visit(gf_container(link, struct gf_lane, link));
}

static void groups_visit(struct gf_replicas *set, void (*visit)(struct gf_replica *replica))
{
    for (uint32_t i = 0; i < set->groups_count; i++)
        visit(&set->groups[i]);
}

static void awake_visit(struct gf_replicas *set, void (*visit)(struct gf_replica *replica))
{
    for (struct gf_replica *replica = NULL; (replica = gf_awake_next(set, replica));)
        visit(replica);
}

/* ---- time ------------------------------------------------------------------------------------ */

static void commit_note(struct gf_replica *replica)
{
    if (replica->history.noted_index == replica->history.commit_index)
        return;
    gf_history_note_commit(&replica->history);
    gf_replicas_flush(replica->set);
}

/* Under load it is never quite through. It plays what was committed when it began, and then what
 * has come meanwhile. If it is still behind after that, it counts as slow. */
static void loading_tick(struct gf_replica *replica)
{
    uint64_t own = replica->history.commit_index;
    uint64_t goal = replica->leader_commit > own ? replica->leader_commit : own;

    if (!replica->is_loading || replica->is_wiped || replica->leader_commit == 0)
        return;
    if (replica->played >= replica->loading_goal) {
        replica->loading_goal = goal;
        replica->loading_passes++;
    }
    replica->is_loading = replica->played < goal && replica->loading_passes <= LOADING_PASSES;
}

static void lag_tick(struct gf_replica *replica)
{
    uint64_t commit_index = gf_replica_known_commit(replica);
    uint64_t ticks = replica->lag_goal > 0 ? replica->set->tick - replica->lag_since : 0;

    if (replica->played < replica->lag_goal) {
        replica->lag_ticks = ticks > replica->lag_ticks ? ticks : replica->lag_ticks;
        return;
    }
    replica->lag_ticks = replica->played < commit_index ? ticks : 0;
    replica->lag_goal = commit_index;
    replica->lag_since = replica->set->tick;
}

/* Under load, a follower always lacks the last commits. It is current if it has earlier ones. */
static void current_tick(struct gf_replica *replica)
{
    if (replica->history.last_index < replica->log_goal)
        return;
    if (replica->log_goal > 0)
        replica->current_end = replica->log_since + GF_CURRENT_TICKS;
    replica->log_goal = replica->leader != GF_NO_SEAT ? replica->leader_commit : 0;
    replica->log_since = replica->set->tick;
}

/* While nothing is committed, the majority may be waiting for this node's log. */
static void flow_tick(struct gf_replicas *set)
{
    uint64_t commits = set->quiet.commits;
    bool is_behind;

    for (struct gf_replica *replica = NULL; (replica = gf_awake_next(set, replica));)
        commits += gf_replica_known_commit(replica);
    if (commits != set->commits)
        set->commit_tick = set->tick;
    set->commits = commits;
    is_behind = set->needs_scan && (!set->serves || set->options.is_spread) &&
                set->tick < set->commit_tick + GF_ELECTION_TICKS;
    gf_flow_tick(&set->flow, is_behind, gf_lane_window(set));
}

static void group_tick(struct gf_replica *replica)
{
    gf_history_check(&replica->history);
    gf_election_tick(replica);
    if (gf_replicas_have_wishes(&replica->set->options))
        gf_wish_follow(replica);
    gf_replica_update(replica);
    if (replica->leads) {
        gf_membership_tick(replica);
        gf_feed_tick(replica);
        gf_election_hand_over(replica);
    }
    loading_tick(replica);
    lag_tick(replica);
    current_tick(replica);
    gf_replica_tidy(replica);
    if (replica->set->tick % GF_HEARTBEAT_TICKS == 0)
        commit_note(replica);
    gf_quiet_tick(replica);
}

void gf_replicas_scan_failed(struct gf_replicas *set, int error)
{
    if (error != GF_EMFILE && error != GF_ENOMEM) {
        set->owner->unreadable(set->owner, error);
        return;
    }
    set->scan_tick = set->tick + SCAN_RETRY_TICKS;
    if (set->scan_said_tick != 0 && set->tick < set->scan_said_tick + SCAN_SAY_TICKS)
        return;
    set->scan_said_tick = set->scan_tick;
    gf_log_line(GF_LOG_WARNING,
                "core %u: the log cannot be read now (%s): it is not damaged, and the node keeps "
                "trying; raise that limit if this lasts",
                set->core->id, gf_error_text(error));
}

static void lane_scan_again(struct gf_lane *lane)
{
    gf_replicas_defer(lane->set, &lane->catch_up);
}

static void scans_tick(struct gf_replicas *set)
{
    if (set->tick != set->scan_tick)
        return;
    lanes_visit(set, lane_scan_again);
    gf_replicas_defer(set, set->options.playable);
}

static void ticker_start(struct gf_replicas *set)
{
    set->tick_ns = set->core->now_ns;
    gf_timer_start(set->core, &set->ticker,
                   (uint64_t)set->options.election_timeout_ms * 1000000u / GF_ELECTION_TICKS);
}

static void ticker_fired(struct gf_timer *timer)
{
    struct gf_replicas *set = gf_container(timer, struct gf_replicas, ticker);

    if (set->is_stale)
        return;
    set->tick++;
    if (set->core->now_ns - set->tick_ns > set->options.election_timeout_ms * UINT64_C(1000000))
        set->woken_tick = set->tick;
    set->jitter = (uint32_t)(gf_random_next(&set->seed) % JITTER_TICKS);
    flow_tick(set);
    gf_vitals_tick(set);
    scans_tick(set);
    lanes_visit(set, gf_lane_tick);
    awake_visit(set, group_tick);
    lanes_visit(set, gf_quiet_lane_tick);
    gf_serve_tick(set);
    ticker_start(set);
}

static void teller_fired(struct gf_timer *timer)
{
    awake_visit(gf_container(timer, struct gf_replicas, teller), gf_feed_tell_commit);
}

static void flush_done(struct gf_op *op, int result)
{
    (void)result; /* always GF_OK */
    gf_wal_write(gf_container(op, struct gf_replicas, flush)->wal);
}

void gf_replicas_durable(struct gf_replicas *set)
{
    if (!set->runs || set->is_stale)
        return;
    gf_vitals_durable(set);
    awake_visit(set, gf_replica_durable);
    lanes_visit(set, gf_lane_give_credit);
}

static uint64_t oldest_mark(const struct gf_replicas *set, uint64_t last_index_min)
{
    uint64_t mark = gf_wal_position(set->wal);

    for (uint32_t i = 0; i < set->groups_count; i++) {
        const struct gf_group_history *history = &set->groups[i].history;

        if (history->last_index >= last_index_min && history->base.mark < mark)
            mark = history->base.mark;
    }
    return mark;
}

/* No leader rewrites a group that this node does not hold. So its first entry is written again. */
static void empty_groups_move(struct gf_replicas *set)
{
    uint64_t size = gf_wal_before(set->wal, oldest_mark(set, 2));

    for (uint32_t i = 0; i < set->groups_count; i++) {
        struct gf_group_history *history = &set->groups[i].history;
        struct gf_base first = history->base;

        if (history->last_index == 1 && gf_wal_before(set->wal, first.mark) < size)
            gf_history_reset(history, &first);
    }
    gf_replicas_flush(set);
}

void gf_replicas_release_files(struct gf_replicas *set)
{
    if (set->options.is_spread)
        empty_groups_move(set);
    gf_wal_release(set->wal, oldest_mark(set, 0));
}

void gf_replicas_played(struct gf_replicas *set, size_t size)
{
    if (set->flow.ticks == 0)
        return;
    gf_flow_take(&set->flow, GF_RPC_HEADER_MAX + size, gf_lane_window(set));
    if (set->flow.is_paced && set->flow.allowance >= (int64_t)gf_lane_window(set) / 4)
        lanes_visit(set, gf_lane_give_credit);
}

/* ---- for the server -------------------------------------------------------------------------- */

static void quiet_tidy(struct gf_replica *replica)
{
    if (replica->quiet.is_quiet)
        gf_replica_tidy(replica);
}

void gf_replicas_steer(struct gf_replicas *replicas, const struct gf_course *course)
{
    const struct gf_course old = replicas->course;

    replicas->course = *course;
    if (course->forgotten != old.forgotten ||
        memcmp(course->members, old.members, sizeof(old.members)) != 0)
        groups_visit(replicas, gf_quiet_wake);
    /* Quiet groups keep a part of their share of the tail. */
    if (course->tail_size < old.tail_size)
        groups_visit(replicas, quiet_tidy);
    for (struct gf_replica *replica = NULL; (replica = gf_awake_next(replicas, replica));) {
        if (replica->leads)
            gf_election_hand_over(replica);
    }
}

void gf_replicas_confirm(struct gf_replicas *replicas)
{
    for (uint32_t i = 0; i < replicas->groups_count; i++)
        gf_replica_append(&replicas->groups[i], GF_ENTRY_BARRIER, GF_BYTES(""));
}

void gf_replicas_propose(struct gf_replicas *replicas, uint16_t group, struct gf_bytes entry)
{
    GF_ASSERT(!gf_replica_find(replicas, group)->serves);
    gf_replica_append(gf_replica_find(replicas, group), GF_ENTRY_COMMAND, entry);
}

/* Only for the group that keeps the oldest file. */
void gf_replicas_ask_rewrite(struct gf_replicas *replicas)
{
    struct gf_replica *oldest = &replicas->groups[0];

    for (uint32_t i = 1; i < replicas->groups_count; i++) {
        if (replicas->groups[i].history.base.mark < oldest->history.base.mark)
            oldest = &replicas->groups[i];
    }
    if (oldest->leader != GF_NO_SEAT && !oldest->is_loading && oldest->history.bases_passed == 0)
        gf_replica_send(oldest, oldest->leader,
                        (struct gf_rpc){.type = GF_RPC_REWRITE,
                                        .term = oldest->history.term,
                                        .index = oldest->history.base.index});
}

void gf_replicas_ask_all_rewrites(struct gf_replicas *replicas)
{
    for (uint32_t i = 0; i < replicas->groups_count; i++) {
        struct gf_replica *replica = &replicas->groups[i];

        if (!replica->leads && replica->leader != GF_NO_SEAT)
            gf_replica_send(replica, replica->leader,
                            (struct gf_rpc){.type = GF_RPC_REWRITE,
                                            .term = replica->history.term,
                                            .index = replica->history.next_base.index});
    }
}

bool gf_replicas_rewrite_asked(struct gf_replicas *replicas)
{
    bool asked = replicas->rewrite_asked;

    replicas->rewrite_asked = false;
    return asked;
}

uint64_t gf_replicas_rewrite_mark(const struct gf_replicas *replicas, uint16_t group)
{
    return gf_replica_find(replicas, group)->history.next_base.mark;
}

uint64_t gf_replicas_rewrite_size(const struct gf_replicas *replicas, uint16_t group)
{
    return gf_replica_find(replicas, group)->history.rewrite_size;
}

void gf_replicas_need_room(struct gf_replicas *replicas, bool needs_room)
{
    bool is_news = needs_room && !replicas->needs_room;

    replicas->needs_room = needs_room;
    if (is_news && replicas->runs)
        groups_visit(replicas, gf_replica_tidy);
}

/* ---- start and end --------------------------------------------------------------------------- */

struct gf_replicas *gf_replicas_create(struct gf_core *core, struct gf_wal *wal,
                                       const struct gf_journal_options *options,
                                       struct gf_replicas_owner *owner)
{
    struct gf_replicas *set = gf_alloc(GF_MEMORY_LOG, sizeof(*set));
    uint32_t count = options->groups_count;

    GF_ASSERT(count > 0);
    GF_ASSERT(count == 1 || !options->replicas->has_wish);
    *set = (struct gf_replicas){
        .core = core,
        .wal = wal,
        .owner = owner,
        .options = *options->replicas,
        .course = {.first_seat = GF_NO_SEAT,
                   .rest_seat = GF_NO_SEAT,
                   .rank = gf_seat_of(options->replicas->id)},
        .seat = gf_replicas_have_wishes(options->replicas) ? GF_GROUP_SEATS - 1
                                                           : gf_seat_of(options->replicas->id),
        .groups = gf_alloc_zero(GF_MEMORY_LOG, count * sizeof(*set->groups)),
        .groups_count = count,
        .by_id_count = options->groups[count - 1] + 1u,
        .tick = GF_ELECTION_TICKS, /* restored entries, at tick 0, are old */
        .seed = options->replicas->id,
        .ticker.fired = ticker_fired,
        .teller.fired = teller_fired,
        .flush.done = flush_done,
    };
    gf_list_init(&set->lanes);
    gf_list_init(&set->playable);
    gf_list_init(&set->served);
    set->by_id = gf_alloc_zero(GF_MEMORY_LOG, set->by_id_count * sizeof(struct gf_replica *));
    for (uint32_t i = 0; i < count; i++) {
        set->by_id[options->groups[i]] = &set->groups[i];
        set->groups[i].set = set;
        set->groups[i].history = (struct gf_group_history){.group = options->groups[i],
                                                           .is_restoring = true,
                                                           .wal = wal,
                                                           .kept_total = &set->kept_size};
    }
    gf_quiet_init(set);
    return set;
}

/* Entry 1 is the same on all nodes, so it is committed. */
struct gf_base gf_replicas_first_base(const struct gf_replicas *set)
{
    struct gf_base first = {.index = 1, .term = 1};

    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++) {
        if (set->options.founders[seat] != 0)
            gf_members_put(&first.members, set->options.founders[seat], true);
    }
    return first;
}

static void history_found(struct gf_group_history *history, const struct gf_replicas *set)
{
    struct gf_base first = gf_replicas_first_base(set);

    history->term = 1;
    gf_history_reset(history, &first);
}

static void history_seize(struct gf_group_history *history, uint64_t id)
{
    struct gf_members alone = {0};
    char payload[GF_MEMBERS_SIZE_MAX];
    struct gf_kept *entry;

    gf_members_put(&alone, id, true);
    gf_history_set_state(history, history->term + 1, id);
    entry = gf_kept_copy(GF_ENTRY_MEMBERS, history->term, gf_members_format(&alone, payload));
    gf_history_append(history, entry);
    gf_kept_release(entry);
}

static void group_prepare(struct gf_replica *replica)
{
    const struct gf_replicas_options *options = &replica->set->options;
    struct gf_group_history *history = &replica->history;

    history->is_restoring = false;
    if (history->last_index == 0)
        history_found(history, replica->set);
    if (options->alone)
        history_seize(history, options->id);
    /* The library lets a sole voter lead on in its old term. But learners may have entries of that
     * term which its own disk has lost. */
    if (history->members.voters_count == 1 && gf_members_votes(&history->members, options->id))
        gf_history_set_state(history, history->term + 1, options->id);
    gf_history_note_commit(history); /* the journal waits for a write */
}

void gf_replicas_prepare(struct gf_replicas *set)
{
    groups_visit(set, group_prepare);
}

static void group_start(struct gf_replica *replica)
{
    gf_election_set_leader(replica, GF_NO_SEAT);
    gf_election_suspect(replica);
    gf_play_wipe(replica);
    gf_consensus_open(replica);
    gf_replica_update(replica);
}

void gf_replicas_start(struct gf_replicas *set)
{
    set->runs = true;
    groups_visit(set, group_start);
    ticker_start(set);
}

/* No group leads on: it could begin to serve while its followers, which have not heard it for a
 * while, elect another. */
void gf_groups_spread(struct gf_replicas *set, const uint64_t founders[GF_SEATS_MAX])
{
    GF_ASSERT(!set->options.is_spread);
    GF_ASSERT(!set->serves);
    GF_ASSERT(gf_list_empty(&set->lanes));
    groups_visit(set, gf_quiet_wake);
    set->options.is_spread = true;
    set->options.changed = NULL;
    memcpy(set->options.founders, founders, sizeof(set->options.founders));
    set->course = (struct gf_course){.tail_size = set->course.tail_size};
    set->seat = GF_GROUP_SEATS - 1;
    for (struct gf_replica *it = set->groups; it < set->groups + set->groups_count; it++) {
        if (it->leads) {
            gf_consensus_learn_term(it, it->history.term + 1);
            gf_replica_update(it);
        }
        GF_ASSERT(!it->leads);
        gf_election_set_leader(it, GF_NO_SEAT);
        gf_seating_follow(it);
    }
}

void gf_replicas_leave(struct gf_replicas *set)
{
    if (!set->runs)
        return;
    GF_ASSERT(gf_list_empty(&set->lanes));
    set->runs = false;
    groups_visit(set, commit_note);
    gf_wal_write(set->wal);
    gf_play_stop(set);
    gf_carry_stop(set);
    gf_serve_cancel(set);
    gf_timer_stop(set->core, &set->ticker);
    gf_timer_stop(set->core, &set->teller);
    gf_core_defer_cancel(set->core, &set->flush);
}

void gf_replicas_destroy(struct gf_replicas *set)
{
    if (!set)
        return;
    GF_ASSERT(!set->runs);
    for (uint32_t i = 0; i < set->groups_count; i++) {
        gf_consensus_close(&set->groups[i]);
        gf_history_deinit(&set->groups[i].history);
    }
    gf_quiet_deinit(set);
    gf_free(GF_MEMORY_LOG, set->groups);
    gf_free(GF_MEMORY_LOG, set->by_id);
    gf_free(GF_MEMORY_LOG, set);
}
