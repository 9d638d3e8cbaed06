/* A job: one EVAL or FCALL, one EXEC, or one command that needs locks on several cores, on its way
 * to the core that runs it and back.
 *
 * A job starts when all earlier commands of its connection are answered or placed, and later ones
 * wait for it. Only jobs that go to the same core may be under way together; that core runs them in
 * order.
 */
#pragma once

#include "shards/execution/requests/request.h"
#include "shards/execution/scripts/eval.h"
#include "shards/execution/scripts/hold.h"

struct gf_batch;

/* Made and freed on the connection's core; lent with its request. */
struct gf_job {
    struct gf_errand errand;
    struct gf_request *request;
    struct gf_conn *conn; /* pinned; NULL: it is a stand-in (blocking/wait_run.c) */
    uint64_t user;        /* of the connection */
    /* On the fiber, with the declared keys. Writes the reply, unless it returns RESTART or BUSY. */
    enum gf_txn_verdict (*run)(struct gf_batch *batch, struct gf_job *job);
    struct gf_eval script;              /* what it runs ...                                */
    struct gf_transaction *transaction; /* ... or this; owned                              */
    bool shares;                        /* it needs other cores, and is known to be quick  */
    bool roams;                         /* it is known to use undeclared keys anywhere     */
    bool follows;     /* earlier jobs of its connection were under way when it began */
    bool is_plain;    /* it has no script, needs no token, and knows all its keys */
    bool is_proven;   /* its script can use only its declared keys */
    bool has_own_log; /* as gf_run.own_log: it is a plain EXEC on the only core of its keys */
    bool is_sort;     /* sort_job.h */
    bool wants_token; /* before it begins; over nodes, the cluster's */
    struct gf_hold_use use;

    /* In a spread cluster (over_nodes.h). */
    bool is_over_nodes;
    bool is_in_doubt; /* its write may have happened, so its reply is cut */
    uint32_t losses_count;
    void (*ended)(void *owner); /* at home, in the end; or NULL */
    void *owner;

    /* Of the core that runs it. */
    struct gf_link link;
    struct gf_job *behind; /* the next job of its connection, if that has arrived           */
    uint32_t chosen_count; /* it and the jobs behind it that a closed batch has chosen */
    uint32_t keys_end;     /* in gf_batch.keys, behind its own */
    bool has_passed_turn;  /* gf_job_pass_turn */
    bool arriving;         /* its errand has not returned yet                               */
    bool finished;
    bool has_published;
    struct gf_op delivery;   /* waits until the other nodes have its messages */
    bool is_strict;          /* it has called a strict command (modules/strict.h) on this node */
    uint32_t denials_logged; /* by attempts of its script that began again */

    uint32_t keys_count;
    struct gf_hold_key keys[]; /* declared */
};

static inline struct gf_job *gf_job_of(struct gf_link *link)
{
    return link ? gf_container(link, struct gf_job, link) : NULL;
}

/* gf_job_is_closed - it asks for no key beyond those that it has declared. */
static inline bool gf_job_is_closed(const struct gf_job *job)
{
    return (job->is_plain || job->is_proven) && !job->is_over_nodes;
}

/* gf_job_create - as the errand of `request`, with room for so many keys. */
struct gf_job *gf_job_create(struct gf_request *request, uint32_t keys_max);

/* gf_job_add_tag - one more key, which stands for the script's hash tag, if it has one and may
 * write. So two scripts of one tag never come to want each other's keys. */
void gf_job_add_tag(struct gf_job *job, const struct gf_eval *script);

/* gf_job_is_timed - its script reads the time, and may use undeclared keys. It gets the token
 * before its time, or another script could stamp such a key with a later one. */
bool gf_job_is_timed(const struct gf_worker *worker, const struct gf_job *job);

/* gf_job_call - the job's own command, as a call. */
struct gf_call gf_job_call(const struct gf_job *job);

/* gf_job_run_exec - the `run` of a job with a transaction. */
enum gf_txn_verdict gf_job_run_exec(struct gf_batch *batch, struct gf_job *job);

/* gf_job_complete_exec - one with gf_transaction.needs_job, or over nodes, has its named keys. Adds
 * what else it needs: at most one key for each command. */
void gf_job_complete_exec(struct gf_worker *worker, struct gf_job *job);

/* gf_job_pass_turn - it has run. Returns the job of its connection that may run now; or NULL. */
struct gf_job *gf_job_pass_turn(struct gf_job *job);

/* gf_job_finish - it is committed, at that position of the log: its request goes home. */
void gf_job_finish(struct gf_worker *worker, struct gf_job *job, uint64_t position);
