/* A task's way to the owner of its partitions and back. See partition_task.h. */
#include "shards/execution/transactions/partition_task.h"

#include "core/assert.h"
#include "core/core.h"
#include "shards/base/partitions/detached.h"
#include "shards/execution/requests/request.h"
#include "shards/worker.h"

void gf_partition_task_home(struct gf_worker *worker, struct gf_partition_task *task)
{
    GF_ASSERT(worker->partition_tasks_live > 0);
    worker->partition_tasks_live--;
    task->done(worker, task);
}

static void task_run(struct gf_worker *worker, struct gf_partition_task *task)
{
    task->run(worker, task);
    if (task->outgoing.message.home == worker->core->id)
        gf_partition_task_home(worker, task);
    else
        gf_detached_return(worker, &task->outgoing.message, GF_MESSAGE_PARTITION_TASK);
}

static void task_granted(struct gf_claim *claim)
{
    struct gf_partition_task *task = gf_container(claim, struct gf_partition_task, claim);
    struct gf_worker *worker = gf_worker_of(gf_core_here());

    gf_detached_end(worker, &task->outgoing.message);
    task_run(worker, task);
}

void gf_partition_task_arrive(struct gf_worker *worker, struct gf_partition_task *task)
{
    GF_ASSERT(task->outgoing.to == worker->core->id);
    task->claim = (struct gf_claim){
        .partitions = task->partitions,
        .hashes = task->hashes,
        .count = task->partitions_count,
        .names = task->names,
        .is_first = task->is_first,
        .granted = task_granted,
    };
    if (gf_locks_claim(&worker->locks, &task->claim))
        task_run(worker, task);
    else
        gf_detached_begin(worker, &task->outgoing.message);
}

void gf_partition_task_start(struct gf_worker *worker, struct gf_partition_task *task,
                             uint16_t core)
{
    task->outgoing.message =
        (struct gf_message){.home = worker->core->id, .kind = GF_MESSAGE_PARTITION_TASK};
    task->outgoing.to = core;
    task->outgoing.locks = true;
    worker->partition_tasks_live++;
    if (core == worker->core->id)
        gf_partition_task_arrive(worker, task);
    else
        gf_outbox_post(worker, &task->outgoing);
}
