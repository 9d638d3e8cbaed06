/* Gives tasks their slices, and gets keys and partitions for them. See task.h. */
#include "shards/services/indexes/task.h"

#include "modules/keyspace/payload.h"
#include "modules/keyspace/pieces.h"
#include "modules/keyspace/observer.h"
#include "modules/keyspace/stub.h"
#include "shards/server.h"
#include "shards/services/indexes/indexes.h"
#include "shards/worker.h"

#define SPARE_STACKS 64u
#define FETCH_KEYS 64u
#define FETCH_SIZE (256u << 10)
#define URGENT_NS_MAX 2000000u
#define URGENT_FACTOR 8u   /* indexing a key takes about so many times as long as writing it */
#define AWAIT_NS 10000000u /* between two looks at the budget */
#define LOOK_ELEMENTS 128u /* between two looks at the clock */
#define BACKGROUND_NS_MIN 25000u /* a request that comes meanwhile hardly notices */

static struct gf_tasks *tasks_of(const struct gf_task *task)
{
    return &task->worker->indexes->tasks;
}

/* ---- on the core's stack --------------------------------------------------------------------- */

void gf_task_wake(struct gf_task *task)
{
    struct gf_tasks *tasks = tasks_of(task);

    if (gf_link_is_free(&task->link))
        gf_list_push_back(task->is_background ? &tasks->background : &tasks->ready, &task->link);
    gf_core_defer_once(task->worker->core, GF_PHASE_WORK, &tasks->turn);
}

static void timer_fired(struct gf_timer *timer)
{
    gf_task_wake(gf_container(timer, struct gf_task, timer));
}

static void fiber_main(void *context)
{
    struct gf_task *task = context;

    task->main(task);
    GF_ASSERT(!task->open_key);
    gf_task_fetch_end(task);
}

/* Returns whether the task has ended. */
static bool task_enter(struct gf_tasks *tasks, struct gf_task *task)
{
    if (task->fiber)
        return gf_fiber_enter(&tasks->fibers, task->fiber);
    if (gf_fiber_start(&tasks->fibers, fiber_main, task, &task->fiber))
        return !task->fiber;
    return !gf_budget_close(&task->budget, GF_BUDGET_NO_MEMORY);
}

/* Returns the time afterwards. */
static uint64_t task_run(struct gf_tasks *tasks, struct gf_task *task, uint64_t begin_ns)
{
    uint64_t end_ns;
    bool has_ended;

    while (!(has_ended = task_enter(tasks, task)) && task->call)
        task->call(task->call_context);
    end_ns = gf_core_clock_ns(tasks->worker->core);
    task->duration_ns += end_ns - begin_ns;
    if (has_ended) {
        if (!gf_link_is_free(&task->link))
            gf_list_remove(&task->link);
        task->fiber = NULL;
        tasks->live_count--;
        task->done(task);
    }
    return end_ns;
}

/* After other tasks, the turn has replies to send. They wait only for a slice that is overdue. */
static void background_run(struct gf_tasks *tasks, uint64_t now_ns, bool follows_others)
{
    uint64_t earned_ns = (now_ns - tasks->background_ns) / 2;
    struct gf_link *link;

    if ((follows_others && earned_ns < GF_SLICE_NS) ||
        !(link = gf_list_pop_front(&tasks->background)))
        return;
    if (earned_ns > GF_SLICE_NS)
        earned_ns = GF_SLICE_NS;
    tasks->end_ns = now_ns + (earned_ns > BACKGROUND_NS_MIN ? earned_ns : BACKGROUND_NS_MIN);
    tasks->background_ns = task_run(tasks, gf_container(link, struct gf_task, link), now_ns);
}

static void turn_done(struct gf_op *op, int result)
{
    struct gf_tasks *tasks = gf_container(op, struct gf_tasks, turn);
    struct gf_core *core = tasks->worker->core;
    uint64_t now_ns = gf_core_clock_ns(core);
    uint64_t urgent_ns = tasks->left_ns ? (now_ns - tasks->left_ns) * URGENT_FACTOR : 0;
    uint64_t urgent_end_ns = now_ns + (urgent_ns < URGENT_NS_MAX ? urgent_ns : URGENT_NS_MAX);
    bool has_ready = !gf_list_empty(&tasks->ready);

    (void)result; /* always GF_OK */
    tasks->end_ns = now_ns + GF_SLICE_NS;
    for (uint32_t left = tasks->live_count;
         left > 0 && now_ns < tasks->end_ns && !gf_list_empty(&tasks->ready); left--) {
        struct gf_task *task = gf_container(gf_list_pop_front(&tasks->ready), struct gf_task, link);

        if (task->is_urgent && urgent_end_ns > tasks->end_ns)
            tasks->end_ns = urgent_end_ns;
        now_ns = task_run(tasks, task, now_ns);
    }
    tasks->left_ns = gf_list_empty(&tasks->ready) ? 0 : now_ns;
    background_run(tasks, now_ns, has_ready);
    if (!(gf_list_empty(&tasks->ready) && gf_list_empty(&tasks->background)) &&
        !gf_op_is_deferred(op))
        gf_core_defer(core, GF_PHASE_WORK, op);
}

