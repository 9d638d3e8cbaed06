/* What the messages of a move consist of. Each record begins with its kind. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"

struct gf_exec;
struct gf_keyspace;
struct gf_loader;
struct gf_pace;
struct gf_partition;
struct gf_worker;

enum gf_move_record {
    GF_MOVE_PARCEL,  /* parcel.h */
    GF_MOVE_COMMAND, /* it has changed a large key that the target has, and runs there, too */
    GF_MOVE_CLEAR,   /* db */
    GF_MOVE_SWAP,    /* db, db */
    GF_MOVE_PURGE, /* db, time, key: the giver has announced the fields that had expired by then */
};

/* gf_move_command_save - appends a COMMAND record: these words, run as `x` was. They have one key.
 */
void gf_move_command_save(struct gf_chain *out, const struct gf_exec *x,
                          const struct gf_bytes *words, uint32_t count);

/* gf_move_command_run - reads the rest of such a record, and runs it at the loader's pace. Nothing
 * runs if its key is missing: the target has evicted it, and must not keep a part of it.
 *
 * databases  what the move has brought to the partition
 * Returns    false: the record is malformed, or there is no memory
 */
bool gf_move_command_run(struct gf_worker *worker, const struct gf_partition *partition,
                         struct gf_keyspace *const *databases, struct gf_loader *loader);
