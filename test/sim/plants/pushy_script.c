/* A planted fault: a script takes a key for which a row waits. In the place of
 * shards/execution/txn/participant_locks.c. */
#include "shards/base/partitions/lock.h"

#define gf_locks_has_placed(locks, partition, hash) false
#include "shards/execution/txn/participant_locks.c"
