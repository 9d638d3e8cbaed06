/* A batch: the jobs that one hold runs, one after the other, and commits together.
 *
 * A job with all its keys on this core gets a batch of its own, at once. Jobs that need other cores
 * queue up while one batch, the collector, is under way. The next one takes as many as fit into its
 * time, so that fifty scripts or commands on a hot key cost one loan and one wait for the disk.
 */
#pragma once

#include "shards/execution/scripts/changes.h"
#include "shards/execution/scripts/hold.h"

struct gf_coordinator;
struct gf_job;
struct gf_eval_run;

struct gf_batch {
    struct gf_hold hold;     /* first                                                     */
    struct gf_link link;     /* gf_scripts.batches                                        */
    struct gf_job *job;      /* that runs, or waits for its keys                          */
    uint64_t now_us;         /* when it got them: the time of all its commands            */
    struct gf_eval_run *run; /* the script that runs; or NULL                             */
    struct gf_list ran;      /* gf_job.link: jobs that wait for the commit                */
    uint64_t position;       /* of the log, that their answers wait for                   */
    uint64_t cold_size;      /* bytes that its job has read from disk; then no other joins */
    uint64_t kept_size;      /* those since it last let values go (cold_keys.c)           */
    bool committing;
    struct gf_batch_changes changes;
    struct gf_coordinator *coordinator; /* while its job uses other nodes (over_nodes.h); or NULL */
    struct gf_conn *lua_conn;   /* stands for the script as a client (call.c); or NULL; owned */
    const struct gf_call *call; /* the session command that is about to run ...              */
    struct gf_conn *call_conn;  /* ... and for whom                                          */
};

/* gf_batch_submit - on the core's stack. The job may be finished within this call. */
void gf_batch_submit(struct gf_worker *worker, struct gf_job *job);

/* gf_batch_stop_collecting - it is about to wait, and the queue need not wait with it. */
void gf_batch_stop_collecting(struct gf_batch *batch);

/* gf_batch_want_token - gf_hold_want_token, before the job has used a key. Its time begins then. */
enum gf_txn_verdict gf_batch_want_token(struct gf_batch *batch);

/* gf_batch_clock_ms - the present time for its job (partitions/source_clock.h). */
uint64_t gf_batch_clock_ms(const struct gf_batch *batch);
