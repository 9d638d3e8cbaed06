/* What a request knows of its place in the node's order (batching.h). Zeroed: it has none yet. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "shards/base/partitions/moment.h"

struct gf_core_batch;
struct gf_exec_rows;
struct gf_request;

struct gf_row {
    uint64_t now_ms;             /* it has had to wait or pause, and keeps this time; or 0 */
    struct gf_late_moment late;  /* ... and this moment */
    struct gf_core_batch *batch; /* whose set waits for it; or NULL */
    struct gf_exec_rows *exec;   /* that has locked its keys (exec_rows.h); or NULL ... */
    struct gf_request *next;     /* ... and runs this one next */
    uint8_t others_count;        /* of a part: the other parts of its command */
    bool is_placed;              /* its set has met no intent */
    bool is_part;                /* as in struct gf_run */
    bool is_in_exec;             /* so nothing may refuse it */
    bool needs_epoch;            /* it writes in the epoch of its set */
    bool has_postponed;          /* it has run in its batch, and has asked for slices */
    bool is_rider;               /* its home has made the request, and the set carries it ... */
    bool is_arriving;            /* ... back, too, if it ends before this is cleared */
};