/* ---- pauses ---------------------------------------------------------------------------------- */

/* An open key needs its lock only if others run before it is closed. */
static void task_leave(struct gf_task *task)
{
    struct gf_task_key *key = task->open_key;

    if (key && !key->is_locked) {
        key->is_locked = true;
        gf_locks_take(&task->worker->locks, &key->claim);
        gf_heap_pin(task->worker->heap);
    }
    gf_fiber_leave(task->fiber);
}

void gf_task_wait(struct gf_task *task, uint64_t patience_ns)
{
    if (patience_ns > 0)
        gf_timer_start(task->worker->core, &task->timer, patience_ns);
    task_leave(task);
    gf_timer_stop(task->worker->core, &task->timer);
    if (task->resumed)
        task->resumed(task);
}

bool gf_task_await(struct gf_task *task)
{
    if (gf_budget_is_open(&task->budget))
        gf_task_wait(task, AWAIT_NS);
    return gf_budget_is_open(&task->budget);
}

/* Runs a function on the core's stack, as anything must that may run commands. */
static void task_call(struct gf_task *task, void (*call)(void *context), void *context)
{
    task->call = call;
    task->call_context = context;
    task_leave(task);
    task->call = NULL;
}

static uint32_t pace_length(const struct gf_worker *worker)
{
    uint64_t forced = worker->settings.command_slice_elements;

    return forced > 0 ? (uint32_t)forced : LOOK_ELEMENTS;
}

static void pace_pause(struct gf_pace *pace)
{
    struct gf_task *task = gf_container(pace, struct gf_task, pace);

    pace->left = pace_length(task->worker);
    if (task->worker->settings.command_slice_elements == 0 &&
        gf_core_clock_ns(task->worker->core) < tasks_of(task)->end_ns)
        return;
    gf_task_wake(task);
    gf_task_wait(task, 0);
}

/* ---- values on disk -------------------------------------------------------------------------- */

static bool object_prefetch(struct gf_task *task, const struct gf_object *object)
{
    if (task->prefetched_count == 0) {
        if (!gf_fetch_is_needed(task->worker, object))
            return false;
        gf_fetch_end(&task->fetch);
    }
    if (task->prefetched_count == FETCH_KEYS || task->fetch.size >= FETCH_SIZE)
        return false;
    task->prefetched_count++;
    gf_fetch_add(task->worker, &task->fetch, object);
    return true;
}

bool gf_task_prefetch(struct gf_task *task, const struct gf_keyspace *keyspace, struct gf_bytes key)
{
    uint64_t hash = gf_keyspace_hash(task->worker->server->hash_seed, key);

    return object_prefetch(task, keyspace ? gf_keyspace_peek_key(keyspace, hash, key, 0) : NULL);
}

static void fetch_done(struct gf_fetch *fetch)
{
    gf_task_wake(gf_container(fetch, struct gf_task, fetch));
}

bool gf_task_fetch(struct gf_task *task)
{
    GF_ASSERT(!task->open_key);
    task->prefetched_count = 0;
    task->fetch.done = fetch_done;
    task->fetch.is_background = task->is_background;
    (void)gf_fetch_start(task->worker, &task->fetch); /* the count tells */
    while (task->fetch.missing_count > 0) {
        if (!gf_task_await(task)) {
            gf_task_fetch_end(task);
            return false;
        }
    }
    return true;
}

void gf_task_fetch_end(struct gf_task *task)
{
    task->prefetched_count = 0;
    gf_fetch_end(&task->fetch);
}

/* gf_stub_close needs the keyspace, which may be lent by now. */
static void copy_free(struct gf_worker *worker, struct gf_task_key *key)
{
    struct gf_value value = gf_value_of(key->copy);

    if (value.pointer)
        gf_value_deinit(&value, &worker->partitions[key->partition]->context);
    gf_object_destroy(&worker->heap->slab, key->copy);
    key->copy = NULL;
}

/* ---- keys and partitions --------------------------------------------------------------------- */

static struct gf_locks *locks_here(void)
{
    return &gf_worker_of(gf_core_here())->locks;
}

static void claim_cancel(void *claim)
{
    gf_locks_cancel(locks_here(), claim);
}

static void claim_release(void *claim)
{
    gf_locks_release(locks_here(), claim);
}

/* The claim's `granted` sets `is_granted`. */
static bool claim_await(struct gf_task *task, struct gf_claim *claim, const bool *is_granted)
{
    if (gf_locks_claim(&task->worker->locks, claim))
        claim->granted(claim);
    while (!*is_granted && gf_task_await(task))
        continue;
    if (!*is_granted)
        task_call(task, claim_cancel, claim);
    return *is_granted;
}

