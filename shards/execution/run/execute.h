/* The door through which every client's command runs: check memory and disk, fill in gf_exec, call
 * the command, record its changes for the log, and count it.
 *
 *     gf_conn_caller --> ... any way to the keys ... --> gf_run_of --> gf_run_command
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "modules/lookups.h"
#include "modules/module.h"
#include "shards/base/partitions/command_run.h"
#include "shards/execution/clients/conn_caller.h"

struct gf_ahead;
struct gf_worker;

/* gf_run_of - a plain run in `space`, without a first key. A way sets only what is its own. */
static inline struct gf_run gf_run_of(struct gf_space *space, const struct gf_caller *caller,
                                      const struct gf_command *command,
                                      const struct gf_bytes *words, uint32_t count,
                                      struct gf_reply *reply)
{
    return (struct gf_run){
        .caller = *caller,
        .command = command,
        .words = words,
        .words_count = count,
        .partition = GF_NO_PARTITION,
        .space = space,
        .reply = reply,
        /* All others, too: with one missing, gcc clears the whole of it first. */
        .key_hash = 0,
        .now_ms = 0,
        .in_script = false,
        .admitted = false,
        .part = false,
        .is_probe = false,
        .is_untimed = false,
        .visitor = NULL,
        .wait = NULL,
        .trip = NULL,
        .located = NULL,
        .staged = NULL,
        .own_log = false,
        .position = 0,
        .slice = NULL,
        .may_postpone = false,
        .may_fetch = false,
        .postponed = false,
        .duration_ns = 0,
        .failure = GF_MSG_NONE,
    };
}

/* gf_run_make_probe - see gf_run.is_probe. The door then has no further tests to make. */
static inline void gf_run_make_probe(struct gf_run *run)
{
    run->is_probe = run->postponed = true;
    run->caller.no_touch = true;
}

/* gf_run_command - run the command now. Its partitions are free and belong to this core, or are
 * lent to it. The command is refused if memory or disk has no room for it. */
void gf_run_command(struct gf_worker *worker, struct gf_run *run);

/* A run on keyspaces that are no partition's: on copies of keys, or on none. Nothing is logged. */
struct gf_apart {
    struct gf_events *events;
    void (*pause)(struct gf_pace *pace); /* or NULL */
    struct gf_exec x;                    /* set */
    struct gf_lookups lookups;           /* set */
};

/* gf_run_apart - runs the command in `run->space`, and counts nothing. */
void gf_run_apart(struct gf_worker *worker, struct gf_run *run, struct gf_apart *apart);

/* gf_run_count - enters such a run in the statistics, once it is known to be the answer. */
void gf_run_count(struct gf_worker *worker, const struct gf_run *run, const struct gf_apart *apart);

/* gf_must_be_row - no epoch orders this write before later ones on other cores. So they must find
 * it under way until the disk has it. A macro, because this header cannot see the worker. */
#define gf_must_be_row(worker, command)                                                            \
    (GF_UNLIKELY((worker)->durable.sync || ((worker)->attention & GF_ATTENTION_LOADING)) &&        \
     ((command)->flags & GF_WRITE) && (worker)->core->count > 1 &&                                 \
     (worker)->settings.pipeline_order != GF_PIPELINE_KEYS &&                                      \
     !gf_record_is_replicated(&(worker)->record))

/* gf_execute - runs an admitted request at once, and answers in order. The plain commands behind it
 * follow, as long as their keys are free and at hand.
 *
 * owner      has its keys, and they are free: the connection's core, or one that is taken
 *            (borrow.h). Then no request is under way, and the command is not strict
 * ahead      `count` requests; more than one only of gf_worker.ahead. Without `located`,
 *            gf_exec.keyspace is NULL
 * Returns    how many have run
 */
uint32_t gf_execute(struct gf_conn *conn, struct gf_worker *owner, const struct gf_ahead *ahead,
                    const struct gf_bytes *words, uint32_t count);

/* gf_may_drop_indexes - it is a flush, and there are indexes. It must run as a job of scripts/,
 * which can wait until all cores and nodes have dropped them. */
bool gf_may_drop_indexes(const struct gf_worker *worker, const struct gf_command *command);

/* gf_worker_has_room - a GROWS command with `size` bytes of words may run; evicts a little when it
 * may not yet. */
bool gf_worker_has_room(struct gf_worker *worker, size_t size);

/* gf_worker_has_room_to_queue - the same for words that are kept for EXEC and cannot be evicted. */
bool gf_worker_has_room_to_queue(struct gf_worker *worker, size_t size);
