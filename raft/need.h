/* What a node of a spread cluster lacks, as it tells the leaders of its groups.
 *
 * A follower takes every entry, so only its leaders can keep it within its memory and its disk.
 * The content of a need is the server's (shards/storage/memory/shortage.h).
 */
#pragma once

#include "raft/replicas.h"

/* Zeroed: the node lacks nothing. */
struct gf_need {
    uint64_t amount; /* a request, which counts once; below 2^62 */
    uint8_t flags;   /* a state, which holds until the next need, or for an election timeout */
};

/* gf_needs_listen - `heard` is deferred when another node tells of a need; NULL: nobody listens. */
void gf_needs_listen(struct gf_replicas *replicas, struct gf_op *heard);

/* gf_needs_tell - to all nodes that lead a group in which this node votes. */
void gf_needs_tell(struct gf_replicas *replicas, struct gf_need need);

/* gf_needs_of_group - on a leader: the largest amount, and all flags, of the group's other voters.
 *
 * spared   flags that do not count while this node and the voters without them are a majority
 */
struct gf_need gf_needs_of_group(const struct gf_replicas *replicas, uint16_t group,
                                 uint8_t spared);

/* gf_needs_are_heard - false: gf_needs_of_group finds nothing for any group. */
bool gf_needs_are_heard(const struct gf_replicas *replicas);

/* gf_needs_forget - the amounts that have come so far are dealt with. */
void gf_needs_forget(struct gf_replicas *replicas);

/* gf_needs_lag_ms - how late this core applies the entries of the groups in which it votes.
 * UINT64_MAX: it is still loading one, so its memory says nothing yet. */
uint64_t gf_needs_lag_ms(const struct gf_replicas *replicas);

/* gf_needs_reach - the group has a leader, so a need can have an effect on it. */
bool gf_needs_reach(const struct gf_replicas *replicas, uint16_t group);

/* gf_need_receive - for lane.c. */
struct gf_lane;
void gf_need_receive(struct gf_lane *lane, struct gf_need need);
