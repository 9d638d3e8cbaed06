/* Starts and ends the parts of a spread cluster's node on one core. */
#pragma once

#include <stdbool.h>

struct gf_worker;

/* gf_nodes_start - before the core's first turn. `renewed` is called after each change of
 * worker->directory. */
void gf_nodes_start(struct gf_worker *worker,
                    void (*renewed)(struct gf_worker *worker, bool has_new_map));

/* gf_nodes_have_left - the node is to stop, and has no partitions to give away any more. */
bool gf_nodes_have_left(const struct gf_worker *worker);

/* gf_nodes_leave - closes all connections to other nodes; fine to say again. gf_nodes_are_quiet -
 * that is done. gf_nodes_stop - frees the rest. */
void gf_nodes_leave(struct gf_worker *worker);
bool gf_nodes_are_quiet(const struct gf_worker *worker);
void gf_nodes_stop(struct gf_worker *worker);
