/* A second replay on a fiber of its own. See retrieval.h. */
#include "shards/storage/log/retrieval.h"

#include "core/alloc.h"
#include "core/fiber.h"
#include "modules/keyspace/cursor.h"
#include "modules/keyspace/heap.h"
#include "raft/reread.h"
#include "shards/base/partitions/hidden.h"
#include "shards/server.h"
#include "shards/storage/log/replay_cold.h"
#include "shards/storage/log/replay_steps.h"
#include "shards/worker.h"

#define SLICE_NS 200000u
#define LOOK_ELEMENTS 128u /* between two looks at the clock */
#define ENTRY_ELEMENTS 2u  /* that take about as long as an empty entry */

struct run {
    struct gf_worker *worker;
    struct gf_retrieval *retrieval;
    struct gf_settle settle;
    struct gf_op turn;
    struct gf_fibers fibers;
    struct gf_fiber *fiber;
    struct gf_replay_fiber replay;
    uint64_t end_ns; /* of the slice */
    struct gf_partition partition;
    _Atomic uint32_t garbage_count;
    /* This run's replay, while the applier's is in gf_worker.replay; and the other way round. Each
     * is used only there, so its lists may point to that place. */
    struct gf_replay other;
};

/* ---- on the fiber ---------------------------------------------------------------------------- */

static void pace_pause(struct gf_pace *pace)
{
    struct gf_worker *worker = gf_worker_of(gf_core_here());
    struct run *run = gf_container(worker->replay.pace, struct run, replay.pace);

    pace->left = LOOK_ELEMENTS;
    if (gf_core_clock_ns(worker->core) < run->end_ns &&
        worker->settings.command_slice_elements == 0)
        return;
    gf_core_defer_once(worker->core, GF_PHASE_WORK, &run->turn);
    gf_fiber_leave(run->fiber);
}

static void replay_begin(struct run *run)
{
    struct gf_worker *worker = run->worker;
    struct gf_partition **partitions = (struct gf_partition **)gf_alloc_zero(
        GF_MEMORY_OTHER, worker->server->router.partitions_count * sizeof(void *));

    partitions[run->partition.id] = &run->partition;
    gf_replay_init(&worker->replay, worker);
    worker->replay.partitions = partitions;
    worker->replay.partition = run->partition.id;
    worker->replay.pace = &run->replay.pace;
    worker->replay.safe = UINT64_MAX;
}

static void replay_end(struct gf_replay *replay)
{
    gf_free(GF_MEMORY_OTHER, (void *)replay->partitions);
    gf_replay_deinit(replay);
}

static bool entry_run(struct run *run, struct gf_bytes entry)
{
    uint32_t steps = 0;

    gf_pace_step(&run->replay.pace, ENTRY_ELEMENTS + (uint32_t)(entry.size / GF_PACE_STEP_SIZE));
    return entry.size == 0 ||
           gf_replay_steps(run->worker, run->partition.id, entry, &steps) == GF_REPLAY_DONE;
}

static bool log_run(struct run *run)
{
    struct gf_worker *worker = run->worker;
    struct gf_reread *reread =
        gf_reread_open(worker->durable.replicas, run->partition.id, &run->turn);
    enum gf_reread_result result = GF_REREAD_WAIT;
    struct gf_play play;

    while (worker->view.role != GF_ROLE_DEPOSED &&
           (result == GF_REREAD_WAIT || result == GF_REREAD_PLAY)) {
        result = gf_reread_next(reread, &play);
        if (result == GF_REREAD_WAIT)
            gf_fiber_leave(run->fiber);
        else if (result == GF_REREAD_PLAY && play.kind != GF_PLAY_ENTRY)
            gf_replay_forget(worker, play.group, play.kind == GF_PLAY_CUT);
        else if (result == GF_REREAD_PLAY && !entry_run(run, play.entry))
            result = GF_REREAD_FAILED;
    }
    gf_reread_close(reread);
    return result == GF_REREAD_END &&
           worker->replay.logs[run->partition.id].state == GF_REPLAY_WHOLE;
}

static void key_take(struct run *run, uint32_t db, struct gf_bytes key)
{
    const struct gf_keyspace_context *context = &run->partition.context;
    struct gf_keyspace *keyspace = run->partition.databases[db];
    struct gf_retrieval *retrieval = run->retrieval;
    uint64_t hash = gf_keyspace_hash(context->hash_seed, key);
    uint64_t now_ms = gf_hidden_keeps_expired(run->worker, db) ? 0 : retrieval->now_ms;
    struct gf_object *object;
    struct gf_retrieved *it;

    if (run->worker->cold) {
        gf_replay_await_room(run->worker);
        gf_replay_await_range(run->worker, keyspace, gf_cursor_of(hash), gf_cursor_of(hash) + 1,
                              now_ms, false);
    }
    object = gf_keyspace_peek(keyspace, hash, key, now_ms);
    gf_fetch_end(&run->replay.fetch);
    if (!object)
        return;
    it = gf_alloc(GF_MEMORY_OTHER, sizeof(*it));
    *it = (struct gf_retrieved){.next = retrieval->found, .db = db, .key = key};
    it->use = context->lfu ? gf_object_frequency(context, object, retrieval->now_ms) : 0;
    gf_keyspace_take(keyspace, hash, object, &it->value, &it->expire_ms);
    retrieval->found = it;
}

