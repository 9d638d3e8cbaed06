/* Which node has which seat in one group.
 *
 * With one leader, a node has the same seat in all groups (seat.h). In a spread cluster each group
 * has other members, and seats them as they come. This node then has the last seat.
 */
#pragma once

#include "raft/replica.h"

/* gf_replicas_have_wishes - members follow wish.h, and get their seats as they come. */
static inline bool gf_replicas_have_wishes(const struct gf_replicas_options *options)
{
    return options->is_spread || options->has_wish;
}

/* The seat of a node, or of the node at the end of a lane; or GF_NO_SEAT. */
static inline uint32_t gf_seating_find(const struct gf_replica *replica, uint64_t id)
{
    uint32_t seat = 0;

    while (seat < GF_GROUP_SEATS && (id == 0 || replica->followers[seat].id != id))
        seat++;
    return seat;
}

static inline uint32_t gf_seating_of(const struct gf_replica *replica, const struct gf_lane *lane)
{
    uint32_t seat = 0;

    while (seat < GF_GROUP_SEATS && replica->followers[seat].lane != lane)
        seat++;
    return seat;
}

/* gf_seating_lane - the lane that carries the group to a node, seated or not; or NULL. */
struct gf_lane *gf_seating_lane(const struct gf_replica *replica, uint64_t id);

/* gf_seating_connect - a new lane carries the group. */
void gf_seating_connect(struct gf_replica *replica, struct gf_lane *lane);

/* gf_seating_admit - a message has come. Returns its sender's seat; GF_NO_SEAT: none is free. */
uint32_t gf_seating_admit(struct gf_replica *replica, struct gf_lane *lane);

/* gf_seating_follow - seats all members. A leader forgets all others, and how far they were. */
void gf_seating_follow(struct gf_replica *replica);
