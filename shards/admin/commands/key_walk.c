/* One step through the keys of a partition. See key_walk.h. */
#include "shards/admin/commands/key_walk.h"

#include "modules/keyspace/cursor.h"
#include "modules/keyspace/heap.h"
#include "modules/keyspace/keyspace.h"
#include "shards/execution/dispatch/session.h"
#include "shards/server.h"
#include "shards/worker.h"

#define PATIENCE_NS UINT64_C(10000000000) /* long commands on one key may follow without end */
#define STEP_KEYS 1024                    /* their slots take about 50 microseconds */

struct gf_key_walk gf_key_walk_of(struct gf_exec *x, uint32_t partition)
{
    return (struct gf_key_walk){
        .partition = partition,
        .db = x->db,
        .caller = gf_scripts_caller(gf_session_of(x)->conn),
    };
}

struct step {
    const struct gf_worker *worker;
    struct gf_key_walk *walk;
    void (*visit)(void *context, struct gf_object *object);
    void *context;
    bool has_stopped; /* at walk->cursor */
    bool has_ended;   /* at walk->end */
};

static uint64_t hash_of(const struct gf_worker *worker, const struct gf_object *object)
{
    return gf_keyspace_hash(worker->server->hash_seed, gf_object_key(object));
}

/* A command that pauses has pinned the heap, and may be in the middle of a value that it locks. */
static bool key_visit(void *context, struct gf_object *object)
{
    struct step *step = context;
    const struct gf_worker *worker = step->worker;

    if (step->walk->end != 0 && gf_cursor_of(hash_of(worker, object)) >= step->walk->end) {
        step->has_ended = true;
        return false;
    }
    if (!step->has_stopped && step->walk->reads_values && worker->heap->pinned > 0 &&
        (object->flags & GF_OBJECT_POINTER) && !step->walk->caller.has_all_keys) {
        uint64_t hash = hash_of(worker, object);

        step->has_stopped = gf_locks_has_holder(&worker->locks, hash);
        step->walk->cursor = gf_cursor_of(hash);
    }
    if (step->has_stopped)
        return false;
    step->walk->stopped_ns = 0;
    step->visit(step->context, object);
    return true;
}

static bool walk_gives_up(const struct gf_worker *worker, struct gf_key_walk *walk)
{
    if (walk->stopped_ns == 0)
        walk->stopped_ns = worker->core->now_ns;
    walk->gave_up = worker->core->now_ns - walk->stopped_ns > PATIENCE_NS;
    return walk->gave_up;
}

bool gf_key_walk_step(struct gf_worker *worker, struct gf_key_walk *walk,
                      void (*visit)(void *context, struct gf_object *object), void *context)
{
    const struct gf_partition *partition = worker->partitions[walk->partition];
    uint64_t now_ms =
        walk->caller.has_all_keys ? walk->caller.now_ms : gf_core_now_ms(worker->core);
    struct gf_keyspace *keyspace;
    struct step step = {.worker = worker, .walk = walk, .visit = visit, .context = context};
    uint64_t next = 0;

    if (!walk->caller.has_all_keys && gf_locks_is_away(&worker->locks, walk->partition))
        return false; /* a later round finds it back */
    keyspace = partition->databases[walk->db];
    if (keyspace)
        next = gf_keyspace_scan_while(keyspace, walk->cursor, STEP_KEYS, now_ms, key_visit, &step);
    if (step.has_stopped)
        return walk_gives_up(worker, walk);
    walk->cursor = step.has_ended ? 0 : next;
    return walk->cursor == 0;
}
