/* The jobs of this room: straight code on a fiber of scripts/, on the connection's core. Such a job
 * takes no keys before it runs. */
#pragma once

#include "shards/execution/scripts/call.h"
#include "shards/execution/scripts/job.h"

/* Writes the reply of job->request, unless it returns another verdict than GO. */
typedef enum gf_txn_verdict gf_spread_job_run(struct gf_batch *batch, struct gf_job *job);

/* gf_spread_job_start - for a connection's request, with nothing outstanding. It holds the
 * connection. */
void gf_spread_job_start(struct gf_conn *conn, const struct gf_command *command,
                         const struct gf_bytes *words, uint32_t count, gf_spread_job_run *run);

/* gf_spread_job_runs_here - its job also runs the command on the client's own connection, which
 * shows it to MONITOR and the slow log. */
bool gf_spread_job_runs_here(const struct gf_command *command);

/* gf_spread_job_aside - a job whose request has no place in the connection's pipeline. The caller
 * may fill in more, and calls gf_request_arrive. `ended` follows, and gets `owner`. */
struct gf_job *gf_spread_job_aside(struct gf_conn *conn, gf_spread_job_run *run,
                                   void (*ended)(void *owner), void *owner);

/* gf_spread_job_command - the `run` of a command whose keys are on several nodes. */
enum gf_txn_verdict gf_spread_job_command(struct gf_batch *batch, struct gf_job *job);

/* gf_call_reply_with - appends a whole reply to that of the call. */
void gf_call_reply_with(const struct gf_call *call, struct gf_bytes reply);
