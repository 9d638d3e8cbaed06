/* Sends needs over lanes, and finds those of a group's voters. See need.h. */
#include "raft/need.h"

#include "raft/lane_state.h"

static struct gf_lane *lane_next(const struct gf_replicas *set, const struct gf_lane *lane)
{
    struct gf_link *link =
        lane ? gf_list_next(&set->lanes, &lane->link) : gf_list_peek_front(&set->lanes);

    return link ? gf_container(link, struct gf_lane, link) : NULL;
}

static bool votes_and_follows(const struct gf_replica *replica)
{
    return !replica->leads && replica->leader != GF_NO_SEAT &&
           gf_members_votes(&replica->history.members, replica->set->options.id);
}

void gf_needs_listen(struct gf_replicas *replicas, struct gf_op *heard)
{
    replicas->need_heard = heard;
}

void gf_needs_tell(struct gf_replicas *replicas, struct gf_need need)
{
    replicas->needs_count++;
    for (uint32_t i = 0; i < replicas->groups_count; i++) {
        const struct gf_replica *replica = &replicas->groups[i];
        struct gf_lane *lane =
            votes_and_follows(replica) ? replica->followers[replica->leader].lane : NULL;

        if (!lane || lane->need_told == replicas->needs_count)
            continue;
        lane->need_told = replicas->needs_count;
        gf_lane_send(
            lane, &(struct gf_rpc){.type = GF_RPC_NEED, .kind = need.flags, .index = need.amount},
            NULL);
    }
}

void gf_need_receive(struct gf_lane *lane, struct gf_need need)
{
    lane->need = need;
    lane->need_tick = lane->set->tick;
    if (lane->set->need_heard)
        gf_replicas_defer(lane->set, lane->set->need_heard);
}

struct gf_need gf_needs_of_group(const struct gf_replicas *replicas, uint16_t group, uint8_t spared)
{
    const struct gf_replica *replica = gf_replica_find(replicas, group);
    const struct gf_members *members = &replica->history.members;
    uint32_t able_count = gf_members_votes(members, replicas->options.id);
    struct gf_need need = {0};

    for (uint32_t seat = 0; seat < GF_GROUP_SEATS; seat++) {
        const struct gf_lane *lane = replica->followers[seat].lane;
        struct gf_need own = {0};

        if (!lane || !gf_members_votes(members, lane->peer))
            continue;
        if (replicas->tick < lane->need_tick + GF_ELECTION_TICKS)
            own = lane->need;
        need.amount = own.amount > need.amount ? own.amount : need.amount;
        need.flags |= own.flags;
        able_count += !(own.flags & spared) &&
                      (replica->quiet.is_quiet ||
                       replicas->tick < replica->followers[seat].heard_tick + GF_ELECTION_TICKS);
    }
    if (able_count > members->voters_count / 2u)
        need.flags &= (uint8_t)~spared;
    return need;
}

bool gf_needs_are_heard(const struct gf_replicas *replicas)
{
    for (struct gf_lane *lane = NULL; (lane = lane_next(replicas, lane));) {
        if (replicas->tick < lane->need_tick + GF_ELECTION_TICKS)
            return true;
    }
    return false;
}

void gf_needs_forget(struct gf_replicas *replicas)
{
    for (struct gf_lane *lane = NULL; (lane = lane_next(replicas, lane));)
        lane->need.amount = 0;
}

uint64_t gf_needs_lag_ms(const struct gf_replicas *replicas)
{
    uint64_t ticks = 0;

    for (struct gf_replica *replica = NULL; (replica = gf_awake_next(replicas, replica));) {
        if (!votes_and_follows(replica))
            continue;
        if (replica->is_loading)
            return UINT64_MAX;
        ticks = replica->lag_ticks > ticks ? replica->lag_ticks : ticks;
    }
    return ticks * replicas->options.election_timeout_ms / GF_ELECTION_TICKS;
}

bool gf_needs_reach(const struct gf_replicas *replicas, uint16_t group)
{
    return gf_replica_find(replicas, group)->leader != GF_NO_SEAT;
}
