/* The start and the end of one core in a cluster with one leader. */
#pragma once

#include <stdbool.h>

struct gf_worker;

/* gf_node_init - sets worker->view, on any node; before the rooms are built. */
void gf_node_init(struct gf_worker *worker);

/* gf_node_start - lets clients and peers in, and opens the log unless the node is blank.
 * `spread` is called on core 0 when all cores have left in order to spread (conversion.h). */
void gf_node_start(struct gf_worker *worker, void (*spread)(struct gf_worker *worker));

/* gf_node_leave - the core takes part no more; may be repeated. gf_node_has_left - no core does. */
void gf_node_leave(struct gf_worker *worker);
bool gf_node_has_left(const struct gf_worker *worker);
/* gf_node_hang_up - the core leaves, and neither passes requests on nor takes those of other nodes.
 * Unless that is urgent, it lets replies leave first; so repeat it. */
void gf_node_hang_up(struct gf_worker *worker, bool is_urgent);
/* gf_node_is_quiet - the core has done both. gf_node_stop - when the log is quiet, too. */
bool gf_node_is_quiet(const struct gf_worker *worker);
void gf_node_stop(struct gf_worker *worker);

/* gf_node_retire - in place of gf_node_stop, on a node that spreads. The log, the applier and the
 * gate stay. */
void gf_node_retire(struct gf_worker *worker);
