/* A planted fault: a key expires while a row holds it or waits for it. In the place of
 * shards/base/partitions/lock.c. */
#include "shards/base/partitions/lock.h"

#define gf_locks_held_since locks_held_since_honest
uint64_t gf_locks_held_since(const struct gf_locks *locks, uint32_t id, uint64_t now_ms);
#include "shards/base/partitions/lock.c"
#undef gf_locks_held_since

uint64_t gf_locks_held_since(const struct gf_locks *locks, uint32_t id, uint64_t now_ms)
{
    (void)locks;
    (void)id;
    return now_ms;
}
