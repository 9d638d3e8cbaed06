/* Frees expired keys and fields, both while the server runs and while it replays its log.
 *
 * Commands never see expired data. But a command that pauses, or runs on another core, keeps the
 * clock of its start and is logged at its end. Data that it can still see must stay. The times in a
 * log do not show when that ends, so the running server writes an EXPIRED step:
 *
 *     SET a PX 100   SET b PX 100   PERSIST b   EXPIRED 200   SET c ...
 *                                               '-- no later command has seen a time before 200
 *
 * A start removes what had expired by then, never by today's clock, and so needs no more memory
 * than the run did. A script may follow with an earlier time, but only on keys from which it has
 * first removed what had expired (scripts/late_keys.h).
 * A follower does the same as a start, in the background.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_pace;
struct gf_partition;
struct gf_victim;
struct gf_worker;

/* gf_expiry_has_any - some key or field of the partition has an expiry. */
bool gf_expiry_has_any(const struct gf_partition *partition);

/* gf_expiry_is_active - the partition is at home here, and no pause keeps its expired data. */
bool gf_expiry_is_active(const struct gf_worker *worker, uint16_t partition);

/* gf_expiry_slice - removes some of what has expired in a partition that is here
 * (gf_locks_let_tidy). Returns whether there is more to do. */
bool gf_expiry_slice(struct gf_worker *worker, struct gf_partition *partition);

/* gf_expiry_reclaim - memory is short: one slice, in whichever partition of this core has expired
 * data. After a slice that has freed too little for its work, it rests for a moment.
 *
 * Called by  the background, or a command that needs room. That command may have read the clock
 *            and hold no lock, so only what had expired by gf_background.between_commands_ms goes
 * Returns    whether it has removed anything, or has spent the slice on stale deadlines and
 *            has not done so for too long
 */
bool gf_expiry_reclaim(struct gf_worker *worker);

/* gf_expiry_reclaim_key - the same for one key that eviction has sampled. Returns its bytes; 0 if
 * it has not expired, or cannot go as expired now. */
size_t gf_expiry_reclaim_key(struct gf_worker *worker, uint16_t partition,
                             const struct gf_victim *victim);

/* gf_expiry_announce - at each tick. A leader that may have dropped expired data logs EXPIRED for
 * all its partitions, once a second. */
void gf_expiry_announce(struct gf_worker *worker);

/* gf_expiry_finish - removes all that has expired by until_ms, in one go. Nobody uses the
 * partition. Returns how many keys that were. */
uint64_t gf_expiry_finish(struct gf_partition *partition, uint64_t until_ms);

/* gf_expiry_replay - the log says EXPIRED. Nobody is told of the keys that go.
 *
 * read_size  bytes of the partition's log since the last time. The search is in proportion to them
 *            and to what it finds: a start takes no longer because the server ran for long
 * pace       or NULL
 * Returns    how many keys were removed
 */
uint64_t gf_expiry_replay(struct gf_partition *partition, uint64_t until_ms, uint64_t read_size,
                          struct gf_pace *pace);

/* gf_expiry_replay_key - the same for one key, but nothing that has expired is left of it. */
void gf_expiry_replay_key(struct gf_partition *partition, uint32_t db, struct gf_bytes key,
                          uint64_t until_ms, struct gf_pace *pace);
