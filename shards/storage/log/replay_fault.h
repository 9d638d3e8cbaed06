/* Names the step of the log that fails, or that crashes the process. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "shards/storage/log/entry.h"

struct gf_worker;

#define GF_QUOTED_SIZE(size) (4 * (size) + 3)

/* Where a replay is. It lies on the stack of the loop over an entry's steps. */
struct gf_replay_step {
    struct gf_bytes entry; /* or the part of a joint */
    const struct gf_entry_reader *reader;
    enum gf_entry_result what; /* GF_ENTRY_END: it is between two steps */
    uint32_t number;           /* of the step in `entry`, from 0 */
    uint64_t hash;             /* of `entry`; 0 until a salvage needs it */
    size_t refusals;           /* gf_reserve_refusals when `entry` began */
};

/* gf_replay_quote - a key as redis-cli reads it, into GF_QUOTED_SIZE bytes. Returns `text`. */
const char *gf_replay_quote(struct gf_bytes key, char *text);

/* gf_replay_lacks_memory - the current step has failed, and may run with more memory. A type's
 * loader does not say why it fails. */
bool gf_replay_lacks_memory(const struct gf_worker *worker);

/* gf_replay_blame - describes the current step in gf_replay.culprit, unless that has one. A lack of
 * memory replaces any other reason in gf_replay.refused. */
void gf_replay_blame(struct gf_worker *worker);

/* gf_replay_crashed - for gf_crash_watch. Silent unless this thread was replaying or freeing. */
void gf_replay_crashed(int signal_number);