static void key_find(struct gf_task_key *key)
{
    struct gf_keyspace *keyspace = key->task->worker->partitions[key->partition]->databases[0];
    struct gf_object *object =
        keyspace ? gf_keyspace_peek_key(keyspace, key->hash, key->key, key->now_ms) : NULL;

    GF_ASSERT(key->task->prefetched_count == 0);
    if (object) /* after SWAPDB, a write can bring a key into the index before the walk does */
        gf_observer_heed(object);
    key->keyspace = keyspace;
    key->object = object;
    key->copy = NULL;
    key->is_cold = object_prefetch(key->task, object);
    key->task->open_key = key;
    if (key->is_cold || !object || !gf_object_is_stub(object))
        return;
    key->object = key->copy = gf_stub_open(keyspace, object);
    if (!key->copy) /* this evicts the key, which would otherwise live on outside its index */
        key->object = gf_stub_load(keyspace, key->hash, object, GF_STUB_NOT_USED);
}

/* The partition may be lent again before the task runs, so the key is looked up now. A lock keeps
 * only what had not expired when it was granted. */
static void key_granted(struct gf_claim *claim)
{
    struct gf_task_key *key = gf_container(claim, struct gf_task_key, claim);

    key->is_locked = true;
    key->now_ms = gf_core_now_ms(key->task->worker->core);
    gf_heap_pin(key->task->worker->heap);
    key_find(key);
    gf_task_wake(key->task);
}

static bool key_take(struct gf_task *task, struct gf_task_key *key)
{
    GF_ASSERT(!task->open_key);
    key->task = task;
    key->is_locked = false;
    key->hash = gf_keyspace_hash(task->worker->server->hash_seed, key->key);
    key->claim = (struct gf_claim){.partitions = &key->partition,
                                   .hashes = &key->hash,
                                   .count = 1,
                                   .holds = true,
                                   .reads = true,
                                   .granted = key_granted};
    if (!gf_locks_would(&task->worker->locks, &key->claim))
        return claim_await(task, &key->claim, &key->is_locked);
    key_find(key);
    return true;
}

/* No lock is held during a read, so a write may make another one necessary. */
bool gf_task_open(struct gf_task *task, struct gf_task_key *key)
{
    for (;;) {
        if (task->prefetched_count > 0) {
            if (!gf_task_fetch(task))
                return false;
            key->now_ms = gf_core_now_ms(task->worker->core);
        }
        if (!key_take(task, key))
            return false;
        if (!key->is_cold)
            return true;
        gf_task_close(task);
    }
}

void gf_task_close(struct gf_task *task)
{
    struct gf_task_key *key = task->open_key;

    task->open_key = NULL;
    if (key->copy)
        copy_free(task->worker, key);
    if (!key->is_locked)
        return;
    gf_heap_unpin(task->worker->heap);
    task_call(task, claim_release, &key->claim);
}

struct visit {
    struct gf_claim claim;
    struct gf_task *task;
    gf_task_visitor *visit;
    void *context;
    bool is_done;
};

static void visit_granted(struct gf_claim *claim)
{
    struct visit *it = gf_container(claim, struct visit, claim);

    it->visit(it->context, it->task->worker->partitions[*claim->partitions]);
    it->is_done = true;
    gf_task_wake(it->task);
}

bool gf_task_visit(struct gf_task *task, uint16_t partition, gf_task_visitor *visit, void *context)
{
    struct visit it = {
        .claim = {.partitions = &partition, .count = 1, .takes = true, .granted = visit_granted},
        .task = task,
        .visit = visit,
        .context = context};

    if (gf_locks_is_away(&task->worker->locks, partition))
        return claim_await(task, &it.claim, &it.is_done);
    visit(context, task->worker->partitions[partition]);
    return true;
}

/* ---- start and end --------------------------------------------------------------------------- */

void gf_task_start(struct gf_worker *worker, struct gf_task *task)
{
    task->worker = worker;
    task->pace = (struct gf_pace){.left = pace_length(worker), .pause = pace_pause};
    task->budget = gf_budget_unlimited(&task->pace);
    task->timer.fired = timer_fired;
    tasks_of(task)->live_count++;
    gf_task_wake(task);
}

void gf_tasks_init(struct gf_tasks *tasks, struct gf_worker *worker)
{
    *tasks = (struct gf_tasks){.worker = worker, .turn.done = turn_done};
    gf_fibers_init(&tasks->fibers);
    tasks->fibers.free_max = SPARE_STACKS;
    gf_list_init(&tasks->ready);
    gf_list_init(&tasks->background);
}

void gf_tasks_deinit(struct gf_tasks *tasks)
{
    GF_ASSERT(tasks->live_count == 0);
    gf_core_defer_cancel(tasks->worker->core, &tasks->turn);
    gf_fibers_deinit(&tasks->fibers);
}
