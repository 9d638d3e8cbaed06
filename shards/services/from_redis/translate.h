/* What becomes of each command in a source's stream.
 *
 * Only writes, messages and transactions pass, so a source cannot run the commands of an operator.
 * Relative times become absolute, because the clock of writes lags (partitions/source_clock.h).
 */
#pragma once

#include "shards/services/from_redis/bloom_defaults.h"
#include "shards/services/from_redis/sink.h"

struct gf_command;
struct gf_pace;
struct gf_rdb_index_visitor;
struct gf_registry;

struct gf_translator {
    const struct gf_registry *registry;
    struct gf_sink *sink;
    struct gf_rdb_index_visitor *indexes; /* gets their changes, as catalog.h wants them */
    struct gf_pace *pace;                 /* or NULL */
    uint64_t now_ms;
    uint64_t database;          /* that the stream has selected */
    bool is_one_of_several;     /* primaries */
    bool keeps_empty_documents; /* as in gf_primaries */
    bool is_in_group;           /* the caller has sent a MULTI, and will send the EXEC (group.h) */
    struct gf_bloom_defaults bloom_defaults;

    /* Results. */
    bool is_in_transaction;
    bool wants_ack;
    bool wants_new_copy; /* instead of the command that was refused */
};

/* gf_translator_find - the row of a command, by either of its names; or NULL. `words` end up as
 * they were. */
const struct gf_command *gf_translator_find(const struct gf_translator *translator,
                                            struct gf_bytes *words, uint32_t count);

/* gf_translate - one command. It may change `words`.
 *
 * Returns    NULL, or why the command cannot be taken
 */
const char *gf_translate(struct gf_translator *translator, struct gf_bytes *words, uint32_t count);
