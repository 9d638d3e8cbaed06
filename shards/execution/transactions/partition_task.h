/* A function that runs on the owner of some partitions, as soon as they are free.
 *
 *   home: start --> ring --> owner: partitions (or keys) free? -- no --> waits in gf_locks
 *                              | yes                                       |
 *                              v                                           |
 *   home: done  <-- ring <--- run <----------------------------------------+
 *
 * A task holds no lock: `run` is one step, like a command. If the owner is the home core and the
 * partitions are free, everything happens inside gf_partition_task_start.
 */
#pragma once

#include <stdint.h>

#include "shards/base/partitions/lock.h"
#include "shards/base/partitions/message.h"

struct gf_worker;

/* Embedded in the caller's struct. The home core allocates it, and frees it in or after `done`. It
 * must not touch the task in between. */
struct gf_partition_task {
    struct gf_message message;
    const uint16_t *partitions; /* of the core; borrowed */
    const uint64_t *hashes;     /* of a key in each of them; NULL: of all keys; borrowed */
    uint32_t partitions_count;  /* 1 or more */
    bool names;                 /* it waits only as counting keys does (partitions/lock.h) */
    bool is_first;              /* it passes all claims that wait */
    void (*run)(struct gf_worker *worker, struct gf_partition_task *task);
    void (*done)(struct gf_worker *worker, struct gf_partition_task *task);
    struct gf_claim claim; /* the core's */
};

/* gf_partition_task_start - send the task to `core`. The caller has set partitions, run and done.
 */
void gf_partition_task_start(struct gf_worker *worker, struct gf_partition_task *task,
                             uint16_t core);
