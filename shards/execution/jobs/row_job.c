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

#define READERS_MAX 128u /* of one core; its file takes no more reads at once */

struct row_job {
    struct gf_slice slice;
    struct gf_request *request;
    struct gf_claim claim; /* until its partitions are here */
    bool is_starting;      /* gf_row_job_start has not returned, nor has its fiber */
    bool is_cold;
    bool has_queued; /* behind other readers */
    struct gf_page_in in;
    struct gf_reply reply;
    struct gf_run run;
};

static struct row_job *job_of(struct gf_slice *slice)
{
    return gf_container(slice, struct row_job, slice);
}

/* ---- pauses ---------------------------------------------------------------------------------- */

static void partitions_granted(struct gf_claim *claim)
{
    gf_slice_go_on(&gf_container(claim, struct row_job, claim)->slice);
}

/* While it has paused, another job may have taken the partitions for a slice of its own. */
static void partitions_claim(struct gf_slice *slice)
{
    struct row_job *job = job_of(slice);
    const struct gf_request *request = job->request;

    job->claim = (struct gf_claim){.partitions = request->partitions,
                                   .count = request->partitions_count,
                                   .takes = true,
                                   .granted = partitions_granted};
    if (request->claim.hashes)
        slice->pending += !gf_locks_claim(&slice->worker->locks, &job->claim);
}

static void slice_yield(struct gf_slice *slice, uint64_t rest_ns)
{
    gf_slice_set_long(slice, true);
    gf_slice_sleep(slice, rest_ns);
    gf_slice_await(slice, partitions_claim);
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

/* Returns true, as gf_request_run. */
static bool job_refuse(struct row_job *job)
{
    struct gf_worker *worker = job->slice.worker;

    (void)gf_page_in_trim(&job->in, 0);
    if (job->request->waiter)
        worker->waiting.stand_in->refuse(worker, job->request, GF_MSG_OOM);
    else
        gf_request_refuse(worker, job->request, GF_MSG_OOM);
    gf_free(GF_MEMORY_BUFFERS, job);
    return true;
}

/* Returns whether they fit. */
static bool values_find(struct row_job *job)
{
    const struct gf_request *request = job->request;
    uint32_t others_count = request->row.others_count;
    struct gf_page_in *in = &job->in;

    *in = gf_slice_page_in(job->slice.worker, &job->slice);
    /* The other rows of a write have run. Those of a read are taken to need as much as this one. */
    in->must_run = request->row.is_in_exec && gf_request_writes(request);
    keys_add(request, in);
    if (others_count == 0 || !gf_request_writes(request))
        return gf_page_in_fits(in, in->size * others_count);
    in->must_run = true;
    return true;
}

static void values_await(struct row_job *job)
{
    if (job->has_queued) {
        gf_slice_sleep(&job->slice, 0); /* the job before it is still ending */
        gf_slice_await(&job->slice, partitions_claim);
    }
    while (!gf_page_in_step(&job->in)) {
        while (gf_page_in_is_waiting(&job->in))
            gf_slice_sleep(&job->slice, GF_SLICE_UNTIL_WOKEN);
        gf_slice_await(&job->slice, partitions_claim);
    }
}

/* ---- the job --------------------------------------------------------------------------------- */

/* A stand-in with values from disk has yet to learn whether its client still waits. */
static bool only_pages_in(const struct row_job *job)
{
    return job->is_cold && job->request->waiter;
}

/* slice      NULL: in one go */
static void command_run(struct row_job *job, struct gf_slice *slice)
{
    struct gf_worker *worker = job->slice.worker;
    struct gf_request *request = job->request;

    gf_request_make_run(worker, request, &job->reply, &job->run);
    job->run.slice = slice;
    job->run.wait = worker->waiting.stand_in->wait_in_slices(request);
    job->run.postponed = !job->is_cold && gf_command_may_postpone(request->command);
    job->slice.now_ms = job->run.now_ms ? job->run.now_ms : gf_core_now_ms(worker->core);
    gf_heap_pin(worker->heap);
    gf_run_command(worker, &job->run);
    gf_heap_unpin(worker->heap);
    request->duration_ns += job->run.duration_ns;
    gf_request_wait_for(request, job->run.position);
}

static void job_main(void *context)
{
    struct row_job *job = context;

    if (job->is_cold)
        values_await(job);
    if (!only_pages_in(job) && !job->in.is_refused)
        command_run(job, &job->slice);
}

/* A reader has ended, and the next one gets its stack. */
static void readers_advance(struct gf_slicing *slicing)
{
    struct gf_link *link = gf_list_pop_front(&slicing->readers_queue);
    bool has_started;

    if (!link) {
        slicing->readers_count--;
        return;
    }
    has_started = gf_slice_start(gf_container(link, struct gf_slice, link), job_main,
                                 gf_container(link, struct row_job, slice.link));
    GF_ASSERT(has_started);
}

/* Returns as gf_request_run. */
static bool job_end(struct row_job *job)
{
    struct gf_worker *worker = job->slice.worker;
    struct gf_request *request = job->request;
    bool has_run = !only_pages_in(job);

    gf_slice_set_long(&job->slice, false);
    if (job->in.is_refused)
        return job_refuse(job);
    if (job->run.wait)
        worker->waiting.stand_in->ran_in_slices(worker, request);
    gf_embargo_logged(worker, &job->slice);
    gf_free(GF_MEMORY_BUFFERS, job);
    if (has_run)
        request->state = GF_REQUEST_DONE;
    return has_run || gf_request_run(worker, request);
}

static void job_ended(struct gf_slice *slice)
{
    struct row_job *job = job_of(slice);
    struct gf_worker *worker = slice->worker;
    struct gf_request *request = job->request;
    struct gf_moment outer = gf_moment_keep(worker, slice->moment);

    if (job->is_cold)
        readers_advance(&worker->slicing);
    if (job->is_starting)
        job->is_starting = false;
    else if (job_end(job))
        gf_request_ran(worker, request);
    (void)gf_moment_keep(worker, outer);
}

/* Without memory for a stack, a command runs in one go and blocks for its values. */
static bool job_run_without_fiber(struct row_job *job)
{
    if (job->is_cold)
        (void)gf_page_in_trim(&job->in, 0);
    command_run(job, NULL);
    return job_end(job);
}

bool gf_row_job_start(struct gf_worker *worker, struct gf_request *request, bool is_cold)
{
    struct row_job *job = gf_alloc_zero(GF_MEMORY_BUFFERS, sizeof(*job));
    struct gf_slicing *slicing = &worker->slicing;

    GF_ASSERT(request->holds);
    job->slice = (struct gf_slice){
        .worker = worker, .stacks = &slicing->stacks, .yield = slice_yield, .ended = job_ended};
    job->slice.moment = request->row.late.moment;
    job->request = request;
    job->is_cold = is_cold;
    if (is_cold && !values_find(job))
        return job_refuse(job);
    if (is_cold && slicing->readers_count == READERS_MAX) {
        job->has_queued = true;
        gf_list_push_back(&slicing->readers_queue, &job->slice.link);
        return false;
    }
    job->is_starting = true;
    slicing->readers_count += is_cold;
    if (is_cold)
        slicing->stacks.free_max = READERS_MAX;
    if (!gf_slice_start(&job->slice, job_main, job)) {
        slicing->readers_count -= is_cold;
        return only_pages_in(job) ? job_refuse(job) : job_run_without_fiber(job);
    }
    if (!job->is_starting)
        return job_end(job);
    job->is_starting = false;
    return false;
}
