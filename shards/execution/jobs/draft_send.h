/* Writes a draft (log/draft.h) from the fiber of its command, in one batch for each slice.
 *
 *     the command's core                        the core that owns the destination's log
 *     make pieces until the slice is over
 *     send them, and pause  ------------------> append them
 *       <-------------------------------------- must the next ones wait for the disk?
 *     if so: rest, and ask again
 *
 * So the pieces take no more memory than one batch, and a few megabytes that wait for the disk.
 */
#pragma once

#include <stdbool.h>

#include "core/bytes.h"

struct gf_exec;
struct gf_value;

/* gf_draft_send - gf_store_events.may_store. Leaves the draft in the command's gf_slice. */
bool gf_draft_send(struct gf_exec *x, struct gf_bytes key, const struct gf_value *value,
                   bool is_moved);
