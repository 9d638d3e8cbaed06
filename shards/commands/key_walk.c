/* One step through the keys of a partition. See key_walk.h. */
#include "shards/commands/key_walk.h"

#include "modules/keyspace/keyspace.h"
#include "shards/requests/session.h"
#include "shards/worker.h"

#define MISSES_MAX 200u
#define STEP_KEYS 1024 /* their slots take about 50 microseconds */

struct gf_key_walk gf_key_walk_of(struct gf_exec *x, uint32_t partition)
{
    return (struct gf_key_walk){
        .partition = partition,
        .db = x->db,
        .caller = gf_scripts_caller(gf_session_of(x)->conn),
        .queued = gf_session_of(x)->queued,
    };
}

bool gf_key_walk_step(struct gf_worker *worker, struct gf_key_walk *walk,
                      void (*visit)(void *context, struct gf_object *object), void *context)
{
    const struct gf_partition *partition = worker->partitions[walk->partition];
    uint64_t now_ms =
        walk->caller.has_all_keys ? walk->caller.now_us / 1000 : gf_core_now_ms(worker->core);
    struct gf_keyspace *keyspace;

    if (!walk->caller.has_all_keys && gf_locks_is_away(&worker->locks, walk->partition) &&
        !(walk->queued && partition->owner == worker->core->id)) {
        /* A later round finds it back, unless the transaction that asks has borrowed it. */
        walk->gave_up = walk->queued && ++walk->misses == MISSES_MAX;
        return walk->gave_up;
    }
    keyspace = partition->databases[walk->db];
    walk->cursor =
        keyspace ? gf_keyspace_scan(keyspace, walk->cursor, STEP_KEYS, now_ms, visit, context) : 0;
    return walk->cursor == 0;
}
