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

static void leader_tell(struct gf_replica *replica, enum gf_rpc_type type, uint64_t index)
{
    if (!replica->leads && replica->leader != GF_NO_SEAT && replica->set->runs)
        gf_replica_send(
            replica, replica->leader,
            (struct gf_rpc){.type = type, .term = replica->history.term, .index = index});
}

void gf_refresh_ask(struct gf_replicas *replicas, uint16_t group, uint64_t index)
{
    struct gf_replica *replica = gf_replica_find(replicas, group);

    gf_replica_want_rewrite(replica, index - 1);
    leader_tell(replica, GF_RPC_REWRITE, index - 1);
}

/* An older leader ignores the message, because every base is later than 0. */
void gf_refresh_set_unsound(struct gf_replicas *replicas, uint16_t group, bool is_unsound)
{
    struct gf_replica *replica = gf_replica_find(replicas, group);

    gf_quiet_wake(replica);
    replica->is_unsound = is_unsound;
    if (is_unsound)
        leader_tell(replica, GF_RPC_REWRITE, 0);
}

uint32_t gf_refresh_sound_seats(const struct gf_replicas *replicas, uint16_t group)
{
    const struct gf_replica *replica = gf_replica_find(replicas, group);
    uint32_t seats = 0;

    GF_ASSERT(replica->leads);
    for (uint32_t seat = 0; seat < GF_GROUP_SEATS; seat++) {
        const struct gf_follower *follower = &replica->followers[seat];

        if (follower->lane && replicas->core->now_ns >= follower->complaint_end_ns &&
            gf_members_votes(&replica->history.members, follower->id))
            seats |= 1u << seat;
    }
    return seats;
}

void gf_refresh_tell(struct gf_replicas *replicas, uint16_t group, uint64_t opinion)
{
    GF_ASSERT(opinion < GF_RPC_OPINION);
    leader_tell(gf_replica_find(replicas, group), GF_RPC_CONFIRM, GF_RPC_OPINION | opinion);
}

struct gf_refresh_hearing gf_refresh_hear(const struct gf_replicas *replicas, uint16_t group,
                                          uint32_t ignored)
{
    const struct gf_replica *replica = gf_replica_find(replicas, group);
    const struct gf_members *members = &replica->history.members;
    struct gf_refresh_hearing hearing = {.voters_count = members->voters_count};

    for (uint32_t seat = 0; seat < GF_GROUP_SEATS; seat++) {
        const struct gf_follower *follower = &replica->followers[seat];
        uint32_t votes = gf_members_votes(members, follower->id);

        if ((ignored >> seat & 1) || !gf_members_has(members, follower->id)) {
            hearing.voters_count -= votes;
            continue;
        }
        hearing.voters |= votes << seat;
        hearing.connected |= (uint32_t)(follower->lane != NULL) << seat;
        hearing.complainers |= (uint32_t)(replicas->core->now_ns < follower->complaint_end_ns)
                               << seat;
        if (follower->opinion_term == replica->history.term)
            hearing.opinions[seat] = follower->opinion;
    }
    return hearing;
}

void gf_refresh_forget_opinions(struct gf_replicas *replicas, uint16_t group)
{
    for (uint32_t seat = 0; seat < GF_GROUP_SEATS; seat++)
        gf_replica_find(replicas, group)->followers[seat].opinion_term = 0;
}

bool gf_refresh_has_complaints(const struct gf_replicas *replicas)
{
    return replicas->core->now_ns < replicas->complaint_end_ns;
}
