/* Which job runs when, and with which others. See job_queue.h. */
#include "shards/execution/scripts/job_queue.h"

#include "core/assert.h"
#include "core/core.h"
#include "shards/execution/jobs/job_fiber.h"
#include "shards/execution/scripts/batch.h"
#include "shards/execution/scripts/job.h"
#include "shards/execution/scripts/scripts.h"
#include "shards/worker.h"

#define PATIENCE_NS 2000000u
#define STARTS_MAX 32u /* batches in one turn */
#define LOOKS_MAX 256u /* at jobs of the queue, to find some for one batch */

static void start_soon(struct gf_worker *worker)
{
    struct gf_scripts *scripts = worker->scripts;
    bool can = !gf_list_empty(&scripts->ready) || (scripts->queue_count > 0 && !scripts->collector);

    if (can && !gf_op_is_deferred(&scripts->start))
        gf_core_defer(worker->core, GF_PHASE_WORK, &scripts->start);
}

/* Beside a long command, one job's keys could keep all others of a closed batch waiting. */
static bool joins_queue(const struct gf_worker *worker, const struct gf_job *job)
{
    return job->shares && !(gf_job_is_closed(job) && gf_slices_anywhere(worker));
}

static void job_insert(struct gf_worker *worker, struct gf_job *job, bool is_first)
{
    struct gf_scripts *scripts = worker->scripts;
    bool joins = joins_queue(worker, job);
    struct gf_list *list = joins ? &scripts->queue : &scripts->ready;

    (is_first ? gf_list_push_front : gf_list_push_back)(list, &job->link);
    scripts->queue_count += joins;
    start_soon(worker);
}

static struct gf_job *job_remove(struct gf_scripts *scripts, struct gf_link *link)
{
    GF_ASSERT(scripts->queue_count > 0);
    scripts->queue_count--;
    gf_list_remove(link);
    return gf_job_of(link);
}

void gf_job_queue_add(struct gf_worker *worker, struct gf_job *job)
{
    if (job)
        job_insert(worker, job, false);
}

void gf_job_queue_submit(struct gf_worker *worker, struct gf_job *job)
{
    if (joins_queue(worker, job))
        job_insert(worker, job, false);
    else
        gf_batch_start(worker, job, false);
}

/* They have waited longest. */
static void jobs_return(struct gf_worker *worker, struct gf_list *jobs)
{
    while (!gf_list_empty(jobs)) {
        struct gf_link *last = jobs->head.prev;

        gf_list_remove(last);
        job_insert(worker, gf_job_of(last), true);
    }
}

void gf_job_queue_take_back(struct gf_batch *batch)
{
    jobs_return(batch->hold.worker, &batch->chosen);
}

/* ---- batches that have stepped aside --------------------------------------------------------- */

void gf_job_queue_step_aside(struct gf_batch *batch)
{
    struct gf_scripts *scripts = batch->hold.worker->scripts;

    GF_ASSERT(batch->hold.txn.terms.is_closed);
    if (scripts->collector != batch)
        return;
    gf_job_queue_resign(batch);
    if (batch->hold.txn.terms.reads || batch->keys.size == 0)
        return;
    for (uint32_t i = 0; i < gf_batch_keys_count(batch); i++)
        gf_touched_add(&batch->busy, gf_batch_keys(batch)[i].hash, 1);
    gf_list_push_back(&scripts->aside, &batch->aside_link);
}

void gf_job_queue_release(struct gf_batch *batch)
{
    if (gf_link_is_free(&batch->aside_link))
        return;
    gf_list_remove(&batch->aside_link);
    gf_touched_clear(&batch->busy);
    jobs_return(batch->hold.worker, &batch->held_up);
}

/* A batch that has stepped aside with one of the job's keys; or NULL. */
static struct gf_batch *holder_of(const struct gf_scripts *scripts, const struct gf_job *job)
{
    for (struct gf_link *link = gf_list_peek_front(&scripts->aside); link;
         link = gf_list_next(&scripts->aside, link)) {
        struct gf_batch *batch = gf_container(link, struct gf_batch, aside_link);

        for (uint32_t i = 0; i < job->keys_count; i++) {
            if (gf_touched_find(&batch->busy, job->keys[i].hash))
                return batch;
        }
    }
    return NULL;
}

/* Takes the job from the queue. NULL: it is held up. */
static struct gf_job *job_take(struct gf_scripts *scripts, struct gf_link *link)
{
    struct gf_job *job = job_remove(scripts, link);
    struct gf_batch *holder = holder_of(scripts, job);

    if (!holder)
        return job;
    gf_list_push_back(&holder->held_up, link);
    return NULL;
}

/* ---- who shares a batch ---------------------------------------------------------------------- */

/* Scripts and commands do not mix: a script may turn long after it has written, and all of a batch
 * are answered together. Nor does a read wait for the disk because of another client's write. */
static bool are_alike(const struct gf_job *a, const struct gf_job *b)
{
    return gf_job_is_closed(a) == gf_job_is_closed(b) && a->is_plain == b->is_plain &&
           a->use.reads == b->use.reads;
}

static bool may_follow(const struct gf_job *first, const struct gf_job *job)
{
    return job->shares && gf_job_is_closed(job) && first->is_plain == job->is_plain &&
           (job->use.reads || !first->use.reads);
}

static bool has_room(const struct gf_batch *batch, const struct gf_job *job)
{
    return gf_batch_keys_count(batch) + job->keys_count <= batch->hold.worker->scripts->keys_limit;
}

