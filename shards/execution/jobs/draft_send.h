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
#include <stdint.h>

#include "core/buf.h"
#include "core/bytes.h"
#include "shards/base/partitions/outbox.h"

struct gf_exec;
struct gf_value;
struct gf_worker;

/* A message; it lives on the command's fiber. */
struct gf_draft_batch {
    struct gf_outgoing outgoing; /* first */
    uint16_t partition;
    struct gf_buf entry; /* DRAFT steps; empty: it only asks. Owned */
    bool must_wait;      /* the answer */
    bool is_out;         /* the home core's */
};

/* gf_draft_send - gf_store_events.may_store. Leaves the draft in the command's gf_slice. */
bool gf_draft_send(struct gf_exec *x, struct gf_bytes key, const struct gf_value *value,
                   bool is_moved);

void gf_draft_batch_arrive(struct gf_worker *worker, struct gf_draft_batch *batch);
void gf_draft_batch_home(struct gf_worker *worker, struct gf_draft_batch *batch);
