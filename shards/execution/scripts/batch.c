/* Which job runs when, and with which others. See batch.h. */
#include "shards/execution/scripts/batch.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "shards/base/partitions/lock_suspend.h"
#include "shards/execution/requests/source_mode.h"
#include "shards/execution/scripts/call.h"
#include "shards/execution/scripts/cold_keys.h"
#include "shards/execution/scripts/job.h"
#include "shards/execution/scripts/over_nodes.h"
#include "shards/execution/scripts/scripts.h"
#include "shards/worker.h"

#define BATCH_NS (3 * (uint64_t)GF_SLICE_NS) /* no job joins after that */
#define BATCH_JOBS_MAX 256u
#define PATIENCE_NS 2000000u
#define RESTART_NS 500000u        /* the longest pause before the first restart */
#define LEARNT_RESTARTS 2u        /* then a job locks the keys that it has learnt */
#define TOKEN_LOSSES_MAX 3u       /* then a job takes the token before its keys ... */
#define TOKEN_FIRST_NS 100000000u /* ... and waits so long for them */
#define STARTS_MAX 32u            /* batches in one turn */
#define STACKS_KEPT 64u

static struct gf_job *job_of(struct gf_link *link)
{
    return link ? gf_container(link, struct gf_job, link) : NULL;
}

/* ---- the queue ----------------------------------------------------------------------------- */

static void start_soon(struct gf_worker *worker)
{
    struct gf_scripts *scripts = worker->scripts;
    bool can = !gf_list_empty(&scripts->ready) || (scripts->queue_count > 0 && !scripts->collector);

    if (can && !gf_op_is_deferred(&scripts->start))
        gf_core_defer(worker->core, GF_PHASE_WORK, &scripts->start);
}

static void job_queue(struct gf_worker *worker, struct gf_job *job)
{
    struct gf_scripts *scripts = worker->scripts;

    if (!job)
        return;
    gf_list_push_back(job->shares ? &scripts->queue : &scripts->ready, &job->link);
    scripts->queue_count += job->shares;
    start_soon(worker);
}

static struct gf_job *queue_pop(struct gf_scripts *scripts)
{
    GF_ASSERT(scripts->queue_count > 0);
    scripts->queue_count--;
    return job_of(gf_list_pop_front(&scripts->queue));
}

static void collector_resign(struct gf_worker *worker)
{
    worker->scripts->collector = NULL;
    gf_timer_stop(worker->core, &worker->scripts->patience);
    start_soon(worker);
}

void gf_batch_stop_collecting(struct gf_batch *batch)
{
    if (batch->hold.worker->scripts->collector == batch)
        collector_resign(batch->hold.worker);
}

/* The collector may be long, or wait for a long command. The queue's jobs may not need its keys. */
static void patience_fired(struct gf_timer *timer)
{
    struct gf_worker *worker = gf_worker_of(gf_core_here());
    struct gf_scripts *scripts = worker->scripts;

    if (scripts->collector->committing || !gf_slices_anywhere(worker)) {
        gf_timer_start(worker->core, timer, PATIENCE_NS);
        return;
    }
    while (scripts->queue_count > 0)
        gf_list_push_back(&scripts->ready, &queue_pop(scripts)->link);
    collector_resign(worker);
}

/* ---- on the fiber -------------------------------------------------------------------------- */

/* The place of the first job in the queue that may follow this one, or else the place at which the
 * search has ended. No script follows a plain command: it may turn long after it has written, and
 * all of a batch are answered together. */
static struct gf_link *queue_find(struct gf_list *queue, const struct gf_job *before)
{
    struct gf_link *link = queue->head.next;

    for (uint32_t left = before->is_hot ? BATCH_JOBS_MAX : 0;
         left > 0 && link != &queue->head && !job_of(link)->is_hot; left--)
        link = link->next;
    return link;
}

/* The next job of the queue, if there is time and its keys are free. A hold that is prepared for
 * a script over nodes logs no more changes. */
