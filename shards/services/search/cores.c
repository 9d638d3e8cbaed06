/* The way of a question to the other cores, and back. See cores.h. */
#include "shards/services/search/cores.h"

#include "core/alloc.h"
#include "core/text.h"
#include "shards/base/partitions/message.h"
#include "shards/worker.h"

struct gf_search_part {
    struct gf_message message;
    struct gf_search_cores *cores;
    struct gf_runner runner;
    struct gf_buf answer;
};

/* ---- on the other core ----------------------------------------------------------------------- */

static const char *part_why_stop(struct gf_runner *runner)
{
    const struct gf_search_part *part = gf_container(runner, struct gf_search_part, runner);

    return atomic_load(&part->cores->is_cancelled) ? "ERR the query was cancelled" : NULL;
}

static void part_main(struct gf_task *task)
{
    struct gf_search_part *part = gf_container(task, struct gf_search_part, runner.task);

    part->cores->run(part->cores, &part->runner, &part->answer);
    gf_work_deinit(&part->runner.work);
}

static void part_done(struct gf_task *task)
{
    struct gf_search_part *part = gf_container(task, struct gf_search_part, runner.task);

    gf_runner_end(&part->runner);
    gf_message_return(task->worker, &part->message);
}

static void part_arrive(struct gf_worker *worker, struct gf_message *message)
{
    struct gf_search_part *part = gf_container(message, struct gf_search_part, message);

    part->runner.task.main = part_main;
    part->runner.task.done = part_done;
    part->runner.why_stop = part_why_stop;
    gf_runner_start(&part->runner, worker);
}

/* ---- on the caller's core -------------------------------------------------------------------- */

static void part_home(struct gf_worker *worker, struct gf_message *message)
{
    struct gf_search_part *part = gf_container(message, struct gf_search_part, message);
    struct gf_search_cores *cores = part->cores;
    const char *error = gf_work_error(&part->runner.work);

    (void)worker;
    if (error)
        gf_runner_fail(cores->caller, error);
    cores->duration_ns += part->runner.task.duration_ns;
    cores->unanswered_count--;
    if (!gf_budget_take(&cores->caller->work.budget, part->answer.size) ||
        cores->unanswered_count == 0)
        gf_task_wake(&cores->caller->task);
}

static const struct gf_message_kind part_kind = {.arrive = part_arrive, .home = part_home};

static void part_post(struct gf_search_cores *cores, uint16_t core)
{
    struct gf_worker *worker = cores->caller->task.worker;
    struct gf_search_part *part = &cores->parts[core];

    part->cores = cores;
    part->message = gf_message_of(worker, &part_kind, core);
    cores->unanswered_count++;
    gf_message_send(worker, &part->message);
}

bool gf_search_cores_ask(struct gf_search_cores *cores, uint16_t first, uint16_t count)
{
    struct gf_runner *caller = cores->caller;
    const struct gf_core *own = caller->task.worker->core;

    gf_search_cores_clear(cores);
    cores->parts = gf_alloc_zero(GF_MEMORY_OTHER, own->count * sizeof(*cores->parts));
    atomic_store_explicit(&cores->is_cancelled, false, memory_order_relaxed);
    for (uint32_t core = first; core < (uint32_t)first + count; core++) {
        if (core != own->id)
            part_post(cores, (uint16_t)core);
    }
    if (own->id >= first && own->id < first + count)
        cores->run(cores, caller, &cores->parts[own->id].answer);
    while (cores->unanswered_count > 0) {
        if (!gf_work_ok(&caller->work))
            atomic_store(&cores->is_cancelled, true);
        (void)gf_runner_wait(caller);
    }
    return gf_work_ok(&caller->work);
}

struct gf_bytes gf_search_cores_answer(const struct gf_search_cores *cores, uint16_t core)
{
    return gf_buf_bytes(&cores->parts[core].answer);
}

void gf_search_cores_clear(struct gf_search_cores *cores)
{
    GF_ASSERT(cores->unanswered_count == 0);
    for (uint16_t core = 0; cores->parts && core < cores->caller->task.worker->core->count; core++)
        gf_buf_deinit(&cores->parts[core].answer);
    gf_free(GF_MEMORY_OTHER, cores->parts);
    cores->parts = NULL;
}
