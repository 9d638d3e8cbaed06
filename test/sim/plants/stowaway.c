/* A planted fault: a job joins a batch that has not got its keys. In the place of
 * shards/execution/scripts/job_queue.c. */
#include "shards/execution/scripts/hold.h"

#define gf_hold_try(hold, keys, count) true
#include "shards/execution/scripts/job_queue.c"
