/* A request's way to its owner core and back. See request_run.h. */
#include "shards/execution/jobs/request_run.h"

#include "core/assert.h"
#include "core/core.h"
#include "modules/registry.h"
#include "protocol/reply_budget.h"
#include "shards/base/partitions/keys.h"
#include "shards/base/stats/stats.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/slow_event.h"
#include "shards/execution/jobs/exec_rows.h"
#include "shards/execution/jobs/row_job.h"
#include "shards/execution/requests/pipeline.h"
#include "shards/execution/run/execute.h"
#include "shards/execution/run/slice.h"
#include "shards/execution/run/source_mode.h"
#include "shards/storage/cold/command.h"
#include "shards/worker.h"

void gf_request_make_run(struct gf_worker *worker, struct gf_request *request,
                         struct gf_reply *reply, struct gf_run *ret_run)
{
    struct gf_scan_trip *trip = request->relay ? &request->relay->scan : NULL;

    *ret_run = gf_run_of(&worker->space.space, &request->caller, request->command, request->words,
                         request->words_count, reply);
    ret_run->partition = request->partition;
    ret_run->key_hash = request->key_hash;
    ret_run->part = request->row.is_part || (trip && trip->begun); /* counted at its first stop */
    ret_run->trip = trip;
    ret_run->now_ms = request->row.now_ms;
    ret_run->admitted = request->row.is_in_exec;
    gf_caller_reply(&request->caller, reply, &request->reply);
}

static bool request_do_errand(struct gf_worker *worker, struct gf_request *request)
{
    if (!request->errand->run(worker, request))
        return false;
    request->state = GF_REQUEST_DONE;
    return true;
}

void gf_request_foresee(struct gf_worker *worker, struct gf_request *request)
{
    struct gf_keys keys;

    if (request->waiter || !request->hashes)
        return;
    if (gf_link_is_free(&request->row.late.link))
        gf_list_push_back(&worker->events.moments.late, &request->row.late.link);
    if (!worker->settings.search_indexes[0] || request->caller.db != 0 ||
        !gf_request_writes(request))
        return;
    gf_keys_init(&keys, request->command, request->words, request->words_count);
    for (uint32_t i = 0; i < keys.count; i++)
        worker->request_hooks->foresee_write(worker, request->partitions[i],
                                             request->words[keys.indexes[i]]);
    gf_keys_deinit(&keys);
}

/* Locks its keys, which are free. Who lists keys passes a long command that makes its key in the
 * end, unless it is followed (batches/order.h). Or unless it runs later than its time, and so may
 * keep a key that seems to have expired. */
static void request_hold(struct gf_worker *worker, struct gf_request *request, bool is_cold)
{
    struct gf_row *row = &request->row;

    request->holds = true;
    request->claim = (struct gf_claim){
        .partitions = request->partitions,
        .hashes = request->hashes,
        .count = request->partitions_count,
        .holds = true,
        .changes = request->hashes && gf_request_writes(request) &&
                   (is_cold || row->is_part || row->now_ms != 0 || request->caller.is_followed),
    };
    gf_locks_take(&worker->locks, &request->claim);
    if (row->late.moment.step == 0)
        row->late.moment = gf_moment_now(worker);
    if (request->claim.changes)
        gf_request_foresee(worker, request);
    if (row->now_ms == 0)
        row->now_ms = gf_core_now_ms(worker->core);
    for (uint32_t i = 0; request->hashes && i < request->partitions_count; i++)
        gf_locks_backdate(&worker->locks, request->partitions[i], request->hashes[i], row->now_ms);
}

bool gf_request_run_again(struct gf_worker *worker, struct gf_request *request)
{
    bool is_cold = gf_request_is_cold(worker, request);

    request->state = GF_REQUEST_ARRIVED;
    if (!request->holds)
        request_hold(worker, request, is_cold);
    return gf_row_job_start(worker, request, is_cold);
}

