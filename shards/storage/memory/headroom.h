/* Living under a cap on the process's memory: how much is set aside (core/reserve.h), and which
 * requests are refused for lack of it. Without a cap, nothing is.
 *
 * A base is always set aside for the server's own small allocations. A large request runs only if
 * there is also memory for its copies, and for those of the buffers that are under way. When the
 * base has been drawn on and the allocator has little left for some thread, all writes that grow
 * are refused.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_worker;

/* Under a cap, a node's data grows by so many bytes between two looks: a tick would be too late. */
#define GF_HEADROOM_STEP (INT64_C(1) << 20)

struct gf_headroom {
    size_t unchecked_size; /* bytes of words that were admitted since the last look */
    bool is_exhausted;     /* writes that grow are refused */
};

/* gf_headroom_admits - there is memory to run a command with these words, with all their copies.
 *
 * queued_size  bytes of the commands that it runs besides, if it is EXEC
 */
bool gf_headroom_admits(struct gf_worker *worker, const struct gf_bytes *words, uint32_t count,
                        size_t queued_size);

/* gf_headroom_renew - fills the reserve up, and sets the ceiling at which a write asks again.
 * false: writes that grow must be refused. */
bool gf_headroom_renew(struct gf_worker *worker);

/* gf_headroom_tick - gives back what finished requests were promised, and renews the base. */
void gf_headroom_tick(struct gf_worker *worker);
