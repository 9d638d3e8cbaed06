/* What the server asks of single groups. See spread.h. */
#include "raft/spread.h"

#include <string.h>

#include "raft/carry.h"
#include "raft/election.h"
#include "raft/feed.h"
#include "raft/seating.h"
#include "raft/serve.h"
#include "raft/wal.h"
#include "raft/wish.h"

#define READY_TICKS 3u /* for which an heir's word holds */

static bool wishes_are_equal(const struct gf_group_wish *a, const struct gf_group_wish *b)
{
    return a->leader == b->leader && a->heir == b->heir && a->members_count == b->members_count &&
           memcmp(a->members, b->members, sizeof(a->members)) == 0 && a->change == b->change &&
           a->agreed_index == b->agreed_index && a->agreed_term == b->agreed_term &&
           a->leaver == b->leaver && a->recoveries == b->recoveries;
}

void gf_group_wish(struct gf_replicas *replicas, uint16_t group, const struct gf_group_wish *wish)
{
    struct gf_replica *replica = gf_replica_find(replicas, group);

    if (!wishes_are_equal(&replica->wish, wish))
        gf_quiet_wake(replica);
    if (replica->wish.leader != wish->leader)
        replica->pleas = 0;
    if (replica->wish.change != wish->change)
        replica->change_index = wish->change != 0 ? replica->history.last_index + 1 : 0;
    replica->wish = *wish;
    if (!replicas->runs || replicas->is_stale || replica->quiet.is_quiet)
        return;
    gf_wish_follow(replica);
    gf_replica_update(replica);
    if (replica->leads)
        gf_election_hand_over(replica);
}

static bool has_heir(const struct gf_replica *replica)
{
    uint32_t seat = gf_seating_find(replica, replica->wish.heir);

    return seat != GF_NO_SEAT && gf_feed_is_close(replica, seat) &&
           gf_members_votes(&replica->history.committed_members, replica->wish.heir) &&
           replica->set->tick < replica->followers[seat].ready_tick + READY_TICKS;
}

/* The other node may still take over, although the map has named this one again. */
static bool has_invited(const struct gf_replica *replica)
{
    return replica->invited_term == replica->history.term &&
           replica->set->tick <= replica->invited_tick + 1;
}

struct gf_group_standing gf_group_standing(const struct gf_replicas *replicas, uint16_t group)
{
    const struct gf_replica *replica = gf_replica_find(replicas, group);
    const struct gf_group_history *history = &replica->history;
    bool leads = gf_replica_is_established(replica);
    uint64_t known = gf_replica_known_commit(replica);
    bool is_behind = !replica->serves && replica->played < known;

    return (struct gf_group_standing){
        .is_held = history->last_index > 1,
        .is_current = replica->serves || gf_replica_is_current(replica),
        .may_serve = leads && !replica->is_wiped && !has_invited(replica) &&
                     replica->played == history->last_index,
        .lacks_quorum = replica->lacks_quorum,
        .has_heir = leads && has_heir(replica),
        .agrees = leads && history->members_index <= history->commit_index &&
                  history->commit_index >= replica->change_index && gf_wish_is_met(replica),
        .is_contradicted = gf_wish_is_contradicted(replica),
        .commit_index = history->commit_index,
        .commit_term = gf_history_term_of(history, history->commit_index),
        .term = history->term,
        .last_index = history->last_index,
        .backlog = is_behind ? known - replica->played : 0,
        .lag_ms = is_behind ? gf_replica_lag_ms(replica) : 0,
        .entries_count = history->last_index - history->base.index,
        .entries_goal =
            (known > history->last_index ? known : history->last_index) - history->base.index,
    };
}

void gf_group_serve(struct gf_replicas *replicas, uint16_t group)
{
    GF_ASSERT(gf_group_standing(replicas, group).may_serve);
    gf_serve_take(gf_replica_find(replicas, group));
}

void gf_group_release(struct gf_replicas *replicas, uint16_t group)
{
    struct gf_replica *replica = gf_replica_find(replicas, group);

    GF_ASSERT(replica->awaited == 0);
    gf_serve_release(replica);
}

uint64_t gf_group_confirm(struct gf_replicas *replicas, uint16_t group)
{
    struct gf_replica *replica = gf_replica_find(replicas, group);

    gf_replica_append(replica, GF_ENTRY_BARRIER, GF_BYTES(""));
    return replica->history.last_index;
}

bool gf_groups_are_steady(const struct gf_replicas *replicas)
{
    return gf_serve_is_in_office(replicas);
}

bool gf_groups_are_stale(const struct gf_replicas *replicas)
{
    return replicas->is_stale;
}

void gf_groups_ask_rewrites(struct gf_replicas *replicas, uint64_t size)
{
    for (uint32_t i = 0; i < replicas->groups_count && size > 0; i++) {
        struct gf_replica *replica = &replicas->groups[i];
        const struct gf_base *base = &replica->history.next_base;

        if (replica->history.last_index == 1 || replica->is_loading ||
            gf_wal_before(replicas->wal, base->mark) >= size)
            continue;
        gf_quiet_wake(replica);
        if (replica->leads)
            replica->asked_base = base->index;
        else if (replica->leader != GF_NO_SEAT)
            gf_replica_send(replica, replica->leader,
                            (struct gf_rpc){.type = GF_RPC_REWRITE,
                                            .term = replica->history.term,
                                            .index = base->index});
    }
}

void gf_groups_carry(struct gf_replicas *replicas, uint64_t room_size)
{
    if (replicas->runs && gf_wal_past(replicas->wal) > 0)
        gf_carry_look(replicas, room_size);
}

bool gf_group_is_asked(const struct gf_replicas *replicas, uint16_t group, bool is_urgent)
{
    const struct gf_replica *replica = gf_replica_find(replicas, group);

    return replica->asked_base == replica->history.next_base.index &&
           (is_urgent || !gf_feed_delays_rewrite(replica));
}
