/* Reads a row's cold values, and runs it in slices. See row_job.h. */
#include "shards/execution/jobs/row_job.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "modules/keyspace/heap.h"
#include "shards/execution/jobs/job_fiber.h"
#include "shards/execution/jobs/request_run.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/run/execute.h"
#include "shards/execution/run/slice.h"
#include "shards/storage/cold/command.h"
#include "shards/worker.h"

struct row_job {
    struct gf_slice slice;
    struct gf_request *request;
    struct gf_claim claim; /* until its partitions are here */
    bool *has_ended;       /* during gf_row_job_start; otherwise NULL */
    struct gf_page_in in;
    struct gf_reply reply;
    struct gf_run run;
};

/* While it has paused, another job may have taken the partitions for a slice of its own. */
static bool partitions_await(struct row_job *job, void (*granted)(struct gf_claim *claim))
{
    const struct gf_request *request = job->request;

    job->claim = (struct gf_claim){.partitions = request->partitions,
                                   .count = request->partitions_count,
                                   .takes = true,
                                   .granted = granted};
    return (!request->claim.hashes && !request->claim.reads) ||
           gf_locks_claim(&job->slice.worker->locks, &job->claim);
}

/* ---- values from disk ------------------------------------------------------------------------ */

/* A blocking command uses a stub's value only in a run on all keys (wait_run.c). */
static void keys_add(const struct gf_request *request, struct gf_page_in *in)
{
    const struct gf_cold_command command = {.row = request->command,
                                            .words = request->words,
                                            .words_count = request->words_count,
                                            .db = request->caller.db};

    in->no_touch = request->caller.no_touch;
    if (!request->waiter || request->wait_step == GF_WAIT_RUN)
        gf_cold_command_page_in(command, in);
}

bool gf_request_is_cold(struct gf_worker *worker, const struct gf_request *request)
{
    struct gf_page_in in = {.worker = worker};

    if (!worker->cold || request->partitions_count == 0)
        return false;
    keys_add(request, &in);
    return gf_page_in_trim(&in, 0);
}

/* Returns false if the values cannot fit: then the request is DONE with an error. */
static bool cold_find(struct gf_request *request, struct gf_page_in *in)
{
    uint32_t others_count = request->row.others_count;

    /* The other rows of a write have run. Those of a read are taken to need as much as this one. */
    in->must_run |= request->row.is_in_exec && gf_request_writes(request);
    keys_add(request, in);
    if ((others_count > 0 && gf_request_writes(request)) ||
        gf_page_in_fits(in, in->size * others_count))
        return true;
    (void)gf_page_in_trim(in, 0);
    if (request->waiter)
        in->worker->waiting.stand_in->refuse(in->worker, request, GF_MSG_OOM);
    else
        gf_request_refuse(in->worker, request, GF_MSG_OOM);
    return false;
}

/* Returns as gf_request_run. */
static bool values_step(struct row_job *job)
{
    struct gf_worker *worker = job->slice.worker;
    struct gf_request *request = job->request;

    if (!gf_page_in_step(&job->in))
        return false;
    gf_free(GF_MEMORY_BUFFERS, job);
    return gf_request_run(worker, request);
}

static void values_granted(struct gf_claim *claim)
{
    struct row_job *job = gf_container(claim, struct row_job, claim);
    struct gf_worker *worker = job->slice.worker;
    struct gf_request *request = job->request;

    if (values_step(job))
        gf_request_ran(worker, request);
}

static void values_fetched(struct gf_fetch *fetch)
{
    struct row_job *job = gf_container(fetch, struct row_job, in.fetch);
    struct gf_worker *worker = job->slice.worker;

    gf_timing_begin(worker, &(struct gf_timing_span){0});
    if (partitions_await(job, values_granted))
        values_granted(&job->claim);
    (void)gf_timing_batch(worker);
}

static bool values_start(struct row_job *job)
{
    job->in = (struct gf_page_in){.worker = job->slice.worker, .fetch.done = values_fetched};
    if (cold_find(job->request, &job->in))
        return values_step(job);
    gf_free(GF_MEMORY_BUFFERS, job);
    return true;
}

/* ---- slices ---------------------------------------------------------------------------------- */

static struct row_job *job_of(struct gf_slice *slice)
{
    return gf_container(slice, struct row_job, slice);
}

static void readers_let_in(struct gf_slice *slice)
{
    gf_request_let_others_read(slice->worker, job_of(slice)->request);
}

static void slice_granted(struct gf_claim *claim)
{
    gf_slice_go_on(&gf_container(claim, struct row_job, claim)->slice);
}

static void slice_claim(struct gf_slice *slice)
{
    slice->pending += !partitions_await(job_of(slice), slice_granted);
}

static void slice_yield(struct gf_slice *slice, uint64_t rest_ns)
{
    gf_slice_set_long(slice, true);
    if (!job_of(slice)->request->claim.hashes)
        gf_slice_await(slice, readers_let_in);
    gf_slice_sleep(slice, rest_ns);
    gf_slice_await(slice, slice_claim);
}

static void slices_main(void *context)
{
    struct row_job *job = context;

    gf_run_command(job->slice.worker, &job->run);
}

static void slices_ended(struct gf_slice *slice)
{
    struct row_job *job = job_of(slice);
    struct gf_worker *worker = slice->worker;
    struct gf_request *request = job->request;
    bool *has_ended = job->has_ended;

    gf_slice_set_long(slice, false);
    request->duration_ns += job->run.duration_ns;
    gf_request_wait_for(request, job->run.position);
    if (job->run.wait)
        worker->waiting.stand_in->ran_in_slices(worker, request);
    request->state = GF_REQUEST_DONE;
    gf_embargo_logged(worker, slice);
    gf_heap_unpin(worker->heap);
    gf_free(GF_MEMORY_BUFFERS, job);
    if (has_ended)
        *has_ended = true;
    else
        gf_request_ran(worker, request);
}

static bool slices_start(struct row_job *job)
{
    struct gf_slice *slice = &job->slice;
    struct gf_worker *worker = slice->worker;
    bool has_ended = false;

    gf_request_make_run(worker, job->request, &job->reply, &job->run);
    job->run.slice = slice;
    job->run.wait = worker->waiting.stand_in->wait_in_slices(job->request);
    job->run.postponed = gf_command_may_postpone(job->request->command);
    job->has_ended = &has_ended;
    slice->stacks = &worker->slicing.stacks;
    slice->yield = slice_yield;
    slice->ended = slices_ended;
    slice->now_ms = job->run.now_ms ? job->run.now_ms : gf_core_now_ms(worker->core);
    gf_heap_pin(worker->heap);
    if (!gf_slice_start(slice, slices_main, job)) {
        job->run.slice = NULL; /* in one go */
        slices_main(job);
        slices_ended(slice);
    }
    if (!has_ended)
        job->has_ended = NULL;
    return has_ended;
}

bool gf_row_job_start(struct gf_worker *worker, struct gf_request *request, bool is_cold)
{
    struct row_job *job = gf_alloc_zero(GF_MEMORY_BUFFERS, sizeof(*job));

    GF_ASSERT(request->holds);
    job->slice.worker = worker;
    job->request = request;
    return is_cold ? values_start(job) : slices_start(job);
}
