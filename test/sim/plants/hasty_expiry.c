/* A planted fault: a key expires under a row that waits for it. In the place of
 * shards/storage/memory/expiry.c. */
#include "shards/base/partitions/lock.h"

#define gf_locks_held_since(locks, partition, now_ms) (now_ms)
#include "shards/storage/memory/expiry.c"