static struct gf_job *job_next(struct gf_batch *batch)
{
    struct gf_hold *hold = &batch->hold;
    struct gf_scripts *scripts = hold->worker->scripts;
    struct gf_link *link = queue_find(&scripts->queue, batch->job);
    struct gf_job *job = link != &scripts->queue.head ? job_of(link) : NULL;

    if (!job || (batch->job->is_hot && !job->is_hot) || hold->is_long || hold->txn.is_prepared ||
        batch->cold_size > 0 || gf_slice_duration_ns(hold->worker, &hold->slice) >= BATCH_NS)
        return NULL;
    gf_list_remove(link);
    scripts->queue_count--;
    hold->wide = true;
    if (gf_hold_try(hold, job->keys, job->keys_count)) {
        gf_slice_extend(&hold->slice);
        return job;
    }
    gf_list_insert_before(queue_find(&scripts->queue, batch->job), link);
    scripts->queue_count++;
    start_soon(hold->worker);
    return NULL;
}

/* A blocked client is served before the next job can take what has come for it. But for plain
 * commands, a wait for the disk per element would cost too much. */
static bool must_serve_waiters(const struct gf_worker *worker, const struct gf_job *job,
                               uint32_t readied)
{
    bool waits_for_disk = worker->durable.sync || gf_record_is_replicated(&worker->record);

    return readied != worker->waiting.readied && !(job->is_hot && waits_for_disk);
}

static void time_begin(struct gf_batch *batch)
{
    batch->now_us = batch->hold.worker->core->wall_us;
    batch->hold.slice.now_ms = gf_batch_clock_ms(batch);
}

enum gf_txn_verdict gf_batch_want_token(struct gf_batch *batch)
{
    enum gf_txn_verdict verdict = gf_hold_want_token(&batch->hold);

    while (!gf_locks_may_hold(&batch->hold.worker->locks)) /* batches need the earlier time */
        gf_hold_yield(&batch->hold, 0);
    gf_core_read_clocks(batch->hold.worker->core); /* the last holder may be on another core */
    time_begin(batch);
    return verdict;
}

static enum gf_txn_verdict job_run(struct gf_batch *batch, struct gf_job *job)
{
    const struct gf_over_nodes_hooks *hooks = batch->hold.worker->scripts->over_nodes;
    enum gf_txn_verdict verdict;

    if (gf_source_mode_is_stale(batch->hold.worker, job->user))
        return GF_TXN_DOWN;
    if (GF_UNLIKELY(batch->hold.worker->cold != NULL) && !gf_job_page_in(batch))
        return GF_TXN_NO_MEMORY;
    if (GF_UNLIKELY(job->is_over_nodes))
        return hooks->run(batch, job);
    verdict = job->run(batch, job);
    return GF_UNLIKELY(batch->coordinator != NULL) ? hooks->end(batch, verdict) : verdict;
}

uint64_t gf_batch_clock_ms(const struct gf_batch *batch)
{
    const struct gf_worker *worker = batch->hold.worker;
    const struct gf_job *job = batch->job;
    bool is_of_source = job && (GF_USER_IS_SOURCE(job->user) || job->request->caller.imports);

    return is_of_source ? gf_source_clock_now_ms(worker) : gf_core_now_ms(worker->core);
}

/* A job that has often had to give up its keys while it waited for the token waits without them.
 * Otherwise each holder of the token would have to outwait all such jobs in the queue of a key.
 *
 * One that has begun again locks the keys of its last attempt in order, as if it had declared them.
 * In a crowd, it would otherwise close a cycle with each script that is ahead of it in a queue. */
static enum gf_txn_verdict job_lock(struct gf_batch *batch, const struct gf_job *job)
{
    struct gf_hold *hold = &batch->hold;
    enum gf_txn_verdict verdict;