/* Unlocks the keys that it holds, if any. */
static void request_let_go(struct gf_worker *worker, struct gf_request *request)
{
    if (!request->holds)
        return;
    if (!gf_list_empty(&worker->locks.waiting))
        gf_waiters_after(worker); /* they queue before the others */
    request->holds = false;
    gf_locks_release(&worker->locks, &request->claim);
}

bool gf_request_is_worth_slices(const struct gf_worker *worker, const struct gf_request *request)
{
    return (request->command->flags & GF_SLICED) && !gf_command_may_postpone(request->command) &&
           gf_slice_is_worth(worker, request->command, request->caller.db, request->words,
                             request->words_count);
}

/* Returns false: the command asks for slices. Always inlined: every remote command comes here. */
static inline __attribute__((always_inline)) bool request_run_command(struct gf_worker *worker,
                                                                      struct gf_request *request)
{
    struct gf_reply reply;
    struct gf_run run;

    gf_request_make_run(worker, request, &reply, &run);
    run.may_postpone = gf_command_may_postpone(request->command);
    gf_run_command(worker, &run);
    if (GF_UNLIKELY(run.postponed))
        return false;
    request->duration_ns += run.duration_ns;
    gf_request_wait_for(request, run.position);
    request->state = GF_REQUEST_DONE;
    return true;
}

bool gf_request_run(struct gf_worker *worker, struct gf_request *request)
{
    if (GF_UNLIKELY(request->errand != NULL))
        return request_do_errand(worker, request);
    if (GF_UNLIKELY(worker->cold != NULL) && gf_request_is_cold(worker, request))
        return gf_request_run_again(worker, request);
    if (GF_UNLIKELY(request->command->flags & GF_BLOCKING) && request->waiter)
        return worker->waiting.stand_in->run(worker, request);
    if (GF_UNLIKELY(request->holds) && gf_request_is_worth_slices(worker, request))
        return gf_row_job_start(worker, request, false);
    return request_run_command(worker, request) || gf_request_run_again(worker, request);
}

static void request_come_home(struct gf_worker *worker, struct gf_message *message)
{
    gf_request_home(worker, gf_container(message, struct gf_request, message));
}

void gf_request_return(struct gf_worker *worker, struct gf_request *request)
{
    static const struct gf_message_kind kind = {.home = request_come_home};

    if (request->row.is_arriving) {
        request->row.is_arriving = false;
        return;
    }
    request->message.kind = &kind;
    gf_message_return(worker, &request->message);
}

static void request_settled(struct gf_worker *worker, struct gf_settle *settle)
{
    gf_request_return(worker, gf_container(settle, struct gf_request, settle));
}

/* A whole pipeline can run here before its home core sees the first reply. */
__attribute__((noinline)) void gf_request_limit_burst(struct gf_worker *worker,
                                                      struct gf_request *request)
{
    struct gf_burst *burst = &worker->burst;
    uint64_t turn = atomic_load_explicit(&worker->core->turns, memory_order_relaxed);
    bool reads_hints = request->command && (request->command->more_flags & GF_EDITS_HINTS);
    uint8_t budget = reads_hints ? GF_BUDGET_SERVER : request->caller.budget;
    bool is_first;

    if (burst->client != request->caller.client || burst->turn != turn)
        *burst = (struct gf_burst){.client = request->caller.client, .turn = turn};
    is_first = burst->size == 0; /* its own budget has allowed it */
    burst->size += gf_chain_size(&request->reply);
    if (!is_first && !gf_conn_may_buffer(worker->core, budget, burst->size))
        gf_chain_cut(&request->reply);
}

static void request_end_lateness(struct gf_request *request)
{
    if (!gf_link_is_free(&request->row.late.link))
        gf_list_remove(&request->row.late.link);
}

/* It has run here, and goes home when what it answers is on the disk. */
static void request_finish(struct gf_worker *worker, struct gf_request *request)
{
    if (GF_UNLIKELY(request->reply.sealed_size > 0))
        gf_request_limit_burst(worker, request);
    request->settle.position = request->position;
    request->settle.done = request_settled;
    if (GF_LIKELY(request->position == 0) || !gf_epochs_wait(worker, &request->settle))
        gf_request_return(worker, request);
}

