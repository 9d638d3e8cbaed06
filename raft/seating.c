/* Gives seats to nodes, and takes them back. See seating.h. */
#include "raft/seating.h"

#include "raft/feed.h"
#include "raft/lane_state.h"

struct gf_lane *gf_seating_lane(const struct gf_replica *replica, uint64_t id)
{
    const struct gf_list *lanes = &replica->set->lanes;

    for (struct gf_link *link = gf_list_peek_front(lanes); link; link = gf_list_next(lanes, link)) {
        struct gf_lane *lane = gf_container(link, struct gf_lane, link);

        if (lane->peer == id && lane->carries[replica->history.group])
            return lane;
    }
    return NULL;
}

static void seat_take(struct gf_replica *replica, uint32_t seat, uint64_t id, struct gf_lane *lane)
{
    struct gf_follower *follower = &replica->followers[seat];
    uint64_t match = follower->id == id ? follower->match : 0;

    *follower = (struct gf_follower){
        .lane = lane, .id = id, .match = match, .heard_tick = follower->heard_tick};
    if (replica->leads)
        gf_feed_heartbeat(replica, seat);
}

void gf_seating_connect(struct gf_replica *replica, struct gf_lane *lane)
{
    uint32_t seat = gf_replicas_have_wishes(&replica->set->options)
                        ? gf_seating_find(replica, lane->peer)
                        : gf_seat_of(lane->peer);

    if (seat == GF_NO_SEAT)
        return;
    GF_ASSERT(seat != replica->set->seat && !replica->followers[seat].lane);
    gf_quiet_wake(replica);
    seat_take(replica, seat, lane->peer, lane);
}

static bool seats_member(const struct gf_replica *replica, uint32_t seat)
{
    return gf_members_has(&replica->history.members, replica->followers[seat].id);
}

/* An empty seat; or else that of a node which is neither a member nor the leader. */
static uint32_t seat_vacate(struct gf_replica *replica)
{
    uint32_t found = GF_NO_SEAT;

    for (uint32_t seat = 0; seat < replica->set->seat; seat++) {
        if (replica->followers[seat].id == 0)
            return seat;
        if (seat != replica->leader && !seats_member(replica, seat))
            found = seat;
    }
    if (found != GF_NO_SEAT)
        replica->followers[found] = (struct gf_follower){0};
    return found;
}

uint32_t gf_seating_admit(struct gf_replica *replica, struct gf_lane *lane)
{
    uint32_t seat = gf_seating_of(replica, lane);

    if (seat != GF_NO_SEAT)
        return seat;
    seat = seat_vacate(replica);
    /* Its log may be so old that it names six nodes of which none leads. */
    if (seat == GF_NO_SEAT && replica->leader == GF_NO_SEAT)
        replica->followers[seat = 0] = (struct gf_follower){0};
    if (seat != GF_NO_SEAT)
        seat_take(replica, seat, lane->peer, lane);
    return seat;
}

void gf_seating_follow(struct gf_replica *replica)
{
    const struct gf_members *members = &replica->history.members;

    replica->seated_index = replica->history.members_index;
    if (!gf_replicas_have_wishes(&replica->set->options))
        return;
    for (uint32_t seat = 0; seat < replica->set->seat && replica->leads; seat++) {
        if (replica->followers[seat].id != 0 && !seats_member(replica, seat))
            replica->followers[seat] = (struct gf_follower){0};
    }
    for (uint32_t i = 0; i < members->count; i++) {
        uint64_t id = members->ids[i];
        uint32_t seat;

        if (id != replica->set->options.id && gf_seating_find(replica, id) == GF_NO_SEAT &&
            (seat = seat_vacate(replica)) != GF_NO_SEAT)
            seat_take(replica, seat, id, gf_seating_lane(replica, id));
    }
}
