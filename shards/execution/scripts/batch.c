/* Locks the keys of a batch, runs its jobs, commits, and answers them. See batch.h. */
#include "shards/execution/scripts/batch.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "shards/execution/blocking/waiter.h"
#include "shards/execution/jobs/job_fiber.h"
#include "shards/execution/jobs/request_run.h"
#include "shards/execution/run/source_mode.h"
#include "shards/execution/scripts/call.h"
#include "shards/execution/scripts/cold_keys.h"
#include "shards/execution/scripts/job.h"
#include "shards/execution/scripts/job_queue.h"
#include "shards/execution/scripts/over_nodes.h"
#include "shards/execution/scripts/scripts.h"
#include "shards/execution/transactions/transaction.h"
#include "shards/storage/log/cut.h"
#include "shards/worker.h"
#include "modules/keyspace/keyspace.h"

#define BATCH_NS (3 * (uint64_t)GF_SLICE_NS) /* no job joins after that */
#define OPEN_JOBS_MAX 256u
#define RESTART_NS 500000u        /* the longest pause before the first restart */
#define LEARNT_RESTARTS 2u        /* then a job locks the keys that it has learnt */
#define TOKEN_LOSSES_MAX 3u       /* then a job takes the token before its keys ... */
#define TOKEN_FIRST_NS 100000000u /* ... and waits so long for them */
#define PREFETCH_KEYS 32u
#define STACKS_KEPT 64u

/* ---- one job --------------------------------------------------------------------------------- */

static void time_begin(struct gf_batch *batch)
{
    batch->now_us = gf_hold_now_us(&batch->hold);
    batch->hold.slice.now_ms = gf_batch_clock_ms(batch);
}

enum gf_txn_verdict gf_batch_want_token(struct gf_batch *batch)
{
    enum gf_txn_verdict verdict = gf_hold_want_token(&batch->hold);

    while (!gf_core_try_advance(batch->hold.worker->core)) /* the last holder was on any core */
        gf_hold_yield(&batch->hold, 0);
    time_begin(batch);
    return verdict;
}

static enum gf_txn_verdict job_run(struct gf_batch *batch, struct gf_job *job)
{
    const struct gf_over_nodes_hooks *hooks = batch->hold.worker->scripts->over_nodes;
    enum gf_txn_verdict verdict;

    if (gf_source_mode_is_stale(batch->hold.worker, job->user))
        return GF_TXN_DOWN;
    if (GF_UNLIKELY(batch->hold.worker->cold != NULL) &&
        (verdict = gf_job_page_in(batch)) != GF_TXN_GO)
        return verdict;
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

    return is_of_source ? gf_source_clock_now_ms(worker) : gf_hold_now_us(&batch->hold) / 1000;
}

void gf_batch_set_long(struct gf_batch *batch)
{
    bool has_others = batch->has_company && !batch->hold.slice.is_long;

    gf_slice_set_long(&batch->hold.slice, true);
    gf_job_queue_release(batch); /* at the locks, they can get BUSY */
    if (!has_others)
        return;
    gf_job_queue_take_back(batch);
    gf_hold_keep_first(&batch->hold, gf_batch_keys(batch), batch->job->keys_end);
}

/* ---- locking --------------------------------------------------------------------------------- */

/* A job that has often had to give up its keys while it waited for the token waits without them.
 * Otherwise each holder of the token would have to outwait all such jobs in the queue of a key.
 *
 * One that has begun again locks the keys of its last attempt in order, as if it had declared them.
 * In a crowd, it would otherwise close a cycle with each script that is ahead of it in a queue. */
static enum gf_txn_verdict open_lock(struct gf_batch *batch, const struct gf_job *job)
{
    struct gf_hold *hold = &batch->hold;
    enum gf_txn_verdict verdict;

    /* So many jobs are going to need most cores anyway. */
    hold->wide = job->shares && job->roams && !job->is_over_nodes &&
                 hold->worker->scripts->queue_count + 1 >= hold->worker->core->count;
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

/* A stand-in has no client that could get BUSY. */
static enum gf_txn_verdict batch_lock(struct gf_batch *batch)
{
    const struct gf_job *job = batch->job;
    struct gf_hold *hold = &batch->hold;
    struct gf_txn_terms *terms = &hold->txn.terms;
    enum gf_txn_verdict verdict;

