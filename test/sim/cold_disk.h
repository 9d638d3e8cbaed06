/* A machine's second disk, which has the files of cold-size, and its faults.
 *
 * `disk` always has what the server was told is written, so checkers can read it. A lost or damaged
 * write is a *bad block*, which the server's reads get instead until it is written again.
 */
#pragma once

#include "sim/disk.h"

#define SIM_COLD_DIR "/cold"

struct sim_cold_disk {
    struct sim_disk disk;
    /* Of so many operations; 0: none. */
    uint32_t refuses_one_in; /* a write fails */
    uint32_t spoils_one_in;  /* a read fails, or a write is lost or damaged */
    uint64_t spoiled_count;  /* reads of this process that failed, or got the bad block */
    int bad_handle;          /* 0: no block is bad */
    uint64_t bad_offset;
    char bad_block[GF_FILE_BLOCK];
    /* Called on the core; or NULL. */
    void (*woken)(void);   /* it is back from its wait */
    void (*closing)(void); /* it closes its file */
};

void sim_cold_disk_init(struct sim_cold_disk *cold, struct sim_world *world);

/* sim_cold_disk_drop - the process is gone. */
void sim_cold_disk_drop(struct sim_cold_disk *cold);

/* sim_cold_disk_spoil - soon a value cannot be read. That lasts until it is healed or dropped. */
void sim_cold_disk_spoil(struct sim_cold_disk *cold);
void sim_cold_disk_heal(struct sim_cold_disk *cold);

/* For the driver: before a write begins, and after a read, whose result is returned. */
void sim_cold_disk_writes(struct sim_cold_disk *cold, int handle, const struct gf_file_op *op);
int sim_cold_disk_has_read(struct sim_cold_disk *cold, int handle, struct gf_file_op *op);
