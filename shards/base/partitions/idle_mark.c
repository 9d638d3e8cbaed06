/* Finds a partition's earliest expiry. See idle_mark.h. */
#include "shards/base/partitions/idle_mark.h"

#include "modules/keyspace/expired.h"
#include "shards/base/partitions/lock.h"

struct gf_idle_mark gf_idle_mark_take(const struct gf_partition *partition,
                                      const struct gf_locks *locks)
{
    struct gf_idle_mark mark = {
        .accesses = atomic_load_explicit(&partition->accesses, memory_order_relaxed),
        .live_ms = UINT64_MAX};

    /* A command that holds a lock may go on without another access. */
    if (!gf_locks_is_quiet(locks, partition->id))
        return (struct gf_idle_mark){0};
    for (uint32_t db = 0; db < partition->databases_count; db++) {
        const struct gf_keyspace *keyspace = partition->databases[db];
        uint64_t live_ms;

        if (!keyspace)
            continue;
        /* No table knows when the fields of its values expire. */
        live_ms = gf_keyspace_going_count(keyspace) > 0 ? 0 : gf_keyspace_all_live_ms(keyspace);
        mark.live_ms = live_ms < mark.live_ms ? live_ms : mark.live_ms;
    }
    return mark;
}
