/* SORT with patterns, on a node with values on disk.
 *
 * Otherwise it has all partitions, and everybody would wait for its reads. As a job, it locks the
 * keys that its patterns can name, like a script's undeclared ones, and then runs on those. In a
 * script or an EXEC, it adds them to the keys of that job.
 */
#pragma once

#include "shards/execution/scripts/call.h"

/* gf_sort_locks_keys - the call is such a SORT, and the hold does not have all keys anyway. */
bool gf_sort_locks_keys(const struct gf_hold *hold, const struct gf_call *call);

/* gf_sort_want_keys - gf_hold_want for each key that it may use; if they are too many, for all. */
enum gf_txn_verdict gf_sort_want_keys(struct gf_batch *batch, const struct gf_call *call);

/* gf_sort_job_run - on the fiber, with the keys that the call names. */
enum gf_txn_verdict gf_sort_job_run(struct gf_batch *batch, struct gf_call *call);
