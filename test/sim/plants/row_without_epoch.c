/* A planted fault: the epoch of a set ends before its queued writes have run. In the place of
 * shards/execution/batches/batch_run.c. */
#include "shards/execution/batches/batch_set.h"

#define GF_BATCHED_TIED 0
#include "shards/execution/batches/batch_run.c"
