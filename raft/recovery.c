/* Seizes a group, and drops the logs from before. See recovery.h. */
#include "raft/recovery.h"

#include "raft/consensus.h"
#include "raft/election.h"
#include "raft/wish.h"

#define TERMS_MISSED 1024u /* by the survivor, at most; so the lower bits of terms still grow */

static bool is_allowed(const struct gf_replicas *set)
{
    return set->options.is_spread || set->may_recover;
}

void gf_recovery_allow(struct gf_replicas *replicas)
{
    replicas->may_recover = true;
}

struct gf_log_end gf_recovery_end(const struct gf_replicas *replicas, uint16_t group)
{
    const struct gf_group_history *history = &gf_replica_find(replicas, group)->history;

    if (history->lacks_end || history->last_index <= 1)
        return (struct gf_log_end){0, 1};
    return (struct gf_log_end){gf_history_term_of(history, history->last_index),
                               history->last_index};
}

/* The entry arrives as if from a leader, so it counts only once it is on the disk. A log that lacks
 * the end of its first rewrite could never be served. */
void gf_recovery_seize(struct gf_replicas *replicas, uint16_t group, uint64_t recoveries)
{
    struct gf_replica *replica = gf_replica_find(replicas, group);
    const struct gf_group_history *history = &replica->history;
    uint64_t term = recoveries << GF_RECOVERY_SHIFT | ((uint32_t)history->term + TERMS_MISSED);
    struct gf_members alone = {0};
    char payload[GF_MEMBERS_SIZE_MAX];
    struct gf_kept *entry;

    if (gf_recoveries_of(history->term) >= recoveries)
        return;
    gf_consensus_learn_term(replica, term);
    gf_replica_update(replica);
    replica->history.floor = 1;
    if (history->lacks_end)
        gf_wish_drop_log(replica);
    gf_history_set_state(&replica->history, term, 0); /* with the floor */
    gf_members_put(&alone, replicas->options.id, true);
    entry = gf_kept_copy(GF_ENTRY_MEMBERS, term, gf_members_format(&alone, payload));
    gf_consensus_append(
        replica, replicas->options.id,
        &(struct gf_rpc){.type = GF_RPC_COMMIT,
                         .term = term,
                         .index = history->last_index,
                         .index_term = gf_history_term_of(history, history->last_index),
                         .commit = history->commit_index},
        entry);
    gf_kept_release(entry);
    replica->leader_commit = replica->heard_commit = 0;
    replica->log_goal = replica->lag_goal = 0;
    replica->led_term = 0;
    gf_election_set_leader(replica, GF_NO_SEAT);
    gf_replica_update(replica);
}

/* The old floor is an index of the old log, which may have been longer than the new one. */
void gf_recovery_meet(struct gf_replica *replica, uint64_t term)
{
    if (gf_recoveries_of(term) <= gf_recoveries_of(replica->history.term) ||
        !is_allowed(replica->set))
        return;
    gf_consensus_learn_term(replica, gf_recoveries_of(term) << GF_RECOVERY_SHIFT);
    gf_replica_update(replica);
    replica->history.floor = 1;
    replica->led_term = 0;
    gf_wish_drop_log(replica);
}

void gf_recovery_begin_empty(struct gf_replicas *replicas, uint16_t group, uint64_t recoveries)
{
    GF_ASSERT(recoveries >= 2);
    gf_recovery_meet(gf_replica_find(replicas, group), (recoveries - 1) << GF_RECOVERY_SHIFT);
    gf_recovery_seize(replicas, group, recoveries);
}

bool gf_recovery_is_awaited(const struct gf_replica *replica)
{
    const struct gf_group_history *history = &replica->history;

    return gf_recoveries_of(gf_history_term_of(history, history->last_index)) <
               gf_recoveries_of(history->term) &&
           is_allowed(replica->set);
}
