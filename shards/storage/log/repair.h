/* Replaces a partition whose data is wrong on this node: from its log, or by a copy from its
 * leader.
 *
 *     SOUND <-> DOUBTED -----> REPLAYING --> SOUND     a leader has not won a dispute (dispute.h)
 *       |                      ^  |
 *       +-----> DISSENTING ----'<-'                    a digest differs, and no verdict comes
 *       |        ^    |  '-----------------> SOUND     it wins, or a later pass agrees
 *       +-> INCOMPLETE|                                an entry fails, until it can vote (supply.h)
 *       |        |    v
 *       +--------|-> SUSPECT --+--> REWOUND --> LOADING --> SOUND
 *       |        '-------------+     the leader has rewritten the partition behind the bad entry
 *       '----------> FAILED ---'     (raft/refresh.h)
 *
 * A DISSENTING or SUSPECT partition can be elected, because its log may be the longest. But it is
 * not served. If all connected copies are wrong too, it becomes KEPT, and SOUND once it has
 * rewritten itself.
 *
 * The node counts as broken (gf_apply.is_broken) only when no copy is in sight, the copy fails
 * too, or it has to hand over to a better copy. A broken node loses its partitions, and it may
 * have the last good copy of one of them.
 *
 * A partition that goes wrong again waits longer each time before it asks.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "shards/storage/log/replay.h"

struct gf_opinion;
struct gf_play;
struct gf_worker;

void gf_repair_start(struct gf_worker *worker);
void gf_repair_stop(struct gf_worker *worker);
void gf_repair_tick(struct gf_worker *worker);

/* gf_repair_suspect - the partition may differ from its leader's since the entry at `index`. If
 * this node serves it, it makes the copy itself. */
void gf_repair_suspect(struct gf_worker *worker, uint16_t partition, uint64_t index);

/* gf_repair_doubt - this node serves the partition, and is to rebuild it. If it is outvoted, it
 * first tries to hand over. Otherwise it is deposed (gf_apply.must_resign). */
void gf_repair_doubt(struct gf_worker *worker, uint16_t partition, bool is_outvoted);

/* gf_repair_take_back_doubt - it still serves, and the others need its keys. */
void gf_repair_take_back_doubt(struct gf_worker *worker, uint16_t partition);

/* For the replay of a DIGEST (scrub.h), which keeps the opinion, apart from its stance.
 *
 * Once a digest has differed, the file `differs-N` says so until the repair is over. A start checks
 * the digests in the log of such a partition, and so finds whether it still differs. */
bool gf_repair_may_compare(const struct gf_worker *worker, uint16_t partition);
struct gf_opinion *gf_repair_opinion(struct gf_worker *worker, uint16_t partition);
void gf_repair_note_step(struct gf_worker *worker, uint16_t partition, uint32_t db, bool differs);
void gf_repair_note_verdict(struct gf_worker *worker, uint16_t partition, uint32_t pass,
                            uint32_t deviation);

/* gf_repair_guard - a gf_replay_guard: sets the keys of a failed step aside, if the leader can
 * supply them. gf_repair_lacks_keys - some are still aside. */
bool gf_repair_guard(struct gf_worker *worker, struct gf_partition_space *space,
                     gf_replay_run *run);
bool gf_repair_lacks_keys(const struct gf_worker *worker, uint16_t partition);

/* gf_repair_fail - that entry cannot be passed over. Empties the partition, which nobody reads. */
void gf_repair_fail(struct gf_worker *worker, uint16_t partition, uint64_t index);

/* gf_repair_admits - called once for all that is played. false: it is to be discarded. */
bool gf_repair_admits(struct gf_worker *worker, const struct gf_play *play);

bool gf_repair_is_sound(const struct gf_worker *worker, uint16_t partition);

/* gf_repair_bars_serving - another copy may be better. gf_repair_bars_any - of this core's. */
bool gf_repair_bars_serving(const struct gf_worker *worker, uint16_t partition);
bool gf_repair_bars_any(const struct gf_worker *worker);

/* gf_repair_rebuilds_any - a partition of this core is being rebuilt from its log, or soon will be.
 * Unlike the wait for a verdict or a copy, that needs no room for a rewrite. */
bool gf_repair_rebuilds_any(const struct gf_worker *worker);

/* gf_repair_awaits_copy - of a partition that this core holds, and does not serve. */
bool gf_repair_awaits_copy(const struct gf_worker *worker);
