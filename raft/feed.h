/* What a leader sends to its followers.
 *
 * A lane loses nothing and keeps the order. So the logs are compared only once for each lane and
 * term: the leader sends heartbeats until the follower says where it stands. From there on entries
 * flow as far as the lane has credit:
 *
 *   in memory          at once
 *   only on the disk   by one scan for those groups of the lane that need it
 *   before the base    RESET; the follower begins again at the base
 */
#pragma once

#include "raft/replica.h"

/* gf_feed_begin - the group has begun to lead. */
void gf_feed_begin(struct gf_replica *replica);

/* gf_feed_send - the entries that followers lack. */
void gf_feed_send(struct gf_replica *replica);
void gf_feed_heartbeat(struct gf_replica *replica, uint32_t seat);
/* gf_feed_tell_commit - to followers that have not heard of it. */
void gf_feed_tell_commit(struct gf_replica *replica);
void gf_feed_tick(struct gf_replica *replica);

/* gf_feed_answered - an ACK or REJECT of this term, with an index that the log has. */
void gf_feed_answered(struct gf_replica *replica, uint32_t seat, const struct gf_rpc *message);

/* gf_feed_catch_up - the `done` of gf_lane.catch_up. */
void gf_feed_catch_up(struct gf_op *op, int result);

/* gf_feed_sent - the index up to which all connected followers were sent the log, except
 * those whose lanes are stuck. It is 0 for some seconds after a follower has gone.
 * gf_feed_acked - the index up to which the connected ones have the log on their disks. */
uint64_t gf_feed_sent(const struct gf_replica *replica);
uint64_t gf_feed_acked(const struct gf_replica *replica);
/* gf_feed_is_behind - some committed entry has yet to be sent on this lane. */
bool gf_feed_is_behind(const struct gf_lane *lane);
/* gf_feed_count - an entry of this size was appended. gf_feed_allowance - the least of the lanes'
 * allowances (flow.h), once the open entries are appended. */
void gf_feed_count(const struct gf_replica *replica, size_t size);
int64_t gf_feed_allowance(const struct gf_replicas *set, uint64_t open_size);
/* gf_feed_delays_rewrite - a follower still receives the last rewrite, or has only just got it.
 * Rewrites in a row would keep it from ever catching up, and so from voting or taking over. */
bool gf_feed_delays_rewrite(const struct gf_replica *replica);
/* gf_feed_is_close - this follower lacks only entries of the last moments. */
bool gf_feed_is_close(const struct gf_replica *replica, uint32_t seat);
