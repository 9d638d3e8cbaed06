/* A compound command calls other commands, like a script written in C. It is one of the server's
 * own (GF_COMPOUND), or a module's (modules/calls.h).
 *
 * It runs on the fiber of a job: its own, or that of its EXEC or script. So it may wait with its
 * keys locked. The log gets only what its calls change, and a replay never runs it.
 */
#pragma once

#include "modules/calls.h"
#include "shards/execution/scripts/call.h"

struct gf_compound {
    struct gf_calls calls;
    struct gf_batch *batch;
    const struct gf_call *call;
    enum gf_txn_verdict verdict; /* unless it is GO, the command's reply is dropped */
    struct gf_buf result;        /* of its last call */
    bool has_run_plain;
};

struct gf_calling_way {
    bool is_over_nodes;
    bool is_alone; /* the connection has nothing outstanding, and waits for it */
};

/* gf_compound_start - as a job of its own; also a flush that drops indexes, and a SORT
 * (sort_job.h). The connection has nothing outstanding. */
void gf_compound_start(struct gf_conn *conn, const struct gf_command *command,
                       const struct gf_bytes *words, uint32_t count);

/* gf_compound_start_calling - the same for a command with GF_CALLS. */
void gf_compound_start_calling(struct gf_conn *conn, const struct gf_command *command,
                               const struct gf_bytes *words, uint32_t count,
                               struct gf_calling_way way);

/* gf_compound_perform - what gf_call_on_keys does for that. */
enum gf_txn_verdict gf_compound_perform(struct gf_batch *batch, struct gf_call *call);

/* gf_compound_run - what gf_call_on_conn does for such a command. */
enum gf_txn_verdict gf_compound_run(struct gf_batch *batch, const struct gf_call *call,
                                    struct gf_conn *conn);

/* ---- for the command's `run` ----------------------------------------------------------------- */

static inline struct gf_compound *gf_compound_of(struct gf_exec *x)
{
    return gf_container(x, struct gf_compound, calls.exec);
}

/* gf_compound_begin_effects - before its first effect outside the server: from now on the job does
 * not begin again. false: the transaction has failed. */
bool gf_compound_begin_effects(struct gf_compound *compound);
