/* Commands whose keys live on several cores. (MULTI, the command, is in transaction.h.)
 *
 * Such a command is a transaction whose keys are all known (txn/README.md). Its share on one core
 * is a *part*. It runs in one of two ways:
 *
 *   split   MSET, DEL: the command treats each key on its own, so each core runs its part. The
 *           row's `merge` says how the answers are combined. It comes here if no batch takes it.
 *   lend    All other commands. The cores lend their partitions to the home core, which runs the
 *           command once. A command in slices (slice.h) gives them back after each slice, and
 *           keeps its keys.
 *
 * In a cluster, a write over several partitions comes this way even if they are on one core.
 *
 * The connection is held meanwhile, so the rest of its pipeline sees the command's effect. Split
 * commands that follow each other in a pipeline are *gathered*: they are one transaction, and each
 * core runs their parts in order. Commands that meet on a key take another way: hot_keys.h.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"
#include "protocol/messages.h"
#include "shards/execution/requests/readers.h"
#include "shards/execution/txn/participant.h"

struct gf_ahead;
struct gf_conn;
struct gf_multi;
struct gf_plan;
struct gf_request;
struct gf_sliced;

#define GF_PART_REPLY 232 /* bytes of reply kept inside */

/* What one command has on one core. Its arrays are in the block of gf_plan_parts. */
struct gf_part {
    uint16_t core;
    uint16_t *partitions; /* each once */
    uint32_t partitions_count;
    uint64_t *key_hashes;     /* NULL: it has no keys */
    uint16_t *key_partitions; /* ... where they are */
    uint32_t keys_count;

    /* Of a split command. Written by `core`, while that has the participant. */
    const struct gf_request *request;
    struct gf_part *behind; /* the next one that runs there */
    struct gf_bytes *words;
    uint32_t words_count;
    bool has_run;                   /* perhaps in vain, in a read that was disturbed */
    bool is_too_large;              /* its cold values cannot fit */
    struct gf_parts_wait *wait;     /* of the first one there, while values are read; owned */
    struct gf_tracking_flush flush; /* which command this is, should it flush */
    struct gf_buf changed;          /* keys for gf_tracking_broadcast */
    struct gf_chain reply;
    uint64_t duration_ns;       /* if it was timed on its own */
    enum gf_message_id failure; /* the error that it answered */
    _Alignas(8) char reply_inside[sizeof(struct gf_chunk) + GF_PART_REPLY];
};

/* What a participant does with parts, loans and blocked clients. */
extern const struct gf_txn_hooks gf_multi_txn_hooks;

/* gf_multi_dispatch - run a command for which gf_plan_needs_multi holds.
 *
 * Returns    false: not now; it must come again
 */
bool gf_multi_dispatch(struct gf_conn *conn, const struct gf_ahead *ahead,
                       const struct gf_bytes *words, struct gf_plan *plan);

/* gf_multi_gather - offer the next request of the pipeline to conn->gathered. false: it cannot
 * join, and must be tried again when the gathered commands were answered.
 *
 * gf_multi_depart - start the gathered commands, and hold the connection.
 */
bool gf_multi_gather(struct gf_conn *conn, const struct gf_ahead *ahead,
                     const struct gf_bytes *words);
void gf_multi_depart(struct gf_conn *conn);

/* gf_multi_start - lock and lend what the plan says, run the request here, give everything back.
 * The connection is held by the caller, and released in the end. */
void gf_multi_start(struct gf_worker *worker, struct gf_request *request, struct gf_plan *plan);

/* gf_multi_staged - where its request writes what it changes; NULL: there is no log. */
struct gf_staged_entry **gf_multi_staged(struct gf_multi *multi);

/* gf_multi_ran - the request has finished, after slices or after waiting for other cores. */
void gf_multi_ran(struct gf_worker *worker, struct gf_multi *multi);

/* gf_multi_has_keys - it is about keys, not whole partitions. */
bool gf_multi_has_keys(const struct gf_multi *multi);

/* gf_multi_hold - a slice of its request is over: the partitions go back, the keys stay locked.
 * gf_slice_held follows, maybe at once. */
void gf_multi_hold(struct gf_worker *worker, struct gf_multi *multi, struct gf_sliced *slice);

/* gf_multi_take - the next slice is about to begin: gf_slice_go follows, when the partitions are
 * here again. */
void gf_multi_take(struct gf_multi *multi);
