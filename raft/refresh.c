/* Asks for a rewrite, and tells how far it is. See refresh.h. */
#include "raft/refresh.h"

#include "raft/replica.h"

static bool has_caught_up(const struct gf_replica *replica)
{
    return replica->serves ||
           (gf_replica_is_current(replica) &&
            gf_history_term_of(&replica->history, replica->played) == replica->history.term);
}

struct gf_refresh_status gf_refresh_status(const struct gf_replicas *replicas, uint16_t group)
{
    const struct gf_replica *replica = gf_replica_find(replicas, group);
    const struct gf_group_history *history = &replica->history;
    bool is_held = history->last_index > 1 || !replicas->options.is_spread;

    return (struct gf_refresh_status){
        .leads = replica->leads,
        .serves = replica->serves,
        .follows = !replica->leads && replica->leader != GF_NO_SEAT,
        .is_loading = is_held && replica->is_loading,
        .has_caught_up = !is_held || has_caught_up(replica),
        .has_old_base = history->base.index < history->next_base.index,
        .last_index = history->last_index,
        .begun_index = history->begun.index,
        .copy_index = history->next_base.index,
    };
}

static void rewrite_send(struct gf_replica *replica, uint64_t base_index)
{
    if (!replica->leads && replica->leader != GF_NO_SEAT && replica->set->runs)
        gf_replica_send(replica, replica->leader,
                        (struct gf_rpc){.type = GF_RPC_REWRITE,
                                        .term = replica->history.term,
                                        .index = base_index});
}

void gf_refresh_ask(struct gf_replicas *replicas, uint16_t group, uint64_t index)
{
    struct gf_replica *replica = gf_replica_find(replicas, group);

    gf_replica_want_rewrite(replica, index - 1);
    rewrite_send(replica, index - 1);
}

/* An older leader ignores the message, because every base is later than 0. */
void gf_refresh_set_unsound(struct gf_replicas *replicas, uint16_t group, bool is_unsound)
{
    struct gf_replica *replica = gf_replica_find(replicas, group);

    replica->is_unsound = is_unsound;
    if (is_unsound)
        rewrite_send(replica, 0);
}

uint32_t gf_refresh_sound_seats(const struct gf_replicas *replicas, uint16_t group)
{
    const struct gf_replica *replica = gf_replica_find(replicas, group);
    uint32_t seats = 0;

    GF_ASSERT(replica->leads);
    for (uint32_t seat = 0; seat < GF_GROUP_SEATS; seat++) {
        const struct gf_follower *follower = &replica->followers[seat];

        if (follower->lane && follower->unsound_term != replica->history.term &&
            gf_members_votes(&replica->history.members, follower->id))
            seats |= 1u << seat;
    }
    return seats;
}
