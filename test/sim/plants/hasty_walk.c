/* A planted fault: a rewrite walks over keys that are locked, whose changes are not in the log yet.
 * In the place of shards/base/partitions/lock.c. */
#define gf_locks_next_held locks_next_held_honest
#include "shards/base/partitions/lock.c"
#undef gf_locks_next_held

bool gf_locks_next_held(const struct gf_locks *locks, uint32_t partition, uint64_t from,
                        uint64_t *ret_hash);

bool gf_locks_next_held(const struct gf_locks *locks, uint32_t partition, uint64_t from,
                        uint64_t *ret_hash)
{
    (void)from;
    return locks_next_held_honest(locks, partition, UINT64_MAX, ret_hash);
}
