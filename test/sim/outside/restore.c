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
    struct gf_bytes chunks;
};

void sim_chunks_add(struct gf_buf *chunks, struct gf_bytes chunk)
{
    gf_buf_add(chunks, (struct gf_bytes){(const char *)&chunk.size, sizeof(chunk.size)});
    gf_buf_add(chunks, chunk);
}

static void job_main(struct sim_task *task)
{
    struct job *job = gf_container(task, struct job, task);
    struct backup_restore_options options = {.dir = "/data",
                                             .driver = sim_driver_create(job->machine, task)};
    struct backup_restore *restore = backup_restore_open(&options);

    task->core = gf_core_here();
    for (struct gf_bytes rest = job->chunks; rest.size > 0;) {
        size_t size;

        memcpy(&size, rest.data, sizeof(size));
        backup_restore_chunk(restore, (struct gf_bytes){rest.data + sizeof(size), size});
        rest = gf_text_skip(rest, sizeof(size) + size);
    }
    backup_restore_finish(restore);
    task->core = NULL;
}

void sim_restore_chunks(struct sim_machine *machine, struct gf_bytes chunks)
{
    struct job job = {.task.main = job_main, .machine = machine, .chunks = chunks};
    struct sim_world *world = machine->world;
    uint64_t limit_ns = world->now_ns + 60 * SIM_S;

    SIM_CHECK(world, sim_disk_dir_make(&machine->disk, "/data") == GF_OK);
    sim_task_start(world, &job.task);
    while (job.task.state != SIM_TASK_ENDED)
        SIM_CHECK(world, sim_world_step(world) && world->now_ns < limit_ns);
    sim_task_release(&job.task);
}

static void chunk_add(struct gf_buf *chunks, char kind, struct gf_bytes bytes)
{
    struct gf_buf chunk = {0};

    gf_buf_add(&chunk, (struct gf_bytes){.data = &kind, .size = 1});
    gf_buf_add(&chunk, bytes);
    sim_chunks_add(chunks, gf_buf_bytes(&chunk));
    gf_buf_deinit(&chunk);
}

void sim_restore(struct sim_machine *machine, struct gf_bytes origin, struct gf_bytes log)
{
    struct gf_buf chunks = {0};

    chunk_add(&chunks, BACKUP_CHUNK_ORIGIN, origin);
    chunk_add(&chunks, BACKUP_CHUNK_LOG, log);
    sim_restore_chunks(machine, gf_buf_bytes(&chunks));
    gf_buf_deinit(&chunks);
}
