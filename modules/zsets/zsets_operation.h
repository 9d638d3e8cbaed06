/* Several sorted sets as one: their union, intersection or difference.
 *
 * A plain set is taken for a sorted set whose scores are all 1.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "modules/zsets/zsets.h"

enum gf_zset_operation_kind { GF_ZSET_UNION, GF_ZSET_INTER, GF_ZSET_DIFF };

/* What becomes of the scores of one member. */
enum gf_zset_aggregate { GF_ZSET_SUM, GF_ZSET_MIN, GF_ZSET_MAX };

/* One of the sets. */
struct gf_zset_source {
    const struct gf_object *object; /* borrowed; NULL: there is none */
    bool is_set;                    /* a plain one */
    struct gf_exec *x;              /* for its members that expire */
    struct gf_zset zset;            /* for reading, unless it is a plain one */
    uint64_t count;
    double weight;
    uint32_t index; /* in the command line */
};

struct gf_zset_operation {
    enum gf_zset_operation_kind kind;
    enum gf_zset_aggregate aggregate;
    bool ignores_scores;            /* AGGREGATE COUNT: every score is 1 */
    struct gf_zset_source *sources; /* borrowed; in this order */
    uint32_t sources_count;         /* at least 1 */
    struct gf_pace *pace;           /* borrowed */
};

/* gf_zset_operate - all members that come out, with their scores, into an empty dict of scores.
 * False when there is no memory. */
bool gf_zset_operate(const struct gf_zset_operation *operation, struct gf_dict *result);

/* gf_zset_operation_count - how many members an intersection has; no further than `limit`, 0 = all
 * of them. */
uint64_t gf_zset_operation_count(const struct gf_zset_operation *operation, uint64_t limit);
