/* Sends polls, and counts their answers. See poll.h. */
#include "raft/poll.h"

#include "raft/lane_state.h"
#include "raft/seating.h"

static const struct gf_replica *served_next(const struct gf_replicas *set,
                                            const struct gf_replica *replica)
{
    struct gf_link *link = replica ? gf_list_next(&set->served, &replica->served_link)
                                   : gf_list_peek_front(&set->served);

    return link ? gf_container(link, struct gf_replica, served_link) : NULL;
}

void gf_poll_send(struct gf_replicas *set)
{
    const struct gf_rpc poll = {.type = GF_RPC_POLL, .index = set->position};

    for (const struct gf_replica *replica = NULL; (replica = served_next(set, replica));) {
        for (uint32_t seat = 0; seat < GF_GROUP_SEATS; seat++) {
            struct gf_lane *lane = replica->followers[seat].lane;

            if (lane && lane->poll_sent < set->position) {
                lane->poll_sent = set->position;
                gf_lane_send(lane, &poll, NULL);
            }
        }
    }
}

static bool has_majority(const struct gf_replica *replica)
{
    const struct gf_members *members = &replica->history.members;
    uint32_t count = gf_members_votes(members, replica->set->options.id);

    for (uint32_t seat = 0; seat < GF_GROUP_SEATS; seat++) {
        const struct gf_follower *follower = &replica->followers[seat];

        count += follower->lane && follower->next > 0 &&
                 follower->lane->poll_answered >= replica->set->position &&
                 gf_members_votes(members, follower->id);
    }
    return count > members->voters_count / 2;
}

bool gf_poll_is_won(const struct gf_replicas *set)
{
    for (const struct gf_replica *replica = NULL; (replica = served_next(set, replica));) {
        if (!has_majority(replica))
            return false;
    }
    return true;
}

/* It does not wait until the term is durable, because it promises nothing. */
void gf_poll_tell_term(struct gf_replica *replica)
{
    struct gf_lane *lane =
        replica->followed != 0 ? gf_seating_lane(replica, replica->followed) : NULL;

    replica->followed = 0;
    if (lane)
        gf_lane_send(lane,
                     &(struct gf_rpc){.type = GF_RPC_REJECT,
                                      .group = replica->history.group,
                                      .term = replica->history.term},
                     NULL);
}