static void run_main(void *context)
{
    struct run *run = context;
    struct gf_retrieval *retrieval = run->retrieval;

    replay_begin(run);
    retrieval->has_failed = !log_run(run) || !entry_run(run, retrieval->staged);
    for (uint32_t db = 0; db < run->partition.databases_count; db++) {
        if (!run->partition.databases[db])
            continue;
        for (size_t i = 0; i < retrieval->keys_count && !retrieval->has_failed; i++)
            key_take(run, db, retrieval->keys[i]);
        gf_partition_clear(&run->partition, db);
    }
    while (gf_partition_work(&run->partition, LOOK_ELEMENTS))
        gf_pace_step(&run->replay.pace, LOOK_ELEMENTS);
    replay_end(&run->worker->replay);
}

/* ---- on the core's stack --------------------------------------------------------------------- */

static void replays_exchange(struct run *run)
{
    struct gf_replay replay = run->worker->replay;

    run->worker->replay = run->other;
    run->other = replay;
}

static void run_end(struct run *run)
{
    struct gf_worker *worker = run->worker;

    gf_core_defer_cancel(worker->core, &run->turn);
    gf_fibers_deinit(&run->fibers);
    gf_partition_deinit(&run->partition);
    gf_heap_unpin(worker->heap);
    atomic_fetch_sub(&run->retrieval->pending, 1);
    gf_free(GF_MEMORY_OTHER, run);
}

static void turn_done(struct gf_op *op, int result)
{
    struct run *run = gf_container(op, struct run, turn);

    (void)result; /* always GF_OK */
    if (run->replay.is_waiting)
        return;
    run->end_ns = gf_core_clock_ns(run->worker->core) + SLICE_NS;
    replays_exchange(run);
    if (!run->fiber) {
        if (!gf_fiber_start(&run->fibers, run_main, run, &run->fiber))
            run->retrieval->has_failed = true;
    } else if (gf_fiber_enter(&run->fibers, run->fiber)) {
        run->fiber = NULL;
    }
    replays_exchange(run);
    if (!run->fiber)
        run_end(run);
}

static void log_settled(struct gf_worker *worker, struct gf_settle *settle)
{
    gf_core_defer(worker->core, GF_PHASE_WORK, &gf_container(settle, struct run, settle)->turn);
}

/* The heap is pinned, because it finds the second partition's objects only by a slow search. */
static void start_on_core(struct gf_worker *worker, struct gf_fanout *fanout)
{
    struct gf_retrieval *retrieval = gf_container(fanout, struct gf_retrieval, fanout);
    const struct gf_partition *followed;
    struct run *run;

    if (worker->server->router.owners[retrieval->partition] != worker->core->id)
        return;
    followed = worker->replay.partitions[retrieval->partition];
    run = gf_alloc(GF_MEMORY_OTHER, sizeof(*run));
    *run = (struct run){.worker = worker,
                        .retrieval = retrieval,
                        .settle = {.position = gf_durable_written(worker), .done = log_settled},
                        .turn.done = turn_done,
                        .replay = {.pace = {.left = LOOK_ELEMENTS, .pause = pace_pause},
                                   .stack = &run->fiber,
                                   .wake = &run->turn,
                                   .pins_heap = true}};
    gf_fibers_init(&run->fibers);
    gf_partition_init(&run->partition, followed->id, worker->core->id, followed->databases_count,
                      &followed->context, &run->garbage_count);
    gf_heap_pin(worker->heap);
    if (!gf_durable_wait(worker, &run->settle))
        log_settled(worker, &run->settle);
}

static void start_done(struct gf_worker *worker, struct gf_fanout *fanout)
{
    (void)worker;
    atomic_fetch_sub(&gf_container(fanout, struct gf_retrieval, fanout)->pending, 1);
}

void gf_retrieval_start(struct gf_worker *worker, struct gf_retrieval *retrieval)
{
    atomic_store(&retrieval->pending, 2);
    retrieval->fanout = (struct gf_fanout){.on_core = start_on_core, .done = start_done};
    gf_fanout_start(worker, &retrieval->fanout);
}
