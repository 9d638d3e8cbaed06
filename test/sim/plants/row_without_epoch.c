/* A planted fault: the epoch of a set ends before its queued writes have run. In the place of
 * shards/execution/requests/batch_run.c. */
#include "shards/execution/requests/batch_set.h"

#define gf_batch_set_of(batch) (&(struct gf_batch_set){.is_in_epoch = false})
#include "shards/execution/requests/batch_run.c"