/* The job, and as many of its connection's later ones as fit. */
static void chain_choose(struct gf_batch *batch, struct gf_job *head)
{
    struct gf_job *job = head;

    head->chosen_count = 0;
    do {
        batch->has_company |= job != batch->job;
        gf_buf_add(&batch->keys, (struct gf_bytes){.data = (const char *)job->keys,
                                                   .size = job->keys_count * sizeof(*job->keys)});
        job->keys_end = gf_batch_keys_count(batch);
        head->chosen_count++;
        job = job->behind;
    } while (job && may_follow(batch->job, job) && has_room(batch, job) &&
             !holder_of(batch->hold.worker->scripts, job));
}

static void jobs_choose(struct gf_batch *batch)
{
    struct gf_scripts *scripts = batch->hold.worker->scripts;
    struct gf_link *link = gf_list_peek_front(&scripts->queue);

    scripts->keys_limit += scripts->keys_limit / 4 + 2;
    if (scripts->keys_limit > GF_BATCH_KEYS_MAX)
        scripts->keys_limit = GF_BATCH_KEYS_MAX;
    chain_choose(batch, batch->job);
    for (uint32_t looks = 0; link && looks < LOOKS_MAX && has_room(batch, gf_job_of(link));
         looks++) {
        struct gf_link *next = gf_list_next(&scripts->queue, link);

        if (are_alike(batch->job, gf_job_of(link)) && job_take(scripts, link)) {
            chain_choose(batch, gf_job_of(link));
            gf_list_push_back(&batch->chosen, link);
        }
        link = next;
    }
}

struct gf_job *gf_job_queue_try_next(struct gf_batch *batch)
{
    struct gf_hold *hold = &batch->hold;
    struct gf_scripts *scripts = hold->worker->scripts;
    struct gf_link *link = gf_list_peek_front(&scripts->queue);
    struct gf_job *job;

    GF_ASSERT(!hold->txn.terms.is_closed);
    for (uint32_t looks = 0; link && gf_job_is_closed(gf_job_of(link)); looks++)
        link = looks < LOOKS_MAX ? gf_list_next(&scripts->queue, link) : NULL;
    if (!link)
        return NULL;
    job = job_remove(scripts, link);
    hold->wide = true;
    if (gf_hold_try(hold, job->keys, job->keys_count))
        return job;
    job_insert(hold->worker, job, true);
    return NULL;
}

/* ---- the collector --------------------------------------------------------------------------- */

void gf_job_queue_collect(struct gf_batch *batch)
{
    struct gf_worker *worker = batch->hold.worker;

    GF_ASSERT(!worker->scripts->collector);
    worker->scripts->collector = batch;
    gf_timer_start(worker->core, &worker->scripts->patience, PATIENCE_NS);
    if (gf_job_is_closed(batch->job) && !gf_slices_anywhere(worker))
        jobs_choose(batch);
}

void gf_job_queue_resign(struct gf_batch *batch)
{
    struct gf_worker *worker = batch->hold.worker;

    if (worker->scripts->collector != batch)
        return;
    worker->scripts->collector = NULL;
    gf_timer_stop(worker->core, &worker->scripts->patience);
    start_soon(worker);
}

/* The collector may be long, or wait for a long command. The queue's jobs may not need its keys. */
static void patience_fired(struct gf_timer *timer)
{
    struct gf_scripts *scripts = gf_container(timer, struct gf_scripts, patience);
    struct gf_worker *worker = scripts->worker;
    struct gf_batch *collector = scripts->collector;

    if (gf_slices_anywhere(worker) && !collector->committing) {
        while (scripts->queue_count > 0)
            gf_list_push_back(&scripts->ready,
                              &job_remove(scripts, scripts->queue.head.next)->link);
        gf_job_queue_resign(collector);
    } else if (collector->hold.txn.terms.is_closed) {
        gf_job_queue_step_aside(collector);
    } else {
        gf_timer_start(worker->core, timer, PATIENCE_NS);
    }
}

static void start_done(struct gf_op *op, int result)
{
    struct gf_scripts *scripts = gf_container(op, struct gf_scripts, start);
    struct gf_worker *worker = scripts->worker;

    (void)result; /* always GF_OK */
    for (uint32_t i = 0; i < STARTS_MAX && !gf_list_empty(&scripts->ready); i++)
        gf_batch_start(worker, gf_job_of(gf_list_pop_front(&scripts->ready)), false);
    if (!scripts->collector) {
        struct gf_job *job = NULL;

        while (scripts->queue_count > 0 && !job)
            job = job_take(scripts, scripts->queue.head.next);
        if (job)
            gf_batch_start(worker, job, true);
    }
    start_soon(worker);
}

void gf_job_queue_init(struct gf_worker *worker)
{
    struct gf_scripts *scripts = worker->scripts;

    gf_list_init(&scripts->queue);
    gf_list_init(&scripts->ready);
    gf_list_init(&scripts->aside);
    scripts->keys_limit = GF_BATCH_KEYS_MAX;
    scripts->patience.fired = patience_fired;
    scripts->start.done = start_done;
}

void gf_job_queue_deinit(struct gf_worker *worker)
{
    GF_ASSERT(worker->scripts->queue_count == 0);
    GF_ASSERT(gf_list_empty(&worker->scripts->ready));
    gf_core_defer_cancel(worker->core, &worker->scripts->start);
}
