/* See restore.h. */
#include "sim/outside/restore.h"

#include "core/core.h"
#include "core/text.h"
#include "sim/driver_sim.h"
#include "tools/backup_chunks.h"
#include "tools/backup_restore.h"

struct job {
    struct sim_task task;
    struct sim_machine *machine;
    struct gf_bytes origin;
    struct gf_bytes log;
};

static void chunk_add(struct backup_restore *restore, char kind, struct gf_bytes bytes)
{
    struct gf_buf chunk = {0};

    gf_buf_add(&chunk, (struct gf_bytes){.data = &kind, .size = 1});
    gf_buf_add(&chunk, bytes);
    backup_restore_chunk(restore, gf_buf_bytes(&chunk));
    gf_buf_deinit(&chunk);
}

static void job_main(struct sim_task *task)
{
    struct job *job = gf_container(task, struct job, task);
    struct backup_restore_options options = {.dir = "/data",
                                             .driver = sim_driver_create(job->machine, task)};
    struct backup_restore *restore = backup_restore_open(&options);

    task->core = gf_core_here();
    chunk_add(restore, BACKUP_CHUNK_ORIGIN, job->origin);
    chunk_add(restore, BACKUP_CHUNK_LOG, job->log);
    backup_restore_finish(restore);
    task->core = NULL;
}

void sim_restore(struct sim_machine *machine, struct gf_bytes origin, struct gf_bytes log)
{
    struct job job = {.task.main = job_main, .machine = machine, .origin = origin, .log = log};
    struct sim_world *world = machine->world;
    uint64_t limit_ns = world->now_ns + 60 * SIM_S;

    SIM_CHECK(world, sim_disk_dir_make(&machine->disk, "/data") == GF_OK);
    sim_task_start(world, &job.task);
    while (job.task.state != SIM_TASK_ENDED)
        SIM_CHECK(world, sim_world_step(world) && world->now_ns < limit_ns);
    sim_task_release(&job.task);
}
