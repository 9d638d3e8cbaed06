/* The only file of the simulator that knows the inside of raft/. See groups.h. */
#include "sim/cluster/groups.h"

#include <inttypes.h>
#include <stdio.h>

#include "raft/replica.h"
#include "raft/wal.h"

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
    return NULL;
}

static void group_update(struct sim_group *group, const struct gf_replica *replica)
{
    const struct gf_group_history *history = &replica->history;

    if (replica->leads && history->term > group->term) {
        group->term = history->term;
        group->leader = replica->set->options.id;
    }
    if (history->commit_index > group->commit_index) {
        group->commit_index = history->commit_index;
        group->commit_term = gf_history_term_of(history, history->commit_index);
        group->witness_term = history->term;
    }
}

const char *sim_groups_check(const struct gf_replicas *replicas, struct sim_group *seen,
                             uint32_t nodes)
{
    const char *violation = NULL;

    for (uint32_t i = 0; i < replicas->groups_count && !violation; i++) {
        const struct gf_replica *replica = &replicas->groups[i];

        if (replica->history.members.voters_count > nodes)
            return "more voters than nodes";
        violation = violation_find(replica, &seen[replica->history.group]);
        group_update(&seen[replica->history.group], replica);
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

bool sim_groups_are_voting(const struct gf_replicas *replicas)
{
    return gf_replica_is_mute(&replicas->groups[0]);
}

bool sim_groups_are_changing(const struct gf_replicas *replicas)
{
    return replicas->groups[0].history.members_index > replicas->groups[0].history.commit_index;
}
