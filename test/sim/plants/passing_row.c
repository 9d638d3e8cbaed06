/* A planted fault: a row passes the queue of its key. In the place of
 * shards/execution/requests/batch_run.c. */
#include "shards/execution/requests/row_queue.h"

#define gf_row_is_queued_at(worker, hash) ((void)(worker), (void)(hash), false)
#define gf_locks_has_holder(locks, hash) false
#include "shards/execution/requests/batch_run.c"
