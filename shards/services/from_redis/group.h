/* Group commit: which commands of a source's stream run here as one transaction.
 *
 * Any write may fail, if only for a lack of room, and nothing may run behind an error. A pipeline
 * runs on all cores at once; only a transaction can end there (scripts/eval_exec.c). One by one,
 * only some hundred writes would commit in a second. So those that have arrived form a group:
 *
 *     the source         SET  MULTI SET INCR EXEC  SET  RENAME       MULTI SET
 *     here         MULTI SET        SET INCR       SET  RENAME EXEC  MULTI SET
 *
 * A group takes only whole transactions that have arrived. So it never waits for the source, and
 * readers see only states that the source has had.
 */
#pragma once

#include "shards/services/from_redis/translate.h"

struct gf_parser_limits;

struct gf_source_group_limits {
    const struct gf_parser_limits *parser;
    uint64_t reply_size_max; /* bytes that the writer's connection may get; 0: any */
    uint64_t maxmemory;      /* or 0 */
};

/* gf_source_group_size - of the group at the start of `stream`. 0: none would save a commit. */
size_t gf_source_group_size(const struct gf_translator *translator,
                            const struct gf_source_group_limits *limits, struct gf_bytes stream);
