/* The only file of the simulator that knows the inside of raft/. See groups.h. */
#include "sim/cluster/groups.h"

#include <inttypes.h>
#include <raft.h>
#include <stdio.h>

#include "raft/lane_state.h"
#include "raft/replica.h"
#include "raft/wal.h"

#define COPIES_MIN 3

static const char *violation_find(const struct gf_replica *replica, const struct sim_group *group)
{
    const struct gf_group_history *history = &replica->history;
    const struct gf_kept *persisted = gf_history_find(history, history->persisted_index);
    bool needs_commit = history->commit_index >= group->commit_index ||
                        (replica->leads && history->term >= group->witness_term);

    if (replica->leads && history->term == group->term && replica->set->options.id != group->leader)
        return "two leaders in one term";
    if (needs_commit && group->commit_index >= history->base.index &&
        gf_history_term_of(history, group->commit_index) != group->commit_term)
        return "a committed entry is lost";
    if (persisted && persisted->batch > gf_wal_durable(history->wal))
        return "an entry counts as persisted before it is written";
    if (replica->played > history->commit_index)
        return "an entry is applied before it is committed";
    if (replica->quiet.is_quiet && !gf_quiet_is_idle(replica))
        return "a quiet group has work to do";
    return NULL;
}

/* How many vote among `these`, but not among `those`. */
static uint32_t voters_beyond(const struct gf_members *these, const struct gf_members *those)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < these->count; i++)
        count += these->votes[i] && !gf_members_votes(those, these->ids[i]);
    return count;
}

static bool has_written_term(const struct gf_group_history *history)
{
    return history->state_batch <= gf_wal_durable(history->wal);
}

static const char *leader_judge(const struct gf_replica *replica, const struct sim_group *group,
                                uint32_t process)
{
    const struct gf_group_history *history = &replica->history;
    uint32_t changes = voters_beyond(&history->members, &history->committed_members) +
                       voters_beyond(&history->committed_members, &history->members);

    if (history->term == group->term && process != group->process)
        return "a node leads in the term of its last process";
    if (!has_written_term(history) && history->members.voters_count > 1)
        return "a node is elected before its term is written";
    if (gf_history_term_of(history, history->last_index) != history->term)
        return "a leader has no entry of its term";
    if (changes > 1 && gf_replica_is_established(replica))
        return "two voters change at once";
    if (changes > 0 && history->members_index <= history->commit_index)
        return "a change of members counts as committed too early";
    return NULL;
}

static uint32_t founder_bit(const struct gf_replicas *set)
{
    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++) {
        if (set->options.founders[seat] == set->options.id)
            return 1u << seat;
    }
    return 0;
}

/* A founder that has dropped its log is a voter of the first entry, but for its floor. */
static const char *spread_judge(const struct gf_replica *replica, const struct sim_group *group)
{
    const struct gf_group_history *history = &replica->history;
    bool is_empty = history->last_index == 1;

    if (replica->serves && gf_groups_are_steady(replica->set) && !replica->leads)
        return "a node serves what it does not lead";
    if (history->members.count < COPIES_MIN)
        return "a voter goes before its successor is there";
    if (is_empty && history->floor == 0 && (group->holders & founder_bit(replica->set)))
        return "a founder forgets that it has dropped a log";
    if (is_empty && history->floor > 0 && group->commit_index >= history->floor &&
        gf_members_votes(&group->members, replica->set->options.id))
        return "a voter has dropped its log";
    return NULL;
}

static void group_update(struct sim_group *group, const struct gf_replica *replica,
                         uint32_t process)
{
    const struct gf_group_history *history = &replica->history;

    if (replica->leads && history->term > group->term && has_written_term(history)) {
        group->process = process;
        group->term = history->term;
        group->leader = replica->set->options.id;
    }
    if (history->commit_index > group->commit_index) {
        group->commit_index = history->commit_index;
        group->commit_term = gf_history_term_of(history, history->commit_index);
        group->witness_term = history->term;
        group->members = history->committed_members;
    }
    if (history->commit_index > 1 && history->persisted_index > 1)
        group->holders |= founder_bit(replica->set);
}

