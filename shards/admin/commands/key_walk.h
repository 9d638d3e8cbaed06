/* A walk through the keys of a partition, in the rounds of a fanout command.
 *
 * As with SCAN, keys that are added or deleted meanwhile may or may not be seen.
 *
 * It waits for others' locks. So a transaction that asks has all keys of the node, or none
 * (GF_COUNTS_KEYS): otherwise it could wait for itself, or for somebody who waits for it.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "shards/execution/scripts/scripts.h"

struct gf_exec;
struct gf_object;
struct gf_worker;

struct gf_key_walk {
    uint32_t partition;
    uint32_t db;
    struct gf_script_caller caller;
    bool reads_values; /* so it waits at a value that a long command is using */
    uint64_t cursor;
    uint64_t end;        /* the cursor in front of which it ends; 0: it sees all keys */
    uint64_t stopped_ns; /* since when it waits there; or 0 */
    bool gave_up;        /* it has waited enough: the answer is GF_MSG_SLOT_IN_USE */
};

/* gf_key_walk_of - within the `run` of a session command. */
struct gf_key_walk gf_key_walk_of(struct gf_exec *x, uint32_t partition);

/* gf_key_walk_step - on the partition's core: visits about 1024 keys. true: the walk has ended, and
 * unless it gave up, it may be given another partition. */
bool gf_key_walk_step(struct gf_worker *worker, struct gf_key_walk *walk,
                      void (*visit)(void *context, struct gf_object *object), void *context);
