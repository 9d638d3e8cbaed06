/* A planted fault: the part of a batched read passes every lock on its keys. In the place of
 * shards/execution/requests/batch_run.c. */
#include "shards/base/partitions/lock.h"

#define gf_locks_only_read(locks, partition, hash) (!gf_locks_is_away(locks, partition))
#include "shards/execution/requests/batch_run.c"
