/* MULTI and EXEC: several commands as one.
 *
 *              MULTI                    EXEC: keys unchanged           all commands have run
 *   (none) ----------> QUEUEING ----------------------------> RUNNING ----------------> (none)
 *                       |     |
 *                       |     +-- DISCARD, RESET, close; EXEC of a broken one --------> (none)
 *                       +-> broken: a command was refused
 *
 * Between MULTI and EXEC, commands are admitted as usual and then queued. A refused command breaks
 * the transaction. EXEC takes the first of these ways that is open to it:
 *
 *   rows      Its commands are plain and independent: they go into batches (batching.h).
 *   at once   Its commands are plain and short, and their keys are free, in memory and here.
 *             It needs no lock and no fiber.
 *   a job     It locks its keys and the watched ones, and may pause (scripts/job.h).
 *
 * A command is *plain* if it uses only the keys that it names: no session, no script, no guard.
 * Blocking commands do not block in EXEC. The answers form one array in the request's reply.
 *
 * A transaction that has begun runs to its end. If the client disconnects, only the session
 * commands are skipped, except SELECT and those that write or publish.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/list.h"
#include "shards/execution/requests/request.h"

struct gf_ahead;
struct gf_command;
struct gf_conn;
struct gf_plan;
struct gf_worker;

/* One command that waits for EXEC. */
struct gf_queued {
    const struct gf_command *command;
    struct gf_bytes *words; /* with their bytes in one block; owned */
    uint32_t words_count;
    uint32_t keys_index; /* of its first key in the plan of the transaction */
    size_t size;         /* bytes of its words */
    uint32_t partition;  /* of its only key, as the parser has found it; or GF_NO_PARTITION */
    uint64_t key_hash;   /* ... likewise */
    uint64_t away_ns;    /* how long it ran on another core, if it was timed on its own */
};

/* Owned by the connection until EXEC, then by the request. The home core creates and frees it. */
struct gf_transaction {
    struct gf_errand errand;    /* first                                                  */
    struct gf_queued *commands; /* owned                                                  */
    uint32_t commands_count;
    uint32_t commands_capacity;
    size_t size;         /* bytes of their words                                   */
    uint32_t flags;      /* enum gf_command_flag of any of them                    */
    uint32_t queue_db;   /* of the next one; kept only for a user with limits */
    bool has_scripts;    /* or compound commands */
    bool needs_job;      /* one of them is not plain, or REPLICAOF's source has sent it */
    bool needs_all_keys; /* known once it has a plan */
    bool counts_keys;    /* one of them has GF_COUNTS_KEYS */
    bool has_strict;     /* commands (modules/strict.h) */
    bool has_effects;    /* it is too late for a command with GF_GUARDS */
    bool is_over_nodes;  /* its EXEC has a coordinator (routing/) */
    bool broken;         /* a command was refused                                  */
    /* From EXEC on: */
    struct gf_conn *conn; /* pinned; used at home only                              */
    struct gf_request *request;
    const struct gf_command *exec; /* its row                                             */
    struct gf_bytes *exec_word;    /* as the client spelled it; owned                        */
    uint64_t duration_ns;          /* of its commands                                        */
    struct gf_list watches;        /* gf_watch.link: were the connection's                   */
    bool is_halted;                /* one of the source has ended at an error */
};

/* gf_transaction_begin - MULTI. */
void gf_transaction_begin(struct gf_conn *conn);

/* gf_transaction_end - drop the connection's transaction and its watches without running it, as
 * DISCARD does. Does nothing outside MULTI. */
void gf_transaction_end(struct gf_conn *conn);

/* gf_transaction_detach - take the transaction and the watches away from the connection. The caller
 * owns the result, and ends it with gf_transaction_free. */
struct gf_transaction *gf_transaction_detach(struct gf_conn *conn);
void gf_transaction_free(struct gf_worker *worker, struct gf_transaction *transaction);

/* gf_transaction_takes - whether the command is to be queued. EXEC, DISCARD and a few others run at
 * once. */
bool gf_transaction_takes(const struct gf_conn *conn, const struct gf_command *command);

/* gf_transaction_add - queue a copy of the command. The caller answers. */
void gf_transaction_add(struct gf_conn *conn, const struct gf_ahead *ahead,
                        const struct gf_bytes *words);

/* gf_transaction_queued_size - bytes that the connection's queue holds; 0 outside of MULTI. */
size_t gf_transaction_queued_size(const struct gf_conn *conn);

/* gf_transaction_refused - the command was not admitted. That breaks the transaction, or ends it if
 * the command was EXEC. Does nothing outside MULTI. */
void gf_transaction_refused(struct gf_conn *conn, const struct gf_command *command);

/* gf_transaction_uses_data - from EXEC on: it reads, writes, publishes or watches. */
bool gf_transaction_uses_data(const struct gf_transaction *transaction);

/* gf_transaction_plan - the keys that its commands name, and the watched ones. */
void gf_transaction_plan(struct gf_plan *all, struct gf_transaction *transaction);

/* For a transaction that is detached, and has its `exec`.
 *
 * gf_transaction_request - its request, which the caller puts into the pipeline.
 * gf_transaction_start_job - afterwards. */
struct gf_request *gf_transaction_request(struct gf_conn *conn, struct gf_transaction *transaction);
void gf_transaction_start_job(struct gf_transaction *transaction);
