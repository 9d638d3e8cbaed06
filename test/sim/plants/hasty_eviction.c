/* A planted fault: a key is evicted under a command that holds it or waits for it. In the place of
 * shards/storage/memory/eviction.c. */
#include "shards/base/partitions/lock.h"

#define gf_locks_free_key(locks, partition, hash)                                                  \
    ((void)(locks), (void)(partition), (void)(hash), true)
#include "shards/storage/memory/eviction.c"
