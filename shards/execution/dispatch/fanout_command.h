/* A session command that runs on every core before it answers: CLIENT LIST, INFO, CONFIG SET.
 *
 *   create, start   The connection is held until the answer.
 *   on_core         Runs once on every core, this one included. It writes only to its own slot,
 *                   and adds to `total`.
 *   again           Runs at home. true starts another round, for work that is done in slices.
 *   answer          Runs at home, and merges the slots into one reply.
 *
 * With `has_rows`, each core adds rows in place of a slot, and the answer reads them as one list.
 *
 * With `whole`, on_core sees every connection of the node. Hand-overs stop first, and those under
 * way arrive. Each core allows them again after its on_core, so a connection may be seen twice.
 *
 * With `reads_keys` and durability `sync`, the answer waits as that of DBSIZE would: first for the
 * writes that were half done when on_core ran, then for the logs.
 *
 * The command enters commandstats and the slow log after its answer, with the time that all cores
 * worked on it. So CONFIG RESETSTAT and SLOWLOG RESET are the first entry after the reset.
 *
 * Failure: a client that disconnects gets no answer, but the command still takes effect.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/buf.h"
#include "shards/execution/transactions/partition_task.h"
#include "shards/storage/log/fanout.h"

struct gf_fanout_command;
struct gf_command;
struct gf_conn;
struct gf_exec;
struct gf_reply;
struct gf_slowlog_entry;

/* The steps of a `whole` command. Others begin at GF_FANOUT_COMMAND_RUN. */
enum gf_fanout_command_step {
    GF_FANOUT_COMMAND_STOP,    /* every core stops handing over                    */
    GF_FANOUT_COMMAND_SETTLE,  /* again and again until nothing is under way       */
    GF_FANOUT_COMMAND_RUN,     /* on_core                                          */
    GF_FANOUT_COMMAND_CONFIRM, /* of `reads_keys`: every core waits for its log    */
};

/* The constant description of one such command. */
struct gf_fanout_command_kind {
    size_t size;      /* of the struct that begins with the gf_fanout_command; 0: there is none */
    size_t slot_size; /* what each core writes */
    bool has_rows;    /* the slots hold the rows of gf_fanout_command_add_row */
    bool settled;     /* the answer comes when everything written until then is on the disk */
    bool whole;       /* no connection may be missed because it is between two cores */
    void (*on_core)(struct gf_worker *worker, struct gf_fanout_command *fanout); /* or NULL */
    bool (*again)(struct gf_fanout_command *fanout); /* or NULL: once is enough */
    /* Writes exactly one reply. NULL: the answer is OK. */
    void (*answer)(struct gf_fanout_command *fanout, struct gf_reply *reply);
    /* Frees what `fanout` and its slots own, after the answer; answered or not. Or NULL. */
    void (*deinit)(struct gf_fanout_command *fanout);
};

/* One element of an answer, from one core. */
struct gf_fanout_row {
    uint64_t rank;
    struct gf_bytes bytes; /* aligned for any struct of numbers and pointers */
    size_t index;          /* before the rows were sorted */
};

struct gf_fanout_command {
    struct gf_fanout round;
    const struct gf_fanout_command_kind *kind;
    struct gf_worker *worker; /* home */
    struct gf_conn *conn;     /* pinned and held until the answer */
    const struct gf_command *command;
    struct gf_slowlog_entry *draft; /* of its words, until the answer; owned */
    _Atomic uint64_t duration_ns;   /* of the work so far; every core adds its own */
    struct gf_bytes *words;         /* after gf_fanout_command_keep_words; owned */
    uint32_t words_count;
    uint64_t argument;      /* of gf_fanout_command_run */
    _Atomic uint64_t total; /* of what the cores have added in this round */
    uint32_t cores_count;
    enum gf_fanout_command_step step;
    bool reads_keys; /* set by the command: its answer tells which keys there are, or how many */
    bool queued;     /* in a transaction or a script */
    bool discard;    /* CLIENT REPLY says: nobody wants the answer */
    bool close;      /* set by answer: hang up when the answer is sent */
    bool is_waiting; /* it has set gf_conn.in_waitaof */
    bool answered;   /* early, by gf_fanout_command_answer */
    char *slots;     /* of all cores, each on cache lines of its own; owned, zeroed */
    size_t slot_stride;
    struct gf_buf rows; /* of gf_fanout_command_rows */
    uint64_t rest_ns;   /* set by a command that polls: the pause before its next round */
    struct gf_timer rest;
    struct gf_partition_task writes; /* of `reads_keys`: waits for them, core by core */
};

/* gf_fanout_command_create - allocate kind->size bytes; the caller's fields are zero. `x` belongs
 * to a session command. */
struct gf_fanout_command *gf_fanout_command_create(struct gf_exec *x,
                                                   const struct gf_fanout_command_kind *kind);

/* gf_fanout_command_keep_words - copy the words of `x`, which do not last. */
void gf_fanout_command_keep_words(struct gf_fanout_command *fanout, const struct gf_exec *x);

/* gf_fanout_command_start - begin the first round. The command returns without a reply. `fanout` is
 * freed after the answer. */
void gf_fanout_command_start(struct gf_fanout_command *fanout);

/* gf_fanout_command_run - create and start, for a command whose arguments fit into one number. */
void gf_fanout_command_run(struct gf_exec *x, const struct gf_fanout_command_kind *kind,
                           uint64_t argument);

/* gf_fanout_command_call - a whole command: `call` on every core, then the constant `status`. */
void gf_fanout_command_call(struct gf_exec *x, void (*call)(struct gf_worker *worker),
                            const char *status);

/* gf_fanout_command_answer_total - an `answer`: the total, as an integer. */
void gf_fanout_command_answer_total(struct gf_fanout_command *fanout, struct gf_reply *reply);

/* gf_fanout_command_hold, gf_fanout_command_finish - in place of gf_fanout_command_start, for a
 * command that sends messages of its own. The first holds the connection. The second answers, and
 * frees `fanout`. */
void gf_fanout_command_hold(struct gf_fanout_command *fanout);
void gf_fanout_command_finish(struct gf_fanout_command *fanout);

/* gf_fanout_command_answer - answer now, on the home core. The current round still runs to its end.
 */
void gf_fanout_command_answer(struct gf_fanout_command *fanout);

/* gf_fanout_command_mark_waiting - until its answer, the client counts as blocked, and as one that
 * uses no data. That does not hold in a transaction, where this does nothing. */
void gf_fanout_command_mark_waiting(struct gf_fanout_command *fanout);

/* gf_fanout_command_is_deserted - for a command that may poll for ever: its client has gone. */
bool gf_fanout_command_is_deserted(struct gf_fanout_command *fanout);

/* gf_fanout_command_add_row - in on_core. The bytes are copied. */
void gf_fanout_command_add_row(struct gf_fanout_command *fanout, const struct gf_worker *worker,
                               uint64_t rank, struct gf_bytes bytes);

/* gf_fanout_command_rows - once, in `answer`: the rows of all cores, by rising rank. Rows of one
 * rank are in the order of the cores, and then as they were added. `fanout` owns them. */
struct gf_fanout_row *gf_fanout_command_rows(struct gf_fanout_command *fanout, size_t *ret_count);

/* gf_fanout_command_slot - the slot of a core. */
static inline void *gf_fanout_command_slot(const struct gf_fanout_command *fanout, uint32_t core)
{
    return fanout->slots + core * fanout->slot_stride;
}
