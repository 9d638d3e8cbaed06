/* Rows that wait for their keys.
 *
 * A *row* is a command in a batch, or its part for one core (batching.h). It takes effect at the
 * number of its set, because the other rows of its command or EXEC do. A row that cannot run then
 * is queued: it needs slices or values from disk, or one of its keys has a queue.
 *
 * A queued row locks all its keys at once, beside the rows before it, and keeps the time of its
 * set. So nobody else sees or expires those keys until it has run. All cores queue by number, and a
 * row waits only for its own core, so rows cannot wait in a circle.
 *
 *   BEHIND -> READY    [gf_row_end]     the last earlier row on its keys has ended
 *   READY  -> RUNNING  [row_granted]    its partitions are here; it runs like any request
 *
 * A request that has to pause on free keys of one core becomes the first row on them. So neither a
 * long command nor a value on disk keeps the latch from others.
 *
 * Rows are queued only while the latch allows it. So no other claim is ahead of one.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/driver.h"
#include "core/list.h"
#include "shards/base/partitions/lock.h"

struct gf_core_batch;
struct gf_request;
struct gf_worker;

enum gf_row_state { GF_ROW_BEHIND, GF_ROW_READY, GF_ROW_RUNNING };

/* What a row brings from its batch. */
struct gf_row_origin {
    struct gf_core_batch *batch; /* that waits for it; NULL: it goes home like any request */
    uint32_t index;              /* of its result there */
    uint32_t others_count;       /* of a part: the other parts of its command */
    bool is_part;                /* as in struct gf_run */
    bool admitted;               /* the same */
    bool needs_epoch;            /* it writes in the epoch of its set */
    bool has_postponed;          /* it has run, and has asked for slices */
};

/* Made by the owner core. If a batch waits for it, it goes home with its request. */
struct gf_row {
    struct gf_row_origin origin;
    struct gf_request *request;
    uint64_t now_ms;
    enum gf_row_state state;
    uint32_t earlier_count; /* its keys on which an earlier row has not ended */
    struct gf_link link;    /* gf_row_queue.ready */
    struct gf_claim claim;  /* while it waits for its partitions */
    struct gf_row *later[]; /* for each of its keys: the next row there; or NULL */
};

/* Of one core. */
struct gf_row_queue {
    struct gf_worker *worker;
    struct gf_list ready; /* gf_row.link, oldest first */
    struct gf_op start;   /* deferred while there are any */
};

void gf_row_queue_init(struct gf_row_queue *queue, struct gf_worker *worker);

/* gf_row_is_queued_at - some row has this key, and has not ended. */
bool gf_row_is_queued_at(const struct gf_worker *worker, uint64_t hash);

/* gf_row_may_pass_blocked - a client is blocked in one of these partitions. It could not be served
 * between the rows of a queue, so a request that pauses there takes a lock instead. */
bool gf_row_may_pass_blocked(const struct gf_worker *worker, const uint16_t *partitions,
                             uint32_t count);

/* gf_row_add - queues a request that has its keys and words. It never runs within this call. */
void gf_row_add(struct gf_worker *worker, struct gf_request *request,
                const struct gf_row_origin *origin);

/* gf_row_begin - the same for a request whose keys are free, and which the caller runs. */
void gf_row_begin(struct gf_worker *worker, struct gf_request *request);

/* gf_row_end - it has run, and is about to unlock its keys. */
void gf_row_end(struct gf_worker *worker, struct gf_row *row);
