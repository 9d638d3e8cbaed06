/* A planted fault: a row passes the queue of its key. In the place of
 * shards/execution/batches/batch_run.c. */
#include "shards/base/partitions/lock.h"

#define gf_locks_would(locks, claim)                                                               \
    ((claim)->count == 1 ? !gf_locks_is_away(locks, (claim)->partitions[0])                        \
                         : gf_locks_would(locks, claim))
#include "shards/execution/batches/batch_run.c"