void gf_request_ran(struct gf_worker *worker, struct gf_request *request)
{
    struct gf_exec_rows *exec = request->row.exec;

    request->state = GF_REQUEST_DONE;
    if (request->row.is_part)
        gf_worker_stats_of(worker, request->command)->duration_ns += request->duration_ns;
    request->holds &= !exec;
    request_end_lateness(request);
    request_let_go(worker, request);
    request_finish(worker, request);
    if (exec)
        gf_exec_rows_ran(exec);
    gf_waiters_after(worker);
}

void gf_request_run_here(struct gf_worker *worker, struct gf_request *request)
{
    if (gf_request_run(worker, request))
        gf_request_ran(worker, request);
}

static void request_granted(struct gf_claim *claim)
{
    struct gf_request *request = gf_container(claim, struct gf_request, claim);
    struct gf_worker *worker = gf_worker_of(gf_core_here());
    struct gf_moment outer = gf_moment_keep(worker, request->row.late.moment);

    GF_ASSERT(request->state == GF_REQUEST_WAITING);
    gf_request_run_here(worker, request);
    (void)gf_moment_keep(worker, outer);
}

void gf_request_refuse(struct gf_worker *worker, struct gf_request *request,
                       enum gf_message_id error)
{
    struct gf_reply reply;

    gf_reply_init(&reply, &request->reply, request->caller.resp);
    if (gf_command_is_exec(request->command))
        gf_reply_error_explain(&reply, GF_MSG_EXEC_ABORTED_FOR, gf_message_text(error), "");
    else
        gf_reply_error(&reply, error);
    gf_reply_end(&reply);
    request->state = GF_REQUEST_DONE;
    if (request->row.is_part) /* the merge counts it */
        return;
    gf_stats_count_error(worker, reply.failure);
    gf_worker_stats_of(worker, request->command)->rejected++;
    gf_source_mode_note_error(worker, request->command, error);
}

static void request_refused(struct gf_claim *claim, enum gf_claim_refusal why)
{
    struct gf_request *request = gf_container(claim, struct gf_request, claim);
    struct gf_worker *worker = gf_worker_of(gf_core_here());

    GF_ASSERT(request->state == GF_REQUEST_WAITING);
    request->holds = false;
    request_end_lateness(request);
    gf_request_refuse(worker, request, gf_claim_refusal_message(why));
    gf_request_return(worker, request);
}

void gf_request_slice(struct gf_worker *worker, struct gf_request *request)
{
    GF_ASSERT(request->state == GF_REQUEST_QUEUED);
    if (gf_request_run_again(worker, request))
        gf_request_ran(worker, request);
}

/* A stand-in has no client to tell. The other parts of a write may have run. */
static bool may_be_refused(const struct gf_request *request)
{
    return !request->waiter && !(request->row.others_count > 0 && gf_request_writes(request));
}

/* Claims the request's keys or partitions. false: it must wait. A command that can pause keeps the
 * lock if it is long, or if that cannot be told yet because they are not free. A blocking command
 * takes its lock later, when it has found something. */
static bool request_claim(struct gf_worker *worker, struct gf_request *request)
{
    bool sliced = (request->command->flags & (GF_SLICED | GF_BLOCKING)) == GF_SLICED &&
                  (request->hashes || gf_cold_is_walked_by(worker, request->command));
    bool is_free;

    request->claim = (struct gf_claim){
        .partitions = request->partitions,
        .hashes = request->hashes,
        .count = request->partitions_count,
        .holds = sliced,
        .names = gf_command_sees_names(request->command),
        .reads = request->hashes && (request->command->flags & GF_READ) != 0,
        .is_first = request->waiter && request->wait_step == GF_WAIT_TURN,
        .is_placed = request->row.is_placed,
        .granted = request_granted,
        .refused = may_be_refused(request) ? request_refused : NULL,
    };
    is_free = gf_locks_would(&worker->locks, &request->claim);
    if (is_free && (!sliced || !gf_request_is_worth_slices(worker, request)))
        return true;
    request->claim.changes = (!is_free || request->caller.is_followed) && request->hashes &&
                             !request->waiter && gf_request_writes(request);
    request->holds = sliced;
    request->row.late.moment =
        request->claim.is_first ? gf_moment_now(worker) : gf_moment_next(worker);
    if (gf_locks_claim(&worker->locks, &request->claim)) {
        if (request->claim.changes)
            gf_request_foresee(worker, request);
        return true;
    }
    if (!gf_claim_is_placed(&request->claim)) {
        request->row.late.moment = (struct gf_moment){0};
    } else if (!request->claim.is_first) {
        request->row.now_ms = gf_core_now_ms(worker->core);
        gf_request_foresee(worker, request);
    }
    return false;
}

