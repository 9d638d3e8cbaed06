/* The keys that a replay has set aside, because a step on them has failed.
 *
 * Such a key is removed, and later commands that use it are passed over. What those would have
 * written is set aside, too. A key comes back when the log replaces or deletes all of it.
 *
 * A salvage gives up what is left in the end (salvage.h). A follower asks its leader for it
 * (supply.h). Functions without a partition are about gf_replay.step.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/list.h"
#include "shards/base/partitions/key_table.h"
#include "shards/storage/log/replay.h"

struct gf_quarantined {
    struct gf_key_node node; /* first; SWAPDB changes its `db` */
    struct gf_link link;
};

/* gf_quarantine_start - from now on all steps go through `guard`. */
void gf_quarantine_start(struct gf_replay *replay, gf_replay_guard *guard);
void gf_quarantine_stop(struct gf_replay *replay);

enum gf_quarantine_result {
    GF_QUARANTINE_RAN,
    GF_QUARANTINE_DEPENDS, /* it has not run, because it uses a key that is set aside */
    GF_QUARANTINE_FAILED,
};

/* gf_quarantine_try - for a guard: gives the step to `run`, if it can. */
enum gf_quarantine_result gf_quarantine_try(struct gf_worker *worker,
                                            struct gf_partition_space *space, gf_replay_run *run);

/* gf_quarantine_add_step - sets aside what the step would have written. Returns whether it has
 * found a key. That of an unknown command is taken to come first. */
bool gf_quarantine_add_step(struct gf_worker *worker);

/* The rest also works without a quarantine. */

uint32_t gf_quarantine_count(const struct gf_replay *replay, uint16_t partition);

/* gf_quarantine_next - the key behind `key`; after NULL the first. NULL: there is none. */
struct gf_quarantined *gf_quarantine_next(const struct gf_replay *replay, uint16_t partition,
                                          const struct gf_quarantined *key);

/* gf_quarantine_release - the partition is right as it is for that key, which is freed.
 * gf_quarantine_forget - ... for all keys. */
void gf_quarantine_release(struct gf_replay *replay, uint16_t partition,
                           struct gf_quarantined *key);
void gf_quarantine_forget(struct gf_replay *replay, uint16_t partition);
