/* The partitions that one step of SCAN may walk without waiting for a lock. */
#pragma once

#include <stdint.h>

struct gf_partition_space;
struct gf_worker;

/* gf_worker_space_from - what a command with a cursor may walk: this core's partitions from
 * `partition` on, up to the first behind it that is another core's, locked, or waited for. */
void gf_worker_space_from(const struct gf_worker *worker, uint32_t partition,
                          struct gf_partition_space *ret_space);