const char *sim_groups_check(const struct gf_replicas *replicas, struct sim_group *seen,
                             uint32_t nodes, uint32_t process)
{
    const char *violation = NULL;

    for (uint32_t i = 0; i < replicas->groups_count && !violation; i++) {
        const struct gf_replica *replica = &replicas->groups[i];

        if (replica->history.members.voters_count > nodes)
            return "more voters than nodes";
        violation = violation_find(replica, &seen[replica->history.group]);
        if (!violation && replica->leads)
            violation = leader_judge(replica, &seen[replica->history.group], process);
        if (!violation && replicas->options.is_spread)
            violation = spread_judge(replica, &seen[replica->history.group]);
        group_update(&seen[replica->history.group], replica, process);
    }
    return violation;
}

static void replica_print(const struct gf_replica *replica)
{
    const struct gf_group_history *history = &replica->history;

    printf("node %u group %u: term %" PRIu64 ", leader %u, base %" PRIu64 ", played %" PRIu64
           ", committed %" PRIu64 ", persisted %" PRIu64 ", last %" PRIu64 ", %u of %u vote%s\n",
           replica->set->seat, history->group, history->term, replica->leader, history->base.index,
           replica->played, history->commit_index, history->persisted_index, history->last_index,
           history->members.voters_count, history->members.count,
           replica->is_loading ? ", loading" : "");
}

void sim_groups_print(const struct gf_replicas *replicas)
{
    for (uint32_t i = 0; i < replicas->groups_count; i++)
        replica_print(&replicas->groups[i]);
}

uint64_t sim_groups_loading(const struct gf_replicas *replicas, const uint64_t *limits)
{
    uint64_t groups = 0;

    for (uint32_t i = 0; i < replicas->groups_count; i++) {
        const struct gf_group_history *history = &replicas->groups[i].history;

        if (replicas->groups[i].is_loading && history->base.index <= limits[history->group])
            groups |= UINT64_C(1) << history->group;
    }
    return groups;
}

bool sim_groups_are_voting(const struct gf_replicas *replicas)
{
    return gf_replica_is_mute(&replicas->groups[0]);
}

bool sim_groups_are_changing(const struct gf_replicas *replicas)
{
    return replicas->groups[0].history.members_index > replicas->groups[0].history.commit_index;
}

bool sim_groups_change_any(const struct gf_replicas *replicas)
{
    for (uint32_t i = 0; i < replicas->groups_count; i++) {
        if (replicas->groups[i].leads && replicas->groups[i].is_changing)
            return true;
    }
    return false;
}

uint64_t sim_groups_counted(const struct gf_replicas *replicas)
{
    return replicas->groups[0].history.commit_index -
           replicas->groups[0].raft->trail.snapshot.index;
}

void sim_groups_pad(struct gf_replicas *replicas, uint32_t count)
{
    for (; count > 0 && replicas->groups[0].leads; count--)
        gf_replica_append(&replicas->groups[0], GF_ENTRY_BARRIER, GF_BYTES(""));
}

uint64_t sim_groups_term(const struct gf_replicas *replicas, uint16_t group)
{
    return gf_replica_find(replicas, group)->history.term;
}

uint64_t sim_groups_commit_index(const struct gf_replicas *replicas, uint16_t group)
{
    return gf_replica_find(replicas, group)->history.commit_index;
}

uint64_t sim_groups_last_index(const struct gf_replicas *replicas, uint16_t group)
{
    return gf_replica_find(replicas, group)->history.last_index;
}

struct gf_lane_owner *sim_groups_lane(const struct gf_replicas *replicas, uint16_t group,
                                      uint32_t seat)
{
    const struct gf_lane *lane = gf_replica_find(replicas, group)->followers[seat].lane;

    return lane ? lane->owner : NULL;
}

struct gf_group_wish *sim_groups_wish(struct gf_replicas *replicas, uint16_t group)
{
    return &gf_replica_find(replicas, group)->wish;
}
