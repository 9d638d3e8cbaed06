/* The clock of work on a fiber, and the pauses of its commands. See slice.h. */
#include "core/assert.h"
#include "core/core.h"
#include "shards/base/partitions/command_run.h"
#include "shards/execution/run/slice.h"
#include "shards/worker.h"

#define LOOK_ELEMENTS 64u /* between two looks at the clock */

void gf_slice_wind(struct gf_worker *worker, struct gf_pace *pace)
{
    uint64_t elements = worker->settings.command_slice_elements;

    pace->left = LOOK_ELEMENTS;
    if (GF_UNLIKELY(elements > 0))
        pace->left = 1 + (uint32_t)(gf_worker_seed(worker) % elements);
}

bool gf_slice_is_over(const struct gf_slice *slice)
{
    const struct gf_worker *worker = slice->worker;

    return worker->settings.command_slice_elements > 0 ||
           gf_core_clock_ns(worker->core) >= slice->end_ns;
}

static const void *cause_of(const struct gf_run *run)
{
    return run->staged ? (const void *)run->staged : run->slice;
}

/* What is true of the worker while this command runs, and not while others do. */
void gf_slice_pause(struct gf_slice *slice, uint64_t rest_ns)
{
    struct gf_worker *worker = slice->worker;
    uint64_t bulk_client = worker->bulk.client;
    struct gf_untouched_marks *marks = gf_untouched_end(&worker->slicing.untouched);

    worker->embargo.cause = NULL;
    worker->bulk.client = 0;
    slice->yield(slice, rest_ns);
    gf_untouched_begin(&worker->slicing.untouched, marks);
    worker->bulk.client = bulk_client;
    worker->embargo.cause = cause_of(slice->inner);
    worker->events.client = slice->inner->caller.client;
}

/* Without clients, a pause would only delay the stop. But a stop gives up on a script. */
static void pace_pause(struct gf_pace *pace)
{
    struct gf_worker *worker = gf_worker_of(gf_core_here());
    struct gf_slice *slice = worker->slicing.running;

    if (gf_slice_is_over(slice) && (!worker->shutdown.is_overdue || slice->inner->in_script))
        gf_slice_pause(slice, 0);
    gf_slice_wind(worker, pace);
}

void gf_slice_begin_run(struct gf_worker *worker, const struct gf_run *run, struct gf_exec *x)
{
    GF_ASSERT(worker->slicing.running == run->slice);
    run->slice->inner = run;
    worker->embargo.cause = cause_of(run);
    x->now_ms = run->slice->now_ms;
    gf_source_clock_set(worker, run->caller.imports, x);
    x->pace.pause = pace_pause;
    gf_slice_wind(worker, &x->pace);
}

struct gf_slice *gf_slice_of_exec(const struct gf_worker *worker, const struct gf_exec *x)
{
    return x->pace.pause == pace_pause ? worker->slicing.running : NULL;
}

uint64_t gf_slice_duration_ns(struct gf_worker *worker, struct gf_slice *slice)
{
    return slice->duration_ns + gf_timing_measure(worker, &slice->span);
}

void gf_slice_begin(struct gf_slice *slice)
{
    struct gf_worker *worker = slice->worker;

    GF_ASSERT(!worker->slicing.running);
    worker->slicing.running = slice;
    slice->moment = gf_moment_keep(worker, slice->moment);
    gf_timing_begin(worker, &slice->span);
    slice->end_ns = slice->span.since_ns + GF_SLICE_NS;
}

void gf_slice_end(struct gf_slice *slice)
{
    struct gf_worker *worker = slice->worker;

    slice->duration_ns += gf_timing_measure(worker, &slice->span);
    GF_VERIFY(!worker->slicing.untouched.marks); /* a command pauses only by gf_slice_pause */
    worker->slicing.running = NULL;
    slice->moment = gf_moment_keep(worker, slice->moment);
}

void gf_slice_extend(struct gf_slice *slice)
{
    slice->end_ns = gf_core_clock_ns(slice->worker->core) + GF_SLICE_NS;
}
