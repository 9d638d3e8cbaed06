/* A planted fault: the rows of an EXEC leave without the latch. In the place of
 * shards/execution/requests/batch_exec.c. */
#include "shards/execution/requests/batch_fill.h"

#define gf_batch_latch(batching, writes) true
#define GF_BATCHED_LATCHED 0
#include "shards/execution/requests/batch_exec.c"
