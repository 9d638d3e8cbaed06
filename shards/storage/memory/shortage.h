/* Keeps a node of a spread cluster with copies within its limits. It leads only a part of what it
 * holds, and takes every entry of the rest. So it tells its leaders what it lacks (raft/need.h),
 * and is one of them itself.
 *
 *   a node that                       tells them           a leader then
 *   is near its limit, and may evict  bytes for each key   evicts that from the shared partitions
 *   is far over it                    GF_SHORTAGE_WAIT     lets writes wait
 *   is over it, and may not evict     GF_SHORTAGE_MEMORY   refuses growth with OOM
 *   is far over it, for its holes     GF_SHORTAGE_HOLES    lets writes wait for defrag.h
 *   needs its disk for the rewrites   GF_SHORTAGE_ROOM     lets writes wait
 *   has only its disk's reserve left  GF_SHORTAGE_DISK     refuses growth with MISCONF, if the
 *                                                          partition has no majority without it
 *
 * Each partition gives in proportion to its keys, and to the neediest of its voters. So a full node
 * does not empty the partitions that it leads. A node asks every 10 ms for half of what it lacks,
 * and for less while it applies entries late: the evictions that it has asked for are among them.
 *
 * A node lacks no memory while its values can go to disk. Evicted bytes count wherever they were.
 *
 * Waiting and refusing hold for the leader's whole node, because a write's partitions are not
 * always known when it is admitted.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_replicas;
struct gf_worker;

/* These are numbers on the wire. */
enum gf_shortage_flag {
    GF_SHORTAGE_WAIT = 1u << 0,
    GF_SHORTAGE_MEMORY = 1u << 1,
    GF_SHORTAGE_DISK = 1u << 2,
    GF_SHORTAGE_ROOM = 1u << 3,
    GF_SHORTAGE_HOLES = 1u << 4, /* comes with MEMORY, for leaders that do not know it */
};

/* gf_shortage_start - the core's log is open. gf_shortage_stop - fine if it has not started. */
void gf_shortage_start(struct gf_worker *worker, struct gf_replicas *replicas);
void gf_shortage_stop(struct gf_worker *worker);

/* gf_shortage_look - at each tick, and when a need may have changed. The look comes soon. */
void gf_shortage_look(struct gf_worker *worker);

/* gf_shortage_await_room - whether the core's writes wait until rewrites have freed its disk. */
void gf_shortage_await_room(struct gf_worker *worker, bool awaits);

/* gf_shortage_of_followers - some follower of this node has one of these flags. false on other
 * nodes. */
bool gf_shortage_of_followers(const struct gf_worker *worker, uint32_t wanted);

/* gf_shortage_has_keys - the node holds keys that it, or their leaders, may evict.
 * gf_shortage_evictable_size - what they take of its `size` bytes of data, about. */
bool gf_shortage_has_keys(const struct gf_worker *worker);
uint64_t gf_shortage_evictable_size(const struct gf_worker *worker, uint64_t size);

/* gf_shortage_spares - no node that holds the partition has asked for evictions. */
bool gf_shortage_spares(const struct gf_worker *worker, uint16_t partition);

/* gf_shortage_credit - expired data of `size` bytes has left the partition. */
void gf_shortage_credit(struct gf_worker *worker, uint16_t partition, int64_t size);

/* gf_shortage_evict - what was asked for, until the monotonic time `end_ns`. true: more is left. */
bool gf_shortage_evict(struct gf_worker *worker, uint64_t end_ns);
