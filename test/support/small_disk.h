/* A driver's disk with real files in `folder`, whose room, speed and clock are counted here. */
#pragma once

#include <ftw.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/core.h"

#define CORES_MAX 2
#define LOOK_NS 10000u    /* pass whenever somebody looks at the clock */
#define ACCESS_NS 100000u /* the disk takes for each operation, and some for each byte */

static char folder[] = "/tmp/gofish-compact-XXXXXX";
static const struct gf_driver_ops *real;
static uint64_t disk_size; /* bytes of the log there may be */
static uint64_t disk_used;
static bool disk_copies; /* on write: when it is full, it takes no write at all */
static uint32_t disk_byte_ns = 1;
static uint64_t clock_ns;

/* What the disk does for a core, one after the other. */
static struct {
    struct gf_list ops; /* gf_op.link */
    uint64_t done_ns;   /* the first of them is */
} disk[CORES_MAX];

static inline int add_size(const char *path, const struct stat *state, int type, struct FTW *walk)
{
    (void)path;
    (void)walk;
    if (type == FTW_F)
        disk_used += (uint64_t)state->st_size;
    return 0;
}

static inline uint64_t used(void)
{
    disk_used = 0;
    nftw(folder, add_size, 8, FTW_PHYS);
    return disk_used;
}

static inline int small_allocate(struct gf_driver *driver, int handle, uint64_t size)
{
    return used() + size > disk_size ? GF_ENOSPACE : real->file_allocate(driver, handle, size);
}

static inline int small_free(struct gf_driver *driver, const char *path, uint64_t *ret_size)
{
    (void)driver;
    (void)path;
    *ret_size = disk_size > used() ? disk_size - used() : 0;
    return GF_OK;
}

static inline uint64_t small_now(struct gf_driver *driver)
{
    (void)driver;
    clock_ns += LOOK_NS;
    return clock_ns;
}

/* The first operation begins: the disk was idle, or has done another. */
static inline void disk_begin(uint16_t core)
{
    struct gf_link *link = gf_list_peek_front(&disk[core].ops);

    if (link)
        disk[core].done_ns = clock_ns + ACCESS_NS +
                             disk_byte_ns * gf_container(link, struct gf_file_op, op.link)->size;
}

static inline void disk_add(struct gf_file_op *op, ssize_t size)
{
    uint16_t core = gf_core_here()->id;
    bool idle = gf_list_empty(&disk[core].ops);

    op->op.result = size < 0 ? GF_EIO : GF_OK;
    gf_list_push_back(&disk[core].ops, &op->op.link);
    if (idle)
        disk_begin(core);
}

static inline void small_read_at(struct gf_driver *driver, int handle, struct gf_file_op *op)
{
    ssize_t size = pread(handle, op->data, op->size, (off_t)op->offset);

    (void)driver;
    op->read = size < 0 ? 0 : (size_t)size;
    disk_add(op, size);
}

static inline void small_write_at(struct gf_driver *driver, int handle, struct gf_file_op *op)
{
    (void)driver;
    if (disk_copies && used() > disk_size) {
        disk_add(op, 0);
        op->op.result = GF_ENOSPACE;
        return;
    }
    disk_add(op, pwrite(handle, op->data, op->size, (off_t)op->offset));
}

static inline uint32_t small_run(struct gf_driver *driver, uint64_t timeout_ns)
{
    uint16_t core = gf_core_here()->id;
    uint32_t count = real->run(driver, timeout_ns);
    struct gf_op *op;

    if (gf_list_empty(&disk[core].ops) || clock_ns < disk[core].done_ns)
        return count;
    op = gf_container(gf_list_pop_front(&disk[core].ops), struct gf_op, link);
    disk_begin(core);
    op->done(op, op->result);
    return count + 1;
}