    if (job->is_over_nodes)
        return gf_hold_lock(hold, job->keys, 0);
    if (hold->token_losses < TOKEN_LOSSES_MAX)
        return hold->restarts >= LEARNT_RESTARTS && hold->learnt_count > 0 &&
                       !hold->worker->layout.splits_keys
                   ? gf_hold_lock(hold, hold->learnt, hold->learnt_count)
                   : gf_hold_lock(hold, job->keys, job->keys_count);
    hold->may_restart = true;
    hold->token_losses = 0;
    hold->stuck_ns_max = TOKEN_FIRST_NS;
    verdict = gf_batch_want_token(batch);
    if (verdict == GF_TXN_GO)
        verdict = gf_hold_want(hold, job->keys, job->keys_count);
    hold->stuck_ns_max = 0;
    return verdict == GF_TXN_DEADLOCK ? GF_TXN_RESTART : verdict;
}

/* Afterwards batch->job is the job that has to begin again; or NULL. */
static void jobs_run(struct gf_batch *batch)
{
    struct gf_hold *hold = &batch->hold;
    struct gf_worker *worker = hold->worker;
    struct gf_job *job = batch->job;
    enum gf_txn_verdict verdict;

    /* So many jobs are going to need most cores anyway. */
    hold->wide = job->shares && job->roams && !job->is_over_nodes &&
                 worker->scripts->queue_count + 1 >= worker->core->count;
    worker->counters.lock_rounds += job->is_hot;
    verdict = job_lock(batch, job);
    for (uint32_t count = 1; job; count++) {
        uint32_t readied = worker->waiting.readied;
        bool goes_on;

        hold->may_restart = true;
        time_begin(batch);
        job->wants_token |= gf_job_is_timed(worker, job);
        if (verdict == GF_TXN_GO && job->wants_token && !worker->layout.splits_keys)
            verdict = gf_batch_want_token(batch);
        if (verdict == GF_TXN_GO)
            verdict = job_run(batch, job);
        if (verdict == GF_TXN_RESTART) {
            if (count > 1) /* it has learnt the keys of the earlier jobs, too */
                hold->learnt_count = 0;
            return;
        }
        if (verdict != GF_TXN_GO)
            gf_request_refuse(worker, job->request, gf_txn_verdict_message(verdict));
        gf_list_push_back(&batch->ran, &job->link);
        job_queue(worker, gf_job_ran(job));
        goes_on = verdict == GF_TXN_GO && job->shares && count < BATCH_JOBS_MAX &&
                  !must_serve_waiters(worker, job, readied);
        hold->restarts = 0;
        hold->first_stuck_ns = 0;
        hold->learnt_count = 0;
        hold->token_losses = 0;
        job = goes_on ? job_next(batch) : NULL;
        batch->job = job;
    }
}

static void jobs_finish(struct gf_hold *hold)
{
    struct gf_batch *batch = gf_container(hold, struct gf_batch, hold);
    struct gf_job *job;

    gf_batch_stop_collecting(batch);
    while ((job = job_of(gf_list_pop_front(&batch->ran)))) {
        job->request->caller.hasty &= !job->is_strict;
        if (job->is_strict || hold->worker->durable.sync)
            gf_request_wait_for(job->request, batch->position);
        gf_job_finish(hold->worker, job, batch->position);
    }
}

static uint64_t batch_commit(struct gf_batch *batch)
{
    if (GF_LIKELY(!batch->changes.scope.has_libraries && !batch->changes.scope.awaits_commit))
        return gf_hold_commit(&batch->hold);
    gf_batch_stop_collecting(batch);
    return gf_batch_changes_commit(batch);
}

