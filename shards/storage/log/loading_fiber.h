/* Runs the entries of a single node's start on a fiber, so that they can wait for values on disk
 * (replay_cold.h). The journal is held meanwhile. Without cold-size, they run at once. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_worker;

struct gf_loading_entry {
    bool (*run)(struct gf_worker *worker, uint16_t partition, struct gf_bytes entry);
    void (*failed)(const struct gf_worker *worker); /* `run` has returned false */
    uint16_t partition;
    struct gf_bytes bytes;
};

/* gf_loading_fiber_run - within gf_journal_owner.apply. */
void gf_loading_fiber_run(struct gf_worker *worker, struct gf_loading_entry entry);

/* gf_loading_fiber_stop - the journal gives no more entries. */
void gf_loading_fiber_stop(struct gf_worker *worker);
