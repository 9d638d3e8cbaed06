/* Keeps the supervisor from ending a node of a cluster before that is ready.
 *
 * A node is ready when it knows a leader. That depends on other nodes, and on how long their logs
 * are, so it gets more time for as long as it waits. While it reads its own log, it gets more time
 * only if it makes progress.
 */
#pragma once

#include <stdint.h>

struct gf_worker;

struct gf_supervisor_notes {
    uint64_t next_ns;   /* nothing is told before this time */
    uint64_t read_size; /* of the logs, when it was last told */
};

/* gf_supervisor_tell - on core 0, after each round. */
void gf_supervisor_tell(const struct gf_worker *worker, struct gf_supervisor_notes *notes);