static void batch_main(void *context)
{
    struct gf_batch *batch = context;
    struct gf_hold *hold = &batch->hold;

    for (hold->restarts = 0;; hold->restarts++) {
        uint64_t pause_ns = (uint64_t)RESTART_NS << (hold->restarts < 6 ? hold->restarts : 6);

        jobs_run(batch);
        batch->committing = true;
        batch->position = batch_commit(batch);
        batch->committing = false;
        if (!batch->job)
            return;
        gf_hold_await(hold, jobs_finish);
        gf_hold_sleep(hold, batch->job->is_hot ? 0 : gf_worker_seed(hold->worker) % pause_ns);
    }
}

/* ---- on the core's stack ------------------------------------------------------------------- */

static void batch_destroy(struct gf_batch *batch)
{
    if (!batch)
        return;
    gf_call_conn_destroy(batch->lua_conn);
    gf_hold_deinit(&batch->hold);
    gf_free(GF_MEMORY_OTHER, batch);
}

static void batch_ended(struct gf_hold *hold)
{
    struct gf_batch *batch = gf_container(hold, struct gf_batch, hold);
    struct gf_scripts *scripts = hold->worker->scripts;

    jobs_finish(hold);
    gf_list_remove(&batch->link);
    batch_destroy(scripts->spare);
    scripts->spare = batch;
}

static void batch_start(struct gf_worker *worker, struct gf_job *job, bool collects)
{
    struct gf_scripts *scripts = worker->scripts;
    struct gf_batch *batch = scripts->spare;

    scripts->spare = NULL;
    if (!batch) {
        batch = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*batch));
        gf_hold_init(&batch->hold, worker);
        batch->hold.slice.yield = gf_eval_yield;
        gf_list_init(&batch->ran);
    }
    batch->job = job;
    batch->position = 0;
    gf_list_push_back(&scripts->batches, &batch->link);
    if (collects) {
        scripts->collector = batch;
        gf_timer_start(worker->core, &scripts->patience, PATIENCE_NS);
    }
    if (gf_hold_start(&batch->hold, batch_main, batch_ended))
        return;
    gf_request_refuse(worker, job->request, GF_MSG_SCRIPT_NO_STACK);
    gf_list_push_back(&batch->ran, &job->link);
    job_queue(worker, gf_job_ran(job));
    batch_ended(&batch->hold);
}

static void start_done(struct gf_op *op, int result)
{
    struct gf_scripts *scripts = gf_container(op, struct gf_scripts, start);
    struct gf_worker *worker = scripts->worker;

    (void)result; /* always GF_OK */
    for (uint32_t i = 0; i < STARTS_MAX && !gf_list_empty(&scripts->ready); i++)
        batch_start(worker, job_of(gf_list_pop_front(&scripts->ready)), false);
    if (scripts->queue_count > 0 && !scripts->collector)
        batch_start(worker, queue_pop(scripts), true);
    start_soon(worker);
}

void gf_batch_submit(struct gf_worker *worker, struct gf_job *job)
{
    if (job->shares)
        job_queue(worker, job);
    else
        batch_start(worker, job, false);
}

void gf_scripts_init(struct gf_worker *worker)
{
    struct gf_scripts *scripts = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*scripts));

    worker->scripts = scripts;
    scripts->worker = worker;
    gf_fibers_init(&scripts->fibers);
    scripts->fibers.stack_size = GF_LUA_STACK_SIZE;
    scripts->fibers.free_max = STACKS_KEPT;
    gf_list_init(&scripts->batches);
    gf_list_init(&scripts->queue);
    gf_list_init(&scripts->ready);
    scripts->patience.fired = patience_fired;
    scripts->start.done = start_done;
}

void gf_scripts_deinit(struct gf_worker *worker)
{
    struct gf_scripts *scripts = worker->scripts;

    GF_ASSERT(gf_list_empty(&scripts->batches));
    GF_ASSERT(scripts->queue_count == 0);
    gf_core_defer_cancel(worker->core, &scripts->start);
    batch_destroy(scripts->spare);
    gf_fibers_deinit(&scripts->fibers);
    gf_free(GF_MEMORY_OTHER, scripts);
    worker->scripts = NULL;
}
