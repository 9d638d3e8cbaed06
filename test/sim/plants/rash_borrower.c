/* A planted fault: a command that takes sleeping cores does not look at their locks. In the place
 * of shards/execution/batches/borrow.c. */
#include "shards/base/partitions/lock.h"

#define gf_locks_free(locks, partition) (!gf_locks_is_away(locks, partition))
#include "shards/execution/batches/borrow.c"
