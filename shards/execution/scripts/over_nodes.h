/* What jobs need from routing/, a room above, in a spread cluster. */
#pragma once

#include <stdbool.h>

#include "shards/execution/txn/participant.h"

struct gf_batch;
struct gf_call;
struct gf_conn;
struct gf_eval;
struct gf_job;

enum gf_script_place {
    GF_SCRIPT_HERE,
    GF_SCRIPT_OVER_NODES, /* its job takes no keys itself: all are a participant's */
    GF_SCRIPT_PASSED,     /* it is under way to another node, or answered */
    GF_SCRIPT_LATER,      /* the connection is held */
};

struct gf_over_nodes_hooks {
    enum gf_script_place (*place)(struct gf_conn *conn, const struct gf_eval *script);

    /* The rest runs on the fiber. This one in place of the job's `run`, which it calls. */
    enum gf_txn_verdict (*run)(struct gf_batch *batch, struct gf_job *job);
    /* After the `run` of a job on this node that has come to use other nodes. */
    enum gf_txn_verdict (*end)(struct gf_batch *batch, enum gf_txn_verdict verdict);
    /* The cluster's token, for a batch that has a coordinator. */
    enum gf_txn_verdict (*want_token)(struct gf_batch *batch);
    /* Between two calls of a busy script that has a coordinator. */
    void (*say_busy)(struct gf_batch *batch);

    /* In place of gf_call_on_keys and gf_call_on_conn. false: the call concerns this node only. */
    bool (*on_keys)(struct gf_batch *batch, struct gf_call *call, enum gf_txn_verdict *ret_verdict);
    bool (*on_conn)(struct gf_batch *batch, const struct gf_call *call, struct gf_conn *conn);
    /* A read of a job without keys, as a transaction of its own. */
    enum gf_txn_verdict (*read_alone)(struct gf_batch *batch, struct gf_call *call);
};
