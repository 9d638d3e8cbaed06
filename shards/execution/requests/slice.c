/* The scheduler of long commands: each turn, the one that has waited longest gets a slice. */
#include "shards/execution/requests/slice.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "core/random.h"
#include "modules/keyspace/heap.h"
#include "modules/keyspace/keyspace.h"
#include "modules/keyspace/stub.h"
#include "modules/registry.h"
#include "shards/base/stats/timing.h"
#include "shards/execution/requests/draft_send.h"
#include "shards/execution/requests/execute.h"
#include "shards/execution/requests/plan.h"
#include "shards/execution/requests/request.h"
#include "shards/server.h"
#include "shards/storage/cold/command.h"
#include "shards/worker.h"

#define KEYS_INSIDE 32

/* A request that runs in slices. */
struct gf_sliced {
    struct gf_slice pace;
    struct gf_link link;
    struct gf_request *request;
    struct gf_fiber *fiber;
    struct gf_reply reply;
    struct gf_run run;
    struct gf_claim claim; /* until its partitions are here               */
    uint64_t rest_ns;      /* before its next slice               */
    struct gf_timer rest;
};

/* ---- worth it? ----------------------------------------------------------------------------- */

/* About how many elements a command has to go through. */
static uint64_t key_elements(const struct gf_worker *worker, const struct gf_command *command,
                             const struct gf_partition *partition, uint32_t db, uint64_t hash,
                             struct gf_bytes key)
{
    const struct gf_type *type;
    const struct gf_object *object = NULL;

    gf_core_assert_here(partition->owner);
    if (partition->databases[db])
        object =
            gf_keyspace_peek_key(partition->databases[db], hash, key, gf_core_now_ms(worker->core));
    if (!object)
        return 0;
    type = gf_registry_types(worker->plugins->registry)[gf_object_type(object)];
    return command->flags & GF_WRITE ? gf_type_copy_steps(type, object)
                                     : gf_type_steps(type, object);
}

bool gf_slice_plan_is_worth(const struct gf_worker *worker, struct gf_plan *plan, uint32_t db)
{
    const uint64_t *hashes = gf_plan_hashes(plan);
    uint64_t elements = 0;

    if (!hashes)
        return false;
    if (GF_UNLIKELY(worker->settings.command_slice_elements > 0))
        return true;
    for (uint32_t i = 0; i < plan->keys_count && elements <= GF_SLICE_ELEMENTS; i++)
        elements += key_elements(worker, plan->command, worker->partitions[plan->partitions[i]], db,
                                 hashes[i], plan->words[plan->key_words[i]]);
    return elements > GF_SLICE_ELEMENTS;
}

bool gf_slice_is_worth(const struct gf_worker *worker, const struct gf_command *command,
                       uint32_t db, const struct gf_bytes *words, uint32_t count)
{
    const struct gf_server *server = worker->server;
    uint32_t inside[KEYS_INSIDE];
    uint32_t *indexes = inside;
    uint64_t elements = 0;
    uint32_t keys;

    if (command->flags & GF_ALL_KEYS)
        return gf_cold_is_walked_by(worker, command);
    if (GF_UNLIKELY(worker->settings.command_slice_elements > 0))
        return true;
    if (worker->cold && command->finds_more && command->finds_more(words, count))
        return true; /* it may have to pause for the disk */
    if (count > KEYS_INSIDE)
        indexes = gf_alloc(GF_MEMORY_OTHER, count * sizeof(*indexes));
    keys = gf_command_keys(command, words, count, indexes, count);
    for (uint32_t i = 0; i < keys && elements <= GF_SLICE_ELEMENTS; i++) {
        struct gf_bytes key = words[indexes[i]];

        elements += key_elements(worker, command,
                                 worker->partitions[gf_router_partition(&server->router, key)], db,
                                 gf_keyspace_hash(server->hash_seed, key), key);
    }
    if (indexes != inside)
        gf_free(GF_MEMORY_OTHER, indexes);
    return elements > GF_SLICE_ELEMENTS;
}

/* ---- on the fiber -------------------------------------------------------------------------- */

static void slice_yield(struct gf_slice *pace, uint64_t rest_ns)
{
    struct gf_sliced *slice = gf_container(pace, struct gf_sliced, pace);

    slice->rest_ns = rest_ns;
    gf_fiber_leave(slice->fiber);
}

static void slice_main(void *context)
{
    struct gf_sliced *slice = context;

    gf_run_command(slice->pace.worker, &slice->run);
}

/* ---- on the core's stack ------------------------------------------------------------------- */

static void slice_queue(struct gf_worker *worker, struct gf_sliced *slice)
{
    gf_list_push_back(&worker->slicing.waiting, &slice->link);
    if (!gf_op_is_deferred(&worker->slicing.op))
        gf_core_defer(worker->core, GF_PHASE_WORK, &worker->slicing.op);
}

static void slice_rested(struct gf_timer *timer)
{
    struct gf_sliced *slice = gf_container(timer, struct gf_sliced, rest);

    slice->pace.worker->slicing.resting_count--;
    slice_queue(slice->pace.worker, slice);
}