    terms->is_closed = gf_job_is_closed(job);
    terms->is_whole = job->use.is_whole;
    terms->names = job->use.names;
    terms->reads = job->use.reads;
    terms->changes = job->use.changes || (batch->has_company && !job->use.reads);
    terms->is_patient = job->request->waiter != NULL;
    if (!terms->is_closed)
        return open_lock(batch, job);
    if (terms->is_whole)
        verdict = gf_hold_lock_whole(hold);
    else if (batch->has_company)
        verdict = gf_hold_lock(hold, gf_batch_keys(batch), gf_batch_keys_count(batch));
    else
        verdict = gf_hold_lock(hold, job->keys, job->keys_count);
    hold->worker->counters.lock_rounds += job->is_plain && (job->shares || hold->txn.has_travelled);
    return verdict != GF_TXN_GO && terms->is_patient ? GF_TXN_RESTART : verdict;
}

/* ---- one job after the other ----------------------------------------------------------------- */

/* Returns GO, or the verdict with which it is refused; or RESTART, and it has had no effect. */
static enum gf_txn_verdict job_try(struct gf_batch *batch, enum gf_txn_verdict verdict)
{
    struct gf_worker *worker = batch->hold.worker;
    struct gf_job *job = batch->job;

    batch->hold.may_restart = true;
    time_begin(batch);
    job->wants_token |= gf_job_is_timed(worker, job);
    if (verdict == GF_TXN_GO && job->wants_token && !worker->layout.splits_keys)
        verdict = gf_batch_want_token(batch);
    if (verdict == GF_TXN_GO)
        verdict = job_run(batch, job);
    if (verdict == GF_TXN_RESTART)
        return verdict;
    if (verdict != GF_TXN_GO)
        (job->request->waiter ? gf_waiter_refuse : gf_request_refuse)(
            worker, job->request, gf_txn_verdict_message(verdict));
    gf_list_push_back(&batch->ran, &job->link);
    return verdict;
}

/* A blocked client is served before the next job can take what has come for it. But for plain
 * commands, a wait for the disk per element would cost too much. A hold that is prepared for a
 * script over nodes logs no more changes. */
static bool may_go_on(struct gf_batch *batch, uint32_t readied)
{
    struct gf_hold *hold = &batch->hold;
    struct gf_worker *worker = hold->worker;
    bool waits_for_disk = worker->durable.sync || gf_record_is_replicated(&worker->record);

    if (readied != worker->waiting.readied && !(batch->job->is_plain && waits_for_disk))
        return false;
    return !hold->slice.is_long && !hold->txn.is_prepared && batch->cold_size == 0 &&
           gf_slice_duration_ns(worker, &hold->slice) < BATCH_NS;
}

/* Unless its connection's next job runs in this batch, that one waits for the commit. Otherwise a
 * crash could keep the later write without the earlier one. */
static struct gf_job *open_next(struct gf_batch *batch, struct gf_job *job, bool goes_on)
{
    struct gf_hold *hold = &batch->hold;
    const struct gf_job *next = job->behind;

    if (!hold->worker->record.on || hold->worker->layout.splits_keys)
        gf_job_queue_add(hold->worker, gf_job_pass_turn(job));
    else if (goes_on && next && next->shares && !gf_job_is_closed(next) &&
             gf_hold_try(hold, next->keys, next->keys_count))
        return gf_job_pass_turn(job);
    return goes_on ? gf_job_queue_try_next(batch) : NULL;
}

/* Afterwards batch->job is the job that has to begin again; or NULL. */
static void open_jobs_run(struct gf_batch *batch, enum gf_txn_verdict verdict)
{
    struct gf_hold *hold = &batch->hold;

    for (uint32_t count = 1; batch->job; count++) {
        uint32_t readied = hold->worker->waiting.readied;
        struct gf_job *job = batch->job;
        bool goes_on;

        verdict = job_try(batch, verdict);
        if (verdict == GF_TXN_RESTART) {
            if (count > 1) /* it has learnt the keys of the earlier jobs, too */
                hold->learnt_count = 0;
            return;
        }
        goes_on = verdict == GF_TXN_GO && job->shares && count < OPEN_JOBS_MAX &&
                  may_go_on(batch, readied);
        hold->restarts = 0;
        hold->first_stuck_ns = 0;
        hold->learnt_count = 0;
        hold->token_losses = 0;
        batch->job = open_next(batch, job, goes_on);
        if (batch->job)
            gf_slice_extend(&hold->slice);
    }
}

/* As open_next. */
static struct gf_job *chosen_next(struct gf_batch *batch, struct gf_job *job, bool has_run)
{
    struct gf_job *next;

