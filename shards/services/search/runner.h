/* One core's task for a query, with its limits: time, steps and memory.
 *
 * The limits are checked after each pause. Every failure, whatever its cause, is the error of
 * `work`.
 */
#pragma once

#include "modules/query/work.h"
#include "shards/services/indexes/instance.h"

/* The origin begins again after this error. A client sees it only if that does not help. */
#define GF_SEARCH_UNSETTLED "CLUSTERDOWN not every partition can be searched now"

/* Embedded in its owner, who zeroes it and sets task.main, task.done and `why_stop`. */
struct gf_runner {
    struct gf_task task;
    const char *(*why_stop)(struct gf_runner *runner); /* an error; or NULL */
    struct gf_work work;
    uint64_t size_max;     /* bytes that the work was given */
    uint64_t held_size;    /* bytes that the query holds beside its work */
    uint64_t counted_size; /* its share of gf_searches.used_size */

    const struct gf_instance *entered; /* whose gate it is inside; or NULL */
    uint64_t blocks_since_ns;          /* other queries have waited at that gate; or 0 */
};

/* gf_runner_start - the task begins with a full budget. gf_runner_end - first in task.done. */
void gf_runner_start(struct gf_runner *runner, struct gf_worker *worker);
void gf_runner_end(struct gf_runner *runner);

/* gf_runner_renew - a full budget, and no error. */
void gf_runner_renew(struct gf_runner *runner);

/* gf_runner_wait - until gf_task_wake, or a short time. Returns whether the work may go on. */
bool gf_runner_wait(struct gf_runner *runner);

/* gf_runner_fail - gf_work_fail with a whole text. Returns false. */
bool gf_runner_fail(struct gf_runner *runner, const char *error);
