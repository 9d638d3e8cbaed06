/* Keeps writers off some keys for a moment, so that the next attempt of a read finds no change.
 *
 * All reads over nodes share these locks, and none waits for one. No read relies on them either,
 * because it still checks its stamps. So a timer ends them, all of a core at once, and a node that
 * hangs cannot keep them.
 */
#pragma once

#include <stdint.h>

#include "core/buf.h"
#include "core/timer.h"

struct gf_worker;

/* Of one core; zeroed at first. */
struct gf_read_locks {
    struct gf_buf hashes;     /* uint64_t, of the keys that are locked */
    struct gf_buf partitions; /* uint16_t, of the same */
    uint64_t since_ns;
    uint64_t end_ns;
    struct gf_timer timer;
};

/* gf_read_locks_take - those of these keys that are free. They are released after lock_us, unless
 * another read needs longer; and a tenth of an election timeout after the first, at the latest. */
void gf_read_locks_take(struct gf_worker *worker, const uint16_t *partitions,
                        const uint64_t *hashes, uint32_t count, uint32_t lock_us);

/* gf_read_locks_release - now. */
void gf_read_locks_release(struct gf_worker *worker);