/* Whether a claim is needed: something is locked, or the command may run in slices. */
static inline bool request_claims(const struct gf_worker *worker, const struct gf_request *request)
{
    if (GF_UNLIKELY(!gf_locks_idle(&worker->locks)))
        return true;
    return GF_UNLIKELY((request->command->flags & GF_SLICED) != 0) &&
           !gf_command_may_postpone(request->command);
}

void gf_request_arrive(struct gf_worker *worker, struct gf_request *request)
{
    GF_ASSERT(request->state == GF_REQUEST_QUEUED);
    GF_ASSERT(request->owner == worker->core->id);

    request->state = GF_REQUEST_ARRIVED;
    request->position = 0; /* on its way over several cores it brings one of another log */
    if (request_claims(worker, request) && request->partitions_count > 0 &&
        !request_claim(worker, request)) {
        request->state = GF_REQUEST_WAITING;
        return;
    }
    gf_request_run_here(worker, request);
}

/* The connection, if it was held until this request came back; otherwise NULL. */
static struct gf_conn *request_holds(const struct gf_request *request)
{
    struct gf_conn *conn = request->conn;

    if (!conn || !conn->held)
        return NULL;
    if (request->errand)
        return request->errand->pipelined ? NULL : conn;
    return request->relay ? conn : NULL;
}

/* A request that only keeps a reply's place has no words. */
static inline void report_if_large(const struct gf_worker *worker, const struct gf_request *request)
{
    size_t size = gf_chain_size(&request->reply);

    if (GF_UNLIKELY(gf_slow_event_is_large(size, worker->settings.commandlog_reply_larger_than)) &&
        request->command && request->words_count > 0)
        gf_slow_event_reply(request->conn, request->command, request->words, request->words_count,
                            size);
}

void gf_request_home(struct gf_worker *worker, struct gf_request *request)
{
    struct gf_errand *errand = request->errand;
    struct gf_conn *held;

    GF_ASSERT(request->state == GF_REQUEST_DONE);
    GF_ASSERT(!request->answered);
    if (request->row.is_rider && request->conn)
        request->conn->batched_count--;
    if (GF_UNLIKELY(request->row.batch != NULL) && worker->request_hooks->row_home(worker, request))
        return;
    if (GF_UNLIKELY(request->relay != NULL) && worker->request_hooks->scan_goes_on(worker, request))
        return;
    held = request_holds(request);
    request->errand = NULL;
    request->answered = true;
    if (GF_UNLIKELY(worker->layout.splits_keys)) {
        gf_request_retire(worker, request); /* it may wait behind one of another node */
        if (request->passed_ns != 0)
            request->duration_ns = gf_request_passed_duration_ns(request, worker->core->now_ns);
    }
    if (GF_UNLIKELY(request->duration_ns >= worker->notable_ns && request->conn))
        gf_slow_event_add(request->conn, request->command, request->words, request->words_count,
                          request->duration_ns);
    if (request->conn) {
        report_if_large(worker, request);
        gf_conn_complete(request->conn, request);
    } else if (!request->is_in_batch) {
        if (request->waiter)
            worker->waiting.stand_in->ran(worker, request);
        gf_request_release(worker, request);
    }
    if (held)
        gf_conn_release(held);
    if (GF_UNLIKELY(errand != NULL))
        errand->done(worker, errand);
}
