/* The simulated disk of a machine: files that outlive its process, and its power.
 *
 * What is written is seen by whoever reads it from then on; it is safe when it was written with
 * `sync`. A crash decides about the rest, sector by sector, each on its own:
 *
 *                          the process ends        the power goes
 *     write in flight      old or new, unsafe      old or new
 *     written, no sync     stays, unsafe           old or new
 *     written with sync    stays                   stays
 *     names, sizes         stay                    stay
 *
 * After a crash the disk is dead: whatever is still in flight or comes later fails, and changes
 * nothing, so that the process can be taken down in an orderly way. sim_disk_boot revives it.
 *
 * Checked: what core/driver.h wants of its caller. Alignment where a file is opened for it, no two
 * writes over each other, bytes that stay as they are while they are written, nothing in flight at
 * a close.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/driver.h"
#include "core/list.h"
#include "sim/world.h"

#define SIM_DISK_SECTOR 512u
#define SIM_DISK_HANDLES_MAX 64
#define SIM_DISK_HANDLE_FIRST 100000 /* sockets have the lower ones */

struct sim_disk_file; /* or a folder */

struct sim_disk_handle {
    struct sim_disk_file *file; /* NULL = free */
    uint32_t flags;
    uint32_t in_flight;
};

struct sim_disk {
    struct sim_world *world;
    struct sim_disk_file **files; /* by path; owned */
    uint32_t files_count;
    uint32_t files_capacity;
    int handle_first;
    struct sim_disk_handle handles[SIM_DISK_HANDLES_MAX];
    struct gf_list in_flight;    /* reads and writes */
    struct gf_list removals;     /* in flight */
    struct sim_disk_file *trash; /* the last one removed: new ones may find its bytes; owned */
    uint64_t size_max;           /* bytes of all files; more is GF_ENOSPACE */
    uint64_t size;
    bool copies; /* on write: a write needs room for its bytes, also over allocated blocks */
    bool dead;
    uint64_t delay_max_ns; /* of a read or write, on top of the climate's */
    uint64_t delay_min_ns; /* ... and on top of that */
    uint64_t steps;        /* operations and calls that changed something, so far */
    /* What shall happen, and when: at that step; 0 = never. */
    uint64_t crash_at;
    bool crash_is_power;
    uint64_t error_at; /* a write fails with GF_EIO, and leaves anything */
    bool refused;      /* that has happened to this process              */
};

void sim_disk_init(struct sim_disk *disk, struct sim_world *world);
void sim_disk_deinit(struct sim_disk *disk);

/* sim_disk_copy - an empty disk gets the files of another, as they would be read now. */
void sim_disk_copy(struct sim_disk *to, const struct sim_disk *from);

/* sim_disk_crash - now. power: of the machine; otherwise only its process ends. */
void sim_disk_crash(struct sim_disk *disk, bool power);
/* sim_disk_drop - after a crash: what the process had open and under way is gone with it. */
void sim_disk_drop(struct sim_disk *disk);
/* sim_disk_boot - another process: no locks, nothing open. */
void sim_disk_boot(struct sim_disk *disk);

/* sim_disk_bytes - a file as it would be read now, to look at or to damage; NULL: not there. */
char *sim_disk_bytes(struct sim_disk *disk, const char *path, uint64_t *ret_size);

/* core/driver.h's operations. Those in flight end with op->result set and `ready`. */
int sim_disk_open(struct sim_disk *disk, const char *path, uint32_t flags);
int sim_disk_size(struct sim_disk *disk, int handle, uint64_t *ret_size);
int sim_disk_allocate(struct sim_disk *disk, int handle, uint64_t size);
int sim_disk_read(struct sim_disk *disk, int handle, struct gf_file_op *op);
void sim_disk_close(struct sim_disk *disk, int handle);
int sim_disk_rename(struct sim_disk *disk, const char *from, const char *to);
int sim_disk_remove(struct sim_disk *disk, const char *path);
int sim_disk_dir_make(struct sim_disk *disk, const char *path);
int sim_disk_dir_list(struct sim_disk *disk, const char *path,
                      void (*each)(void *context, const char *name), void *context);
int sim_disk_dir_lock(struct sim_disk *disk, const char *path);
/* sim_disk_replace - a whole file, at once and for good. */
int sim_disk_replace(struct sim_disk *disk, const char *path, struct gf_bytes content);

struct sim_disk_ready {
    void (*call)(void *context, struct gf_op *op);
    void *context;
};
void sim_disk_start(struct sim_disk *disk, struct gf_file_op *op, bool write,
                    struct sim_disk_ready ready);
void sim_disk_remove_start(struct sim_disk *disk, struct gf_remove_op *op,
                           struct sim_disk_ready ready);