/* It goes on later. */
static void slice_wait(struct gf_worker *worker, struct gf_sliced *slice)
{
    if (slice->rest_ns > 0) {
        worker->slicing.resting_count++;
        slice->rest.fired = slice_rested;
        gf_timer_start(worker->core, &slice->rest, slice->rest_ns);
    } else {
        slice_queue(worker, slice);
    }
    gf_request_let_others_read(worker, slice->request);
}

static void slice_destroy(struct gf_sliced *slice)
{
    struct gf_request *request = slice->request;

    request->duration_ns += slice->run.duration_ns;
    gf_request_wait_for(request, slice->run.position);
    if (slice->run.wait)
        gf_waiters_ran_in_slices(slice->pace.worker, request);
    request->state = GF_REQUEST_DONE;
    gf_embargo_logged(slice->pace.worker, &slice->pace);
    gf_heap_unpin(slice->pace.worker->heap);
    gf_free(GF_MEMORY_OTHER, slice);
}

bool gf_slice_run(struct gf_worker *worker, struct gf_request *request)
{
    struct gf_sliced *slice = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*slice));
    bool started;

    slice->pace.worker = worker;
    slice->request = request;
    gf_request_make_run(worker, request, &slice->reply, &slice->run);
    slice->run.slice = &slice->pace;
    slice->run.wait = gf_waiters_wait_in_slices(request);
    slice->pace.yield = slice_yield;
    slice->pace.now_ms = slice->run.now_ms ? slice->run.now_ms : gf_core_now_ms(worker->core);
    slice->run.postponed = gf_command_may_postpone(request->command);
    gf_heap_pin(worker->heap);
    gf_slice_begin(&slice->pace);
    started = gf_fiber_start(&worker->slicing.fibers, slice_main, slice, &slice->fiber);
    gf_slice_end(&slice->pace);
    if (!started) {
        slice->run.slice = NULL; /* in one go */
        slice_main(slice);
    }
    if (slice->fiber) {
        atomic_fetch_add(&worker->server->slices_count, 1);
        slice_wait(worker, slice);
        return false;
    }
    slice_destroy(slice);
    return true;
}

/* It has its partitions between its slices, too: nobody else can have taken them. */
static bool slice_has_whole(const struct gf_sliced *slice)
{
    const struct gf_claim *claim = &slice->request->claim;

    return !claim->hashes && !claim->reads;
}

/* It holds keys of this core, or reads, in partitions that a job may have taken
 * for a slice of its own. */
static bool slice_is_away(const struct gf_worker *worker, const struct gf_sliced *slice)
{
    const struct gf_request *request = slice->request;

    for (uint32_t i = 0; i < request->partitions_count; i++) {
        if (gf_locks_is_away(&worker->locks, request->partitions[i]))
            return true;
    }
    return false;
}

static void slice_go(struct gf_worker *worker, struct gf_sliced *slice)
{
    struct gf_request *request = slice->request;
    bool ended;

    GF_ASSERT(slice_has_whole(slice) || !slice_is_away(worker, slice));
    gf_slice_begin(&slice->pace);
    ended = gf_fiber_enter(&worker->slicing.fibers, slice->fiber);
    gf_slice_end(&slice->pace);
    if (!ended) {
        slice_wait(worker, slice);
        return;
    }
    atomic_fetch_sub(&worker->server->slices_count, 1);
    slice_destroy(slice);
    gf_request_ran(worker, request);
}

static void slice_granted(struct gf_claim *claim)
{
    slice_go(gf_worker_of(gf_core_here()), gf_container(claim, struct gf_sliced, claim));
}

/* With keys of this core: as soon as their partitions are here. */
static void slice_go_here(struct gf_worker *worker, struct gf_sliced *slice)
{
    const struct gf_request *request = slice->request;

    slice->claim = (struct gf_claim){
        .partitions = request->partitions,
        .count = request->partitions_count,
        .takes = true,
        .granted = slice_granted,
    };
    if (gf_locks_claim(&worker->locks, &slice->claim))
        slice_go(worker, slice);
}

/* The next one's turn. */
static void slicing_done(struct gf_op *op, int result)
{
    struct gf_slicing *slicing = gf_container(op, struct gf_slicing, op);
    struct gf_worker *worker = gf_container(slicing, struct gf_worker, slicing);
    struct gf_link *link = gf_list_pop_front(&slicing->waiting);
    struct gf_sliced *slice = gf_container(link, struct gf_sliced, link);

    (void)result; /* always GF_OK */
    if (slice_has_whole(slice))
        slice_go(worker, slice);
    else
        slice_go_here(worker, slice);
    if (!gf_list_empty(&slicing->waiting) && !gf_op_is_deferred(op))
        gf_core_defer(worker->core, GF_PHASE_WORK, op);
}

bool gf_slices_anywhere(const struct gf_worker *worker)
{
    return atomic_load(&worker->server->slices_count) > 0;
}

void gf_slicing_init(struct gf_worker *worker)
{
    gf_fibers_init(&worker->slicing.fibers);
    gf_list_init(&worker->slicing.waiting);
    worker->slicing.op.done = slicing_done;
    worker->events.store.may_store = gf_draft_send;
    gf_events_answer_stores(&worker->events);
}

void gf_slicing_deinit(struct gf_worker *worker)
{
    GF_ASSERT(gf_list_empty(&worker->slicing.waiting));
    GF_ASSERT(worker->slicing.resting_count == 0);
    gf_fibers_deinit(&worker->slicing.fibers);
}
