/* A task's way to the owner of its partitions and back. See partition_task.h. */
#include "shards/execution/transactions/partition_task.h"

#include "core/assert.h"
#include "core/core.h"
#include "shards/execution/requests/request.h"
#include "shards/worker.h"

static void task_granted(struct gf_claim *claim)
{
    struct gf_partition_task *task = gf_container(claim, struct gf_partition_task, claim);
    struct gf_worker *worker = gf_worker_of(gf_core_here());

    task->run(worker, task);
    gf_message_return(worker, &task->message);
}

static void task_arrive(struct gf_worker *worker, struct gf_message *message)
{
    struct gf_partition_task *task = gf_container(message, struct gf_partition_task, message);

    task->claim = (struct gf_claim){
        .partitions = task->partitions,
        .hashes = task->hashes,
        .count = task->partitions_count,
        .names = task->names,
        .is_first = task->is_first,
        .granted = task_granted,
    };
    if (gf_locks_claim(&worker->locks, &task->claim))
        task_granted(&task->claim);
}

static void task_home(struct gf_worker *worker, struct gf_message *message)
{
    struct gf_partition_task *task = gf_container(message, struct gf_partition_task, message);

    GF_ASSERT(worker->partition_tasks_live > 0);
    worker->partition_tasks_live--;
    task->done(worker, task);
}

static const struct gf_message_kind task_kind = {
    .arrive = task_arrive, .home = task_home, .may_visit = true};

void gf_partition_task_start(struct gf_worker *worker, struct gf_partition_task *task,
                             uint16_t core)
{
    task->message = gf_message_of(worker, &task_kind, core);
    worker->partition_tasks_live++;
    gf_message_send(worker, &task->message);
}
