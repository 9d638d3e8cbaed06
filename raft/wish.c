/* Changes of members, and the end of a replica. See wish.h. */
#include "raft/wish.h"

#include "raft/consensus.h"
#include "raft/election.h"
#include "raft/feed.h"
#include "raft/play.h"
#include "raft/recovery.h"
#include "raft/seating.h"
#include "raft/segments.h"
#include "raft/wal.h"

#define MEMBERS_MAX (GF_GROUP_SEATS - 1) /* a node that is no member can seat them all */
#define COPIES_MIN 3u

#define SCATTER_MAX 4u /* times its own entries, and a part of a segment: see is_scattered */
#define ASKED_TICKS (10 * GF_ELECTION_TICKS) /* that a new member waits for a rewrite to begin */
#define REWRITING_TICKS (600 * GF_ELECTION_TICKS) /* ... and to end */

static uint32_t place_of(const struct gf_group_wish *wish, uint64_t id)
{
    uint32_t place = 0;

    while (place < wish->members_count && wish->members[place] != id)
        place++;
    return place;
}

static bool is_wanted(const struct gf_replica *replica, uint64_t id)
{
    return place_of(&replica->wish, id) < replica->wish.members_count;
}

uint32_t gf_wish_rank(const struct gf_replica *replica)
{
    return place_of(&replica->wish, replica->set->options.id);
}

bool gf_wish_is_met(const struct gf_replica *replica)
{
    const struct gf_members *members = &replica->history.members;

    for (uint32_t i = 0; i < replica->wish.members_count; i++) {
        if (!gf_members_votes(members, replica->wish.members[i]))
            return false;
    }
    return members->count == replica->wish.members_count;
}

/* ---- on a leader ----------------------------------------------------------------------------- */

static bool is_alive(const struct gf_replica *replica, uint64_t id)
{
    uint32_t seat = gf_seating_find(replica, id);

    return id == replica->set->options.id ||
           (seat != GF_NO_SEAT && replica->followers[seat].lane &&
            replica->set->tick < replica->followers[seat].heard_tick + GF_ELECTION_TICKS);
}

/* It must know that it is a member, or it would refuse to vote. */
static bool has_caught_up(const struct gf_replica *replica, uint64_t id)
{
    uint32_t seat = gf_seating_find(replica, id);

    return seat != GF_NO_SEAT && gf_feed_is_close(replica, seat) &&
           replica->followers[seat].match >= replica->history.members_index;
}

/* An unwanted member of that kind, dead rather than alive, and not this node; or 0. */
static uint64_t unwanted_find(const struct gf_replica *replica, bool votes)
{
    const struct gf_members *members = &replica->history.members;
    uint64_t found = 0;

    for (uint32_t i = 0; i < members->count; i++) {
        uint64_t id = members->ids[i];

        if (members->votes[i] == votes && id != replica->set->options.id &&
            !is_wanted(replica, id) && (found == 0 || !is_alive(replica, id)))
            found = id;
    }
    return found;
}

/* The change itself is committed by the voters that remain. */
static bool can_spare(const struct gf_replica *replica, uint64_t id)
{
    const struct gf_members *members = &replica->history.members;
    uint32_t alive_count = 0;

    for (uint32_t i = 0; i < members->count; i++)
        alive_count +=
            members->votes[i] && members->ids[i] != id && is_alive(replica, members->ids[i]);
    return members->voters_count > 2 && alive_count > (members->voters_count - 1) / 2;
}

/* Returns whether it has changed `members`. */
static bool members_change(const struct gf_replica *replica, struct gf_members *members)
{
    const struct gf_group_wish *wish = &replica->wish;
    uint64_t learner = unwanted_find(replica, false);
    uint64_t voter = unwanted_find(replica, true);
    bool may_remove = voter != 0 && can_spare(replica, voter);

    /* After a dead voter has gone, the learner has the third copy. It waits for another. */
    if (members->count <= COPIES_MIN && members->count <= wish->members_count)
        learner = 0;
    if (learner != 0 || (may_remove && members->voters_count > wish->members_count)) {
        gf_members_remove(members, learner != 0 ? learner : voter);
        return true;
    }
    for (uint32_t i = 0; i < wish->members_count; i++) {
        uint64_t id = wish->members[i];
        bool is_member = gf_members_has(members, id);

        if (is_member ? gf_members_votes(members, id) || !has_caught_up(replica, id)
                      : members->count >= MEMBERS_MAX)
            continue;
        if (is_member && may_remove && !is_alive(replica, voter) && voter != wish->leaver)
            gf_members_remove(members, voter);
        else
            gf_members_put(members, id, is_member);
        return true;
    }
    return false;
}

/* To send the group's log, a scan would have to read far more of the other groups' entries. */
static bool is_scattered(const struct gf_replica *replica)
{
    struct gf_wal *wal = replica->set->wal;
    uint64_t segment_size = gf_wal_segments(wal)->new_size;
    uint64_t size =
        gf_wal_past(wal) - gf_wal_before(wal, replica->history.base.mark) + segment_size;

    return size > gf_wal_left(wal) + segment_size / SCATTER_MAX +
                      SCATTER_MAX * replica->history.begun_size;
}

