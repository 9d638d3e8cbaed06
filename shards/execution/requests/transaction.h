/* MULTI and EXEC: several commands as one.
 *
 *              MULTI                    EXEC: keys unchanged           all commands have run
 *   (none) ----------> QUEUEING ----------------------------> RUNNING ----------------> (none)
 *                       |     |                                 ^  |
 *                       |     +-- DISCARD, RESET, close --+     |  | a command of the connection
 *                       |         EXEC of a broken one    |     |  | asks other cores
 *                       +-> broken: a command was refused |     |  v
 *                                                         v   SUSPENDED
 *                                                       (none)
 *
 * Between MULTI and EXEC, commands are admitted as usual and then queued. A refused command breaks
 * the transaction. If its commands are independent, EXEC puts them into batches (batching.h), and
 * the transaction ends there. Otherwise it locks their keys and the watched keys. It locks whole
 * partitions if a command uses keys that it does not name (FLUSHALL, SCAN, SORT with BY).
 *
 * If everything is on one core, EXEC is an ordinary request to that core. Otherwise the partitions
 * are lent to the home core (borrow.h, multi.h). They are also lent while a client monitors, or if
 * the queue has a session command (SELECT, CLIENT, CONFIG). They stay locked while such a command
 * waits for other cores.
 *
 * EXEC runs in slices if one of its commands meets large values (slice.h). Blocking commands do not
 * block in it. The answers form one array in the request's reply.
 *
 * A transaction that has begun runs to its end. If the client disconnects, only the session
 * commands are skipped, except SELECT and those that write or publish.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/driver.h"
#include "core/list.h"
#include "shards/execution/requests/request.h"

struct gf_ahead;
struct gf_command;
struct gf_conn;
struct gf_staged_entry;
struct gf_worker;

/* One command that waits for EXEC. */
struct gf_queued {
    const struct gf_command *command;
    struct gf_bytes *words; /* with their bytes in one block; owned */
    uint32_t words_count;
    uint32_t keys_index; /* with scripts: of its first key among those of all commands */
    size_t size;         /* bytes of its words */
    uint16_t partition;  /* in batches: of its last key */
    uint64_t away_ns;    /* how long it ran on another core, if it was timed on its own */
};

/* Owned by the connection until EXEC, then by the request. The home core creates and frees it. */
struct gf_transaction {
    struct gf_errand errand;    /* first                                                  */
    struct gf_queued *commands; /* owned                                                  */
    uint32_t commands_count;
    uint32_t commands_capacity;
    size_t size;        /* bytes of their words                                   */
    uint32_t flags;     /* enum gf_command_flag of any of them                    */
    uint32_t queue_db;  /* of the next one; kept only for a user with limits */
    bool has_scripts;   /* or compound commands */
    bool has_strict;    /* commands (modules/strict.h) */
    bool has_effects;   /* it is too late for a command with GF_GUARDS */
    bool is_over_nodes; /* its EXEC has a coordinator (routing/) */
    bool broken;        /* a command was refused                                  */
    /* From EXEC on: */
    struct gf_conn *conn; /* pinned; used at home only                              */
    struct gf_request *request;
    const struct gf_command *exec; /* its row                                             */
    struct gf_bytes *exec_word;    /* as the client spelled it; owned                        */
    uint64_t now_ms;               /* the time of all its commands                           */
    uint64_t duration_ns;          /* of its commands so far                                 */
    struct gf_list watches;        /* gf_watch.link: were the connection's                   */
    uint32_t next;                 /* command that runs next                                 */
    bool begun;
    bool is_borrowed;               /* it runs on the partitions of sleeping cores (borrow.h) */
    struct gf_staged_entry *staged; /* without a multi: go to the logs in the end; owned */
    uint16_t *all;                  /* every partition, for commands over all; or NULL; owned */
    struct gf_op resume;            /* goes on after a command that asked other cores         */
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
void gf_transaction_add(struct gf_conn *conn, const struct gf_command *command,
                        const struct gf_bytes *words, uint32_t count);

/* gf_transaction_queued_size - bytes that the connection's queue holds; 0 outside of MULTI. */
size_t gf_transaction_queued_size(const struct gf_conn *conn);

/* gf_transaction_ends - whether the command ends a transaction. It then needs no room in the queue.
 */
bool gf_transaction_ends(const struct gf_command *command);

/* gf_transaction_refused - the command was not admitted. That breaks the transaction, or ends it if
 * the command was EXEC. Does nothing outside MULTI. */
void gf_transaction_refused(struct gf_conn *conn, const struct gf_command *command);

/* gf_transaction_is_exec - the command is EXEC. */
bool gf_transaction_is_exec(const struct gf_command *command);

/* gf_transaction_exec - EXEC of a connection in MULTI with nothing outstanding.
 *
 * word       the name of the command as the client sent it, for monitors
 * Returns    false: not now; it must come again
 */
bool gf_transaction_exec(struct gf_conn *conn, const struct gf_command *exec, struct gf_bytes word);
