/* Checks a query's limits after each pause. See runner.h. */
#include "shards/services/search/runner.h"

#include "shards/services/search/search.h"
#include "shards/worker.h"

#define LOOK_NS 10000000u      /* between two checks of a runner that waits */
#define SMALL_SIZE (1u << 20)  /* a query is not stopped for the memory of others up to here */
#define SHARE_MIN (4u << 20)   /* bytes that a query gets under any maxmemory */
#define MAXMEMORY_SHARES 8u    /* one query on all cores may take one of them */
#define LARGE_QUERIES_COUNT 2u /* all queries of a core may use as much as so many of full size */
#define TIMEOUT_SHARES 10u     /* a query may block others for one such part of search-timeout */
#define SHORT_NS 20000000u     /* a query with less work is slow only because its core is busy */

static uint64_t size_max_of(const struct gf_worker *worker)
{
    const struct gf_settings *settings = &worker->settings;
    uint64_t share = worker->maxmemory.limit / MAXMEMORY_SHARES / worker->core->count;

    share = share > SHARE_MIN ? share : SHARE_MIN;
    return worker->maxmemory.limit > 0 && share < settings->search_max_memory
               ? share
               : settings->search_max_memory;
}

static void size_count(struct gf_runner *runner, uint64_t size)
{
    runner->task.worker->searches->used_size += size - runner->counted_size;
    runner->counted_size = size;
}

static void memory_check(struct gf_runner *runner)
{
    const struct gf_searches *searches = runner->task.worker->searches;
    uint64_t left = runner->work.budget.bytes_left;
    uint64_t size = runner->held_size + (left < runner->size_max ? runner->size_max - left : 0);
    bool has_grown = size > runner->counted_size;

    size_count(runner, size);
    if (has_grown && size > SMALL_SIZE &&
        searches->used_size / LARGE_QUERIES_COUNT > runner->size_max)
        gf_runner_fail(runner, "OOM the queries that run now take too much memory together");
}

/* After a write, new queries wait for the indexer, which waits for the queries inside the gate. */
static void gate_check(struct gf_runner *runner)
{
    const struct gf_worker *worker = runner->task.worker;
    uint64_t limit_ns = worker->settings.search_timeout * 1000000u / TIMEOUT_SHARES;

    if (!runner->entered || gf_list_empty(&runner->entered->waiting) || limit_ns == 0)
        runner->blocks_since_ns = 0;
    else if (runner->blocks_since_ns == 0)
        runner->blocks_since_ns = worker->core->now_ns;
    else if (worker->core->now_ns - runner->blocks_since_ns > limit_ns &&
             runner->task.duration_ns > SHORT_NS)
        gf_runner_fail(runner,
                       "ERR the query has kept others waiting for a tenth of search-timeout");
}

static void resumed(struct gf_task *task)
{
    struct gf_runner *runner = gf_container(task, struct gf_runner, task);
    const char *error = runner->why_stop(runner);

    if (error)
        gf_runner_fail(runner, error);
    memory_check(runner);
    gate_check(runner);
    if (gf_work_ok(&runner->work))
        return;
    gf_budget_close(&task->budget, GF_BUDGET_CANCELLED);
    size_count(runner, 0); /* it is about to free its memory, so others need not fail too */
}

void gf_runner_renew(struct gf_runner *runner)
{
    const struct gf_worker *worker = runner->task.worker;

    runner->size_max = size_max_of(worker);
    runner->task.budget.end = GF_BUDGET_OPEN;
    runner->work.error[0] = '\0';
    runner->work.fields_count = 0;
    runner->work.budget = (struct gf_budget){.pace = &runner->task.pace,
                                             .steps_left = worker->settings.search_max_steps,
                                             .bytes_left = runner->size_max};
}

void gf_runner_start(struct gf_runner *runner, struct gf_worker *worker)
{
    runner->task.resumed = resumed;
    gf_task_start(worker, &runner->task);
    gf_runner_renew(runner);
}

void gf_runner_end(struct gf_runner *runner)
{
    size_count(runner, 0);
    runner->work.budget.pace = NULL;
    if (runner->task.budget.end == GF_BUDGET_NO_MEMORY)
        gf_budget_close(&runner->work.budget, GF_BUDGET_NO_MEMORY);
}

bool gf_runner_wait(struct gf_runner *runner)
{
    gf_task_wait(&runner->task, LOOK_NS);
    return gf_work_ok(&runner->work);
}

bool gf_runner_fail(struct gf_runner *runner, const char *error)
{
    return gf_work_fail(&runner->work, "%s", error);
}