/* A join would otherwise read the core's whole log once for each partition. */
static bool awaits_rewrite(struct gf_replica *replica)
{
    const struct gf_group_history *history = &replica->history;
    uint64_t tick = replica->set->tick;

    if (!replica->set->options.is_spread) /* it has its log to itself */
        return false;
    if (!replica->serves || (replica->stale_base == 0 && !is_scattered(replica)))
        return false;
    if (replica->stale_base == 0) {
        replica->stale_base = replica->asked_base = history->next_base.index;
        replica->stale_tick = tick;
    }
    return history->base.index <= replica->stale_base &&
           tick < replica->stale_tick +
                      (history->begun.index > replica->stale_base ? REWRITING_TICKS : ASKED_TICKS);
}

/* A further entry would cost that node its votes, and the group an election timeout. */
static bool awaits_successor(const struct gf_replica *replica)
{
    const struct gf_group_wish *wish = &replica->wish;
    uint64_t id = wish->leader == replica->set->options.id ? wish->heir : wish->leader;

    return !replica->serves && gf_members_votes(&replica->history.members, id) &&
           is_alive(replica, id);
}

void gf_wish_change_members(struct gf_replica *replica)
{
    const struct gf_group_history *history = &replica->history;
    struct gf_members members;
    char payload[GF_MEMBERS_SIZE_MAX];

    replica->is_changing = replica->wish.change != 0 && !gf_wish_is_met(replica);
    if (!replica->is_changing)
        replica->stale_base = 0;
    if (awaits_successor(replica))
        return;
    /* A replaced leader may have these members from long ago. It cannot commit another entry. */
    if (!replica->is_changing && history->last_index < replica->change_index)
        gf_replica_append(replica, GF_ENTRY_BARRIER, GF_BYTES(""));
    if (!replica->is_changing || !gf_replica_is_established(replica) ||
        history->members_index > history->commit_index)
        return;
    members = history->members;
    if (!members_change(replica, &members) ||
        (members.count > history->members.count && awaits_rewrite(replica)))
        return;
    gf_replica_append(replica, GF_ENTRY_MEMBERS, gf_members_format(&members, payload));
    gf_seating_follow(replica);
}

/* ---- on a follower --------------------------------------------------------------------------- */

/* It has a log that the wish does not want, and the wish knows of the group's last recovery. */
static bool is_spare(const struct gf_replica *replica)
{
    const struct gf_group_history *history = &replica->history;
    const struct gf_group_wish *wish = &replica->wish;
    uint64_t self = replica->set->options.id;

    return !replica->serves && !is_wanted(replica, self) &&
           gf_recoveries_of(wish->agreed_term) >= gf_recoveries_of(history->term) &&
           (history->last_index > 1 ||
            (history->floor == 0 && gf_members_has(&history->members, self)));
}

/* A later entry may have made it a member again. */
static bool is_removed(const struct gf_replica *replica)
{
    const struct gf_group_history *history = &replica->history;
    const struct gf_group_wish *wish = &replica->wish;
    uint64_t last_term = gf_history_term_of(history, history->last_index);

    if (wish->agreed_index == 0 || !is_spare(replica))
        return false;
    return last_term < wish->agreed_term ||
           (last_term == wish->agreed_term && history->last_index <= wish->agreed_index);
}

bool gf_wish_is_contradicted(const struct gf_replica *replica)
{
    if (replica->wish.change != 0 || replica->wish.members_count == 0)
        return false;
    if (replica->leads)
        return gf_replica_is_established(replica) && !gf_wish_is_met(replica);
    return replica->history.last_index > 1 && is_spare(replica) && !is_removed(replica);
}

void gf_wish_drop_log(struct gf_replica *replica)
{
    struct gf_base first = gf_replicas_first_base(replica->set);

    gf_consensus_reset(replica, &first);
    replica->leader_commit = replica->heard_commit = 0;
    replica->log_goal = replica->lag_goal = 0;
    gf_election_set_leader(replica, GF_NO_SEAT);
    gf_play_wipe(replica);
    gf_replicas_release_files(replica->set);
}

/* With that term, it takes nothing more from a leader for whom it is still a member. */
static void drop(struct gf_replica *replica)
{
    gf_recovery_meet(replica, replica->wish.agreed_term);
    gf_consensus_learn_term(replica, replica->wish.agreed_term);
    if (replica->wish.agreed_index > replica->history.floor)
        replica->history.floor = replica->wish.agreed_index;
    gf_wish_drop_log(replica);
}

void gf_wish_follow(struct gf_replica *replica)
{
    uint64_t self = replica->set->options.id;

    if (replica->wish.recoveries != 0)
        gf_recovery_seize(replica->set, replica->history.group, replica->wish.recoveries);
    gf_seating_follow(replica);
    if (replica->leads)
        gf_wish_change_members(replica);
    else if (is_removed(replica))
        drop(replica);
    else if (replica->wish.leader == self)
        gf_election_claim(replica);
    else if (replica->wish.heir == self && gf_replica_is_current(replica))
        gf_replica_send(replica, replica->leader,
                        (struct gf_rpc){.type = GF_RPC_READY, .term = replica->history.term});
}
