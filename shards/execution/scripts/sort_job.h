/* SORT with patterns, on a node with values on disk.
 *
 * Otherwise it has all partitions, and everybody would wait for its reads. As a job, it locks the
 * keys that its patterns can name, like a script's undeclared ones, and then runs on those.
 */
#pragma once

#include "shards/execution/scripts/call.h"

/* gf_sort_job_run - on the fiber, with the keys that the call names. */
enum gf_txn_verdict gf_sort_job_run(struct gf_batch *batch, struct gf_call *call);
