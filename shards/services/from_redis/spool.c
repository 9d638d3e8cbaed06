/* See spool.h. */
#include "shards/services/from_redis/spool.h"

#include <stdio.h>

#include "shards/server.h"

#define TAIL_SIZE (4u << 20)
#define READ_SIZE (256u << 10) /* in one step */

struct transfer {
    struct gf_file_op file;
    struct gf_routines *routines;
    bool is_done;
    int error;
};

static struct gf_driver *driver_of(const struct gf_spool *spool)
{
    return spool->attempt->worker->core->driver;
}

static bool spool_fail(struct gf_spool *spool, int error)
{
    return gf_attempt_end(spool->attempt, GF_ATTEMPT_STOP, "cannot spool its data in %s: %s",
                          spool->attempt->worker->settings.dir, gf_error_text(error));
}

static void transfer_done(struct gf_op *op, int result)
{
    struct transfer *transfer = gf_container(op, struct transfer, file.op);

    transfer->is_done = true;
    transfer->error = result;
    gf_routines_wake(transfer->routines);
}

static bool file_transfer(struct gf_spool *spool, bool writes, struct gf_file_op file)
{
    struct gf_driver *driver = driver_of(spool);
    struct transfer transfer = {.file = file, .routines = spool->attempt->routines};

    transfer.file.op.done = transfer_done;
    transfer.file.offset -= spool->file_start;
    (writes ? driver->ops->file_write_at : driver->ops->file_read_at)(driver, spool->file,
                                                                      &transfer.file);
    while (!transfer.is_done)
        gf_routines_wait(transfer.routines);
    if (transfer.error == GF_OK && !writes && transfer.file.read != file.size)
        transfer.error = GF_EIO;
    return transfer.error == GF_OK || spool_fail(spool, transfer.error);
}

static bool file_open(struct gf_spool *spool)
{
    const struct gf_worker *worker = spool->attempt->worker;
    struct gf_driver *driver = driver_of(spool);
    char path[GF_DATADIR_PATH_MAX];
    int error;

    snprintf(path, sizeof(path), "%s/spool-%.8s", worker->settings.dir, worker->server->run_id);
    (void)driver->ops->dir_make(driver, worker->settings.dir); /* the open tells of a failure */
    spool->file = driver->ops->file_open(driver, path, GF_FILE_WRITE | GF_FILE_CREATE);
    error = spool->file < 0 ? spool->file : driver->ops->file_remove(driver, path);
    return error == GF_OK || spool_fail(spool, error);
}

static void file_close(struct gf_spool *spool)
{
    if (spool->file >= 0)
        driver_of(spool)->ops->file_close(driver_of(spool), spool->file);
    spool->file = -1;
}

/* Once the reader has reached the tail, the file begins anew. */
static void spool_trim(struct gf_spool *spool)
{
    if (spool->released < spool->tail_start)
        return;
    if (spool->released > spool->tail_start && spool->end - spool->released < READ_SIZE) {
        gf_buf_consume(&spool->tail, spool->released - spool->tail_start);
        spool->tail_start = spool->released;
        file_close(spool);
    }
    spool->file_start = spool->tail_start;
}

bool gf_spool_make_room(struct gf_spool *spool)
{
    const struct gf_settings *settings = &spool->attempt->worker->settings;
    struct gf_driver *driver = driver_of(spool);
    uint64_t free_size = UINT64_MAX;
    struct gf_file_op write;

    spool_trim(spool);
    if (spool->end - spool->file_start > settings->replicaof_spool_size)
        return false;
    if (spool->tail.size < TAIL_SIZE)
        return true;
    (void)driver->ops->disk_free(driver, settings->dir, &free_size); /* or the write will tell */
    if (free_size < spool->end - spool->file_start || (spool->file < 0 && !file_open(spool)))
        return false;
    write = (struct gf_file_op){
        .data = spool->tail.data, .size = spool->tail.size, .offset = spool->tail_start};
    if (!file_transfer(spool, true, write))
        return false;
    spool->tail_start = spool->end;
    spool->tail.size = 0;
    return true;
}

void gf_spool_add(struct gf_spool *spool, struct gf_bytes bytes)
{
    if (bytes.size == 0)
        return;
    if (gf_buf_append(&spool->tail, bytes) == GF_OK)
        spool->end += bytes.size;
    else
        (void)spool_fail(spool, GF_ENOMEM);
    gf_routines_wake(spool->attempt->routines);
}

bool gf_spool_read(struct gf_spool *spool, uint64_t position, size_t size, struct gf_buf *to)
{
    GF_ASSERT(position >= spool->released && position + size <= spool->end);
    if (gf_buf_try_reserve(to, size) != GF_OK)
        return spool_fail(spool, GF_ENOMEM);
    while (size > 0 && gf_attempt_is_open(spool->attempt)) {
        struct gf_file_op read = {.data = to->data + to->size,
                                  .size = size < READ_SIZE ? size : READ_SIZE,
                                  .offset = position};

        if (position >= spool->tail_start) {
            memcpy(read.data, spool->tail.data + (position - spool->tail_start), read.size);
        } else {
            if (read.size > spool->tail_start - position)
                read.size = spool->tail_start - position;
            (void)file_transfer(spool, false, read); /* a failure ends the loop */
        }
        to->size += read.size;
        position += read.size;
        size -= read.size;
    }
    return gf_attempt_is_open(spool->attempt);
}

void gf_spool_init(struct gf_spool *spool, struct gf_attempt *attempt)
{
    *spool = (struct gf_spool){.attempt = attempt, .file = -1};
}

void gf_spool_deinit(struct gf_spool *spool)
{
    file_close(spool);
    gf_buf_deinit(&spool->tail);
}
