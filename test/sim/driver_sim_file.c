/* Operations on files, over the simulated disks of the driver's machine. */
#include "sim/driver_sim_op.h"

#include <string.h>

#include "core/assert.h"

#define WHOLE_SIZE_MAX (1u << 30)

static struct sim_disk *disk_of(struct gf_driver *base, const char *path)
{
    struct sim_machine *machine = sim_driver_of(base)->machine;

    return strncmp(path, SIM_COLD_DIR, strlen(SIM_COLD_DIR)) == 0 ? &machine->cold.disk
                                                                  : &machine->disk;
}

/* NULL: the file is on the other disk. */
static struct sim_cold_disk *cold_of(struct gf_driver *base, int handle)
{
    struct sim_cold_disk *cold = &sim_driver_of(base)->machine->cold;

    return handle >= cold->disk.handle_first ? cold : NULL;
}

static struct sim_disk *disk_of_handle(struct gf_driver *base, int handle)
{
    struct sim_cold_disk *cold = cold_of(base, handle);

    return cold ? &cold->disk : &sim_driver_of(base)->machine->disk;
}

int sim_file_read(struct gf_driver *base, const char *path, char **ret_data, size_t *ret_size)
{
    uint64_t size;
    const char *data = sim_disk_bytes(disk_of(base, path), path, &size);

    if (!data)
        return GF_ENOENT;
    SIM_CHECK(sim_driver_of(base)->world, size <= WHOLE_SIZE_MAX);
    *ret_data = gf_alloc(GF_MEMORY_OTHER, size);
    memcpy(*ret_data, data, size);
    *ret_size = size;
    return GF_OK;
}

int sim_file_replace(struct gf_driver *base, const char *path, struct gf_bytes content)
{
    return sim_disk_replace(disk_of(base, path), path, content);
}

int sim_file_open(struct gf_driver *base, const char *path, uint32_t flags)
{
    return sim_disk_open(disk_of(base, path), path, flags);
}

int sim_file_size(struct gf_driver *base, int handle, uint64_t *ret_size)
{
    return sim_disk_size(disk_of_handle(base, handle), handle, ret_size);
}

int sim_file_allocate(struct gf_driver *base, int handle, uint64_t size)
{
    return sim_disk_allocate(disk_of_handle(base, handle), handle, size);
}

int sim_file_rename(struct gf_driver *base, const char *from, const char *to)
{
    return sim_disk_rename(disk_of(base, from), from, to);
}

int sim_file_remove(struct gf_driver *base, const char *path)
{
    return sim_disk_remove(disk_of(base, path), path);
}

int sim_dir_make(struct gf_driver *base, const char *path)
{
    return sim_disk_dir_make(disk_of(base, path), path);
}

int sim_dir_lock(struct gf_driver *base, const char *path)
{
    return sim_disk_dir_lock(disk_of(base, path), path);
}

int sim_dir_list(struct gf_driver *base, const char *path,
                 void (*each)(void *context, const char *name), void *context)
{
    return sim_disk_dir_list(disk_of(base, path), path, each, context);
}

int sim_disk_free(struct gf_driver *base, const char *path, uint64_t *ret_size)
{
    const struct sim_disk *disk = disk_of(base, path);

    *ret_size = disk->size_max > disk->size ? disk->size_max - disk->size : 0;
    return disk->dead ? GF_EIO : GF_OK;
}

void sim_file_close(struct gf_driver *base, int handle)
{
    const struct sim_cold_disk *cold = cold_of(base, handle);

    if (cold && cold->closing)
        cold->closing();
    sim_disk_close(disk_of_handle(base, handle), handle);
}

static void file_ready(void *context, struct gf_op *op)
{
    sim_op_ready(context, op);
}

static void cold_read_ready(void *context, struct gf_op *op)
{
    op->result = sim_cold_disk_has_read(cold_of(context, op->handle), op->handle,
                                        gf_container(op, struct gf_file_op, op));
    sim_op_ready(context, op);
}

static void file_start(struct gf_driver *base, int handle, struct gf_file_op *op, bool write)
{
    struct sim_driver *driver = sim_driver_of(base);
    struct gf_memory_account *account = sim_driver_enter(driver);
    struct sim_disk_ready ready = {.call = file_ready, .context = driver};
    struct sim_cold_disk *cold = cold_of(base, handle);

    if (cold && write)
        sim_cold_disk_writes(cold, handle, op);
    else if (cold)
        ready.call = cold_read_ready;
    sim_op_start(driver, &op->op, SIM_OP_FILE, handle);
    sim_disk_start(disk_of_handle(base, handle), op, write, ready);
    sim_driver_leave(account);
}

void sim_file_read_at(struct gf_driver *base, int handle, struct gf_file_op *op)
{
    file_start(base, handle, op, false);
}

int sim_file_read_now(struct gf_driver *base, int handle, struct gf_file_op *op)
{
    struct sim_world *world = sim_driver_of(base)->world;
    struct sim_cold_disk *cold = cold_of(base, handle);
    int result = sim_disk_read(disk_of_handle(base, handle), handle, op);

    SIM_CHECK(world, op->op.state == 0);
    if (cold) {
        SIM_CHECK(world, ((uintptr_t)op->data | op->size | op->offset) % GF_FILE_BLOCK == 0);
        result = sim_cold_disk_has_read(cold, handle, op);
    }
    sim_note(world, "disk read at once", (int64_t)op->offset, result);
    return result;
}

void sim_file_write_at(struct gf_driver *base, int handle, struct gf_file_op *op)
{
    file_start(base, handle, op, true);
}

void sim_file_remove_start(struct gf_driver *base, struct gf_remove_op *op)
{
    struct sim_driver *driver = sim_driver_of(base);
    struct gf_memory_account *account = sim_driver_enter(driver);
    struct sim_disk_ready ready = {.call = file_ready, .context = driver};

    sim_op_start(driver, &op->op, SIM_OP_FILE, 0);
    sim_disk_remove_start(&driver->machine->disk, op, ready);
    sim_driver_leave(account);
}
