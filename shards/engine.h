/* The parts that a core runs beside its clients: a log of its own, or those of a cluster.
 *
 * This is the one place that turns a layout into its parts and its properties (node_layout.h).
 */
#pragma once

#include <stdbool.h>

#include "shards/base/partitions/node_layout.h"

struct gf_server;
struct gf_worker;

/* Each core calls the functions in this order. One whose ports do not open has the layout, but
 * starts none of its parts. */
struct gf_engine {
    struct gf_node_layout layout; /* gf_engine_layout completes it */
    /* Opens the log, and lets clients in, now or later. */
    void (*start)(struct gf_worker *worker);
    /* The node is to stop, and has handed over what it could. */
    bool (*may_stop)(const struct gf_worker *worker);
    /* Closes the connections to other nodes. Unless that is urgent, replies may leave first; so it
     * is repeated. */
    void (*leave)(struct gf_worker *worker, bool is_urgent);
    bool (*is_quiet)(const struct gf_worker *worker);
    void (*stop)(struct gf_worker *worker);
};

/* Of a single node, of a run that only moves its logs, and of a core that has not started. */
extern const struct gf_engine gf_engine_alone;

/* By the node's identity, which CLUSTER SPREAD changes. */
const struct gf_engine *gf_engine_of(const struct gf_server *server);
struct gf_node_layout gf_engine_layout(const struct gf_server *server);
