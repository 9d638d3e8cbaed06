/* A planted fault: a row that has to wait is first in the queues of its keys. In the place of
 * shards/execution/jobs/request_run.c. */
#include "shards/base/partitions/lock.h"

#define gf_locks_claim(locks, claim)                                                               \
    ((claim)->is_first |= (claim)->is_placed, gf_locks_claim(locks, claim))
#include "shards/execution/jobs/request_run.c"
