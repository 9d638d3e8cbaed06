/* Group commit: which commands of a source's stream run here as one transaction.
 *
 * Some commands *stall* a pipeline: they wait for the commit of those before them, or make the next
 * ones wait for theirs. They are PUBLISH, and all that may fail: nothing may run behind an error,
 * and only a transaction can end there (scripts/eval_exec.c). One by one, only some hundred would
 * run in a second. So a group reaches from one of them to a later one:
 *
 *     the source   SET  MULTI SET INCR EXEC  SET  RENAME       SET  MULTI SET
 *     here         SET  MULTI SET INCR       SET  RENAME EXEC  SET  MULTI SET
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
    bool is_cache;           /* spread, without copies */
};

/* Of a command outside of any group or transaction. */
struct gf_source_traits {
    bool may_begin_group;
    bool needs_own_batch; /* it may fail or span cores; or the transaction that it begins */
};

struct gf_source_traits gf_source_traits_of(const struct gf_translator *translator,
                                            struct gf_bytes *words, uint32_t count);

/* gf_source_group_size - of the group at the start of `stream`. 0: none would save a commit. */
size_t gf_source_group_size(const struct gf_translator *translator,
                            const struct gf_source_group_limits *limits, struct gf_bytes stream);
