/* A batch: the jobs that one hold runs, one after the other, and commits together.
 *
 * A script or EXEC with all its keys on this core gets a batch of its own, at once. Other jobs
 * share one (job_queue.h), so that fifty of them cost one loan and one wait for the disk.
 *
 * A batch is *closed* if its jobs can use no undeclared key. Its hold then names the keys of all in
 * its first lock, and never asks for more. Otherwise it is *open*.
 */
#pragma once

#include "shards/execution/scripts/changes.h"
#include "shards/execution/scripts/hold.h"

struct gf_coordinator;
struct gf_job;
struct gf_eval_run;

#define GF_BATCH_KEYS_MAX 1024u /* of jobs that share a closed batch */

struct gf_batch {
    struct gf_hold hold;     /* first                                                     */
    struct gf_link link;     /* gf_scripts.batches                                        */
    struct gf_job *job;      /* that runs, or waits for its keys                          */
    uint64_t now_us;         /* when it got them: the time of all its commands            */
    struct gf_eval_run *run; /* the script that runs; or NULL                             */
    struct gf_list ran;      /* gf_job.link: jobs that wait for the commit                */
    struct gf_list chosen;   /* gf_job.link: closed, and yet to run; the first of each connection */
    struct gf_buf keys;      /* gf_hold_key of all that were chosen */
    struct gf_link aside_link; /* gf_scripts.aside, while it has stepped aside ... */
    struct gf_touched busy;    /* ... with those keys */
    struct gf_list held_up;    /* gf_job.link: jobs that need one of them */
    bool has_company;          /* it is closed, and has chosen more than one job */
    uint64_t position;         /* of the log, that their answers wait for                   */
    uint64_t cold_size;        /* bytes that its job has read from disk; then no other joins */
    uint64_t kept_size;        /* those since it last let values go (cold_keys.c)           */
    struct gf_settle earlier;  /* while its commit waits for those of earlier batches */
    bool committing;
    struct gf_batch_changes changes;
    struct gf_coordinator *coordinator; /* while its job uses other nodes (over_nodes.h); or NULL */
    struct gf_conn *lua_conn;   /* stands for the script as a client (call.c); or NULL; owned */
    const struct gf_call *call; /* the session command that is about to run ...              */
    struct gf_conn *call_conn;  /* ... and for whom                                          */
};

static inline const struct gf_hold_key *gf_batch_keys(const struct gf_batch *batch)
{
    return (const void *)batch->keys.data;
}

static inline uint32_t gf_batch_keys_count(const struct gf_batch *batch)
{
    return (uint32_t)(batch->keys.size / sizeof(struct gf_hold_key));
}

/* gf_batch_start - on the core's stack. The job may be finished within this call.
 *
 * collects   other jobs of the queue may join it
 */
void gf_batch_start(struct gf_worker *worker, struct gf_job *job, bool collects);

/* gf_batch_set_long - its job has turned out long. The jobs that were to follow it leave, with
 * their keys. It may pause. */
void gf_batch_set_long(struct gf_batch *batch);

/* gf_batch_want_token - gf_hold_want_token, before the job has used a key. Its time begins then. */
enum gf_txn_verdict gf_batch_want_token(struct gf_batch *batch);

/* gf_batch_clock_ms - the present time for its job (partitions/source_clock.h). */
uint64_t gf_batch_clock_ms(const struct gf_batch *batch);
