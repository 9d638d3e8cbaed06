/* Running scripts and functions: what the rest of the server sees of this room. */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/driver.h"
#include "core/fiber.h"
#include "core/list.h"
#include "core/timer.h"

struct gf_batch;
struct gf_command;
struct gf_conn;
struct gf_hold_waiter;
struct gf_over_nodes_hooks;
struct gf_plan;
struct gf_request;
struct gf_worker;

/* What the holds of all cores know of each other (hold_wait.c). */
struct gf_holds_shared {
    _Atomic bool token;
    _Atomic uint32_t token_wanted;  /* holds that wait for it                  */
    _Atomic uint32_t token_overdue; /* ... and have done so for long */
    _Atomic uint32_t token_busy;    /* `busy` in the terms of its holder       */
    _Atomic uint32_t all_wanted;    /* holds that have all keys, or wait for them */
    _Atomic uint32_t stuck_writers; /* stuck holds that have the token, or cannot begin again */
    struct gf_hold_waiter *waiters; /* a list of all stuck ones (hold_cycle.h); borrowed */
    _Atomic bool waiters_locked;
};

/* Of one core (batch.c, job_queue.c). */
struct gf_scripts {
    struct gf_worker *worker;
    struct gf_fibers fibers;
    struct gf_list batches; /* gf_batch.link, under way; owned                       */
    struct gf_batch *spare; /* for the next one; or NULL; owned                      */
    struct gf_list queue;   /* gf_job.link: jobs that want to share a batch          */
    uint32_t queue_count;
    struct gf_batch *collector;     /* the batch that `queue` waits for; or NULL             */
    struct gf_timer patience;       /* ... unless a long command holds it up                 */
    uint32_t keys_limit;            /* of the next closed one: about what fits into its time */
    struct gf_list aside;           /* gf_batch.aside_link (job_queue.h) */
    struct gf_list ready;           /* gf_job.link: each gets a batch of its own             */
    struct gf_op start;             /* deferred while a batch can be started                 */
    const struct gf_batch *calling; /* whose session command runs now; or NULL */
    const struct gf_over_nodes_hooks *over_nodes; /* in a spread cluster; or NULL */
    uint64_t local_position; /* with `sync`: of the log, behind the last batch on this core alone */
    uint32_t writers;        /* jobs of this core's connections that may write */
    uint32_t runs;           /* of scripts so far; wraps                              */
};

void gf_scripts_init(struct gf_worker *worker);
void gf_scripts_deinit(struct gf_worker *worker);

/* gf_scripts_dispatch - start a script, or a compound command. false: try it again later. */
bool gf_scripts_dispatch(struct gf_conn *conn, const struct gf_command *command,
                         const struct gf_bytes *words, uint32_t count);

/* gf_scripts_start_command - start a request as a job that locks what the plan says: a command, a
 * stand-in, or an EXEC. Earlier requests of its connection are answered, or are jobs of this
 * core. The connection of an EXEC is held. */
void gf_scripts_start_command(struct gf_request *request, struct gf_plan *plan);

/* gf_scripts_is_missing - the connection's transaction has an EVALSHA whose script is neither
 * cached nor added by an earlier command of it. */
bool gf_scripts_is_missing(const struct gf_conn *conn);

/* What a session command must know if a script calls it. */
struct gf_script_caller {
    uint64_t now_us; /* the time of day, which stands still during a script */
    uint64_t now_ms; /* with `has_all_keys`: the time by which its keys expire */
    bool
        has_all_keys; /* until the answer, every core may read its partitions, even those on loan */
};

/* gf_scripts_caller - within the `run` of a session command of `conn`, script or not. */
struct gf_script_caller gf_scripts_caller(const struct gf_conn *conn);

/* gf_scripts_stop - the server is stopping, and its clients have had their time: kill what can be.
 *
 * Returns    true: a script has written, and still runs after seconds. Only the end of the
 *            process keeps its half-done work out of the log.
 */
bool gf_scripts_stop(struct gf_worker *worker);

/* gf_scripts_abort - kills the running scripts, even if they have written. The caller must rebuild
 * the data, and keep their writes out of the log. */
void gf_scripts_abort(struct gf_worker *worker);