    if (!has_run || job->chosen_count <= 1)
        return gf_job_of(gf_list_pop_front(&batch->chosen));
    next = gf_job_pass_turn(job);
    next->chosen_count = job->chosen_count - 1;
    return next;
}

/* As run/prefetch.h does. Other jobs are likely to use the database of the present one.
 *
 * Returns    the index behind the last of these keys
 */
static uint32_t keys_prefetch(const struct gf_batch *batch, uint32_t from)
{
    const struct gf_hold_key *keys = gf_batch_keys(batch) + from;
    const struct gf_keyspace *keyspaces[PREFETCH_KEYS];
    uint32_t db = batch->job->request->caller.db;
    uint32_t count = 0;

    for (; count < PREFETCH_KEYS && from + count < gf_batch_keys_count(batch); count++) {
        keyspaces[count] = batch->hold.worker->partitions[keys[count].partition]->databases[db];
        if (keyspaces[count])
            gf_keyspace_prefetch_bucket(keyspaces[count], keys[count].hash);
    }
    for (uint32_t i = 0; i < count; i++) {
        if (keyspaces[i])
            gf_keyspace_prefetch_object(keyspaces[i], keys[i].hash);
    }
    return from + count;
}

/* A job that would keep the others waiting gets a batch of its own. After a refusal all do, because
 * it may concern only one of them. */
static void company_run(struct gf_batch *batch, enum gf_txn_verdict verdict)
{
    uint32_t prefetched = 0;
    struct gf_list alone;

    gf_list_init(&alone);
    while (batch->job) {
        uint32_t readied = batch->hold.worker->waiting.readied;
        struct gf_job *job = batch->job;
        bool has_run;

        if (verdict == GF_TXN_GO && prefetched < job->keys_end)
            prefetched = keys_prefetch(batch, job->keys_end - job->keys_count);
        has_run = verdict == GF_TXN_GO && job_try(batch, verdict) != GF_TXN_RESTART;
        if (!has_run) {
            job->shares = false;
            gf_list_push_back(&alone, &job->link);
        }
        if (verdict == GF_TXN_GO && !may_go_on(batch, readied)) {
            if (job->keys_end < gf_batch_keys_count(batch)) /* the others were locked in vain */
                batch->hold.worker->scripts->keys_limit = job->keys_end;
            break;
        }
        batch->job = chosen_next(batch, job, has_run);
        gf_slice_extend(&batch->hold.slice);
    }
    batch->job = NULL;
    gf_list_splice_back(&batch->chosen, &alone);
}

/* Afterwards batch->job is the job that has to begin again; or NULL. */
static void jobs_run(struct gf_batch *batch)
{
    enum gf_txn_verdict verdict = batch_lock(batch);

    if (!batch->hold.txn.terms.is_closed)
        open_jobs_run(batch, verdict);
    else if (batch->has_company)
        company_run(batch, verdict);
    else if (job_try(batch, verdict) != GF_TXN_RESTART)
        batch->job = NULL;
}

/* ---- the end --------------------------------------------------------------------------------- */

/* An EXEC without data waits for no commit: it also runs on a node without a majority. */
static bool awaits_log(const struct gf_worker *worker, const struct gf_job *job)
{
    if (job->is_plain && job->transaction && !gf_transaction_uses_data(job->transaction))
        return false;
    return job->is_strict || (worker->durable.sync && !job->request->caller.hasty);
}

static void jobs_finish(struct gf_hold *hold)
{
    struct gf_batch *batch = gf_container(hold, struct gf_batch, hold);
    struct gf_job *job;

    gf_job_queue_resign(batch);
    gf_job_queue_take_back(batch);
    while ((job = gf_job_of(gf_list_pop_front(&batch->ran)))) {
        if (!job->has_passed_turn)
            gf_job_queue_add(hold->worker, gf_job_pass_turn(job));
        if (awaits_log(hold->worker, job))
            gf_request_wait_for(job->request, batch->position);
        gf_job_finish(hold->worker, job, batch->position);
    }
}

/* Without `sync`, the keys stay locked until the commit has reached them, so the clients need not
 * wait for it. The client of a stand-in is on another core, whose messages could overtake it. */
static bool may_answer_first(struct gf_batch *batch, const struct gf_job *job, bool is_early)
{
    struct gf_txn *txn = &batch->hold.txn;

    if (txn->worker->durable.sync || txn->terms.is_strict || job->request->waiter ||
        !(txn->has_travelled || gf_record_is_replicated(&txn->worker->record)))
        return false;
    return !(is_early && gf_cut_is_prepared(txn->worker)) && gf_txn_try_enter_epoch(txn);
}

/* Commands that have changed nothing keep no lock while their answers wait for other disks. */
static uint64_t plain_commit(struct gf_batch *batch, const struct gf_job *job)
{
    struct gf_hold *hold = &batch->hold;
    struct gf_worker *worker = hold->worker;
    struct gf_txn_terms *terms = &hold->txn.terms;
    uint64_t position;
    bool is_early; /* as in log/cut.h */

    terms->is_logged = worker->record.on && !gf_batch_only_answers(batch);
    terms->waits = !terms->is_logged && hold->txn.has_travelled &&
                   (batch->has_company || !job->request->caller.hasty);
    is_early = terms->is_logged && !gf_epochs_are_on(worker);
    if (may_answer_first(batch, job, is_early))
        gf_hold_await(hold, jobs_finish);
    else
        is_early = false;
    worker->durable.early_count += is_early;
    position = gf_hold_commit(hold);
    worker->durable.early_count -= is_early;
    terms->is_logged = true;
    terms->waits = false;
    return position;
}

static void earlier_settled(struct gf_worker *worker, struct gf_settle *settle)
{
    (void)worker;
    settle->position = 0;
    gf_hold_wake(&gf_container(settle, struct gf_batch, earlier)->hold);
}

/* A batch that has only used this core ends before the disk has it. The next job of one of its
 * connections must not reach the log of another core first. */
static void earlier_await(struct gf_batch *batch)
{
    struct gf_worker *worker = batch->hold.worker;
    bool follows = false;

    for (struct gf_link *link = gf_list_peek_front(&batch->ran); link;
         link = gf_list_next(&batch->ran, link))
        follows |= gf_job_of(link)->follows;
    batch->earlier =
        (struct gf_settle){.position = worker->scripts->local_position, .done = earlier_settled};
    if (!follows || !gf_durable_wait(worker, &batch->earlier))
        return;
    while (batch->earlier.position != 0)
        gf_hold_wait(&batch->hold);
}

static uint64_t batch_commit(struct gf_batch *batch)
{
    const struct gf_job *first = gf_job_of(gf_list_peek_front(&batch->ran));
    const struct gf_worker *worker = batch->hold.worker;

    if (batch->hold.txn.terms.is_closed && worker->record.on && !gf_epochs_are_on(worker))
        gf_job_queue_step_aside(batch); /* it keeps its keys until the disks have its changes */
    if (GF_UNLIKELY(batch->changes.scope.has_libraries || batch->changes.scope.awaits_commit)) {
        gf_job_queue_resign(batch);
        return gf_batch_changes_commit(batch);
    }
    return first && first->is_plain ? plain_commit(batch, first) : gf_hold_commit(&batch->hold);
}

static void batch_main(void *context)
{
    struct gf_batch *batch = context;
    struct gf_hold *hold = &batch->hold;
    struct gf_worker *worker = hold->worker;
    bool has_sync = worker->durable.sync && !gf_record_is_replicated(&worker->record);

    for (hold->restarts = 0;; hold->restarts++) {
        uint64_t pause_ns = (uint64_t)RESTART_NS << (hold->restarts < 6 ? hold->restarts : 6);
        bool is_local;

        jobs_run(batch);
        is_local = !hold->txn.has_travelled;
        if (has_sync && !is_local)
            earlier_await(batch);
        batch->committing = true;
        batch->position = batch_commit(batch);
        if (has_sync && is_local && batch->position > worker->scripts->local_position)
            worker->scripts->local_position = batch->position;
        batch->committing = false;
        if (!batch->job)
            return;
        gf_job_queue_release(batch);
        gf_hold_await(hold, jobs_finish);
        gf_slice_sleep(&hold->slice,
                       batch->job->is_plain ? 0 : gf_worker_seed(hold->worker) % pause_ns);
    }
}

/* ---- on the core's stack ------------------------------------------------------------------- */

static void batch_destroy(struct gf_batch *batch)
{
    if (!batch)
        return;
    gf_call_conn_destroy(batch->lua_conn);
    gf_buf_deinit(&batch->keys);
    gf_touched_deinit(&batch->busy);
    gf_hold_deinit(&batch->hold);
    gf_free(GF_MEMORY_OTHER, batch);
}

static void batch_ended(struct gf_slice *slice)
{
    struct gf_batch *batch = gf_container(slice, struct gf_batch, hold.slice);
    struct gf_hold *hold = &batch->hold;
    struct gf_scripts *scripts = hold->worker->scripts;

    gf_job_queue_release(batch);
    jobs_finish(hold);
    gf_list_remove(&batch->link);
    batch_destroy(scripts->spare);
    scripts->spare = batch;
}

void gf_batch_start(struct gf_worker *worker, struct gf_job *job, bool collects)
{
    struct gf_scripts *scripts = worker->scripts;
    struct gf_batch *batch = scripts->spare;

    scripts->spare = NULL;
    if (!batch) {
        batch = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*batch));
        gf_hold_init(&batch->hold, worker);
        batch->hold.slice.yield = gf_eval_yield;
        batch->hold.slice.ended = batch_ended;
        gf_list_init(&batch->ran);
        gf_list_init(&batch->chosen);
        gf_list_init(&batch->held_up);
    }
    batch->job = job;
    batch->position = 0;
    batch->hold.grown = 0;
    batch->has_company = false;
    batch->keys.size = 0;
    gf_list_push_back(&scripts->batches, &batch->link);
    if (collects)
        gf_job_queue_collect(batch);
    if (gf_slice_start(&batch->hold.slice, batch_main, batch))
        return;
    /* Only with its keys could a stand-in answer its client. A command gets the next free stack. */
    if (job->request->waiter || (job->is_plain && scripts->fibers.busy_count > 0)) {
        gf_job_queue_add(worker, job);
    } else {
        gf_request_refuse(worker, job->request, GF_MSG_SCRIPT_NO_STACK);
        gf_list_push_back(&batch->ran, &job->link);
    }
    batch_ended(&batch->hold.slice);
}

static void do_nothing(void *context)
{
    (void)context;
}

/* One stack is made at once, so that commands can run when the process has no memory left. */
void gf_scripts_init(struct gf_worker *worker)
{
    struct gf_scripts *scripts = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*scripts));

    worker->scripts = scripts;
    scripts->worker = worker;
    gf_fibers_init(&scripts->fibers);
    scripts->fibers.stack_size = GF_LUA_STACK_SIZE;
    scripts->fibers.free_max = STACKS_KEPT;
    (void)gf_fiber_start(&scripts->fibers, do_nothing, NULL, &(struct gf_fiber *){NULL});
    gf_list_init(&scripts->batches);
    gf_job_queue_init(worker);
}

void gf_scripts_deinit(struct gf_worker *worker)
{
    struct gf_scripts *scripts = worker->scripts;

    GF_ASSERT(gf_list_empty(&scripts->batches));
    gf_job_queue_deinit(worker);
    batch_destroy(scripts->spare);
    gf_fibers_deinit(&scripts->fibers);
    gf_free(GF_MEMORY_OTHER, scripts);
    worker->scripts = NULL;
}
