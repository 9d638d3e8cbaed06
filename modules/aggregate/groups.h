/* The groups of one GROUPBY, each with the states of its reducers. */
#pragma once

#include "modules/aggregate/distinct.h"
#include "modules/aggregate/plan.h"

struct gf_groups {
    const struct gf_grouping *grouping;
    struct gf_scratch *scratch;
    uint64_t seed;
    const struct gf_best_range *range; /* of the keys that gf_groups_add takes; NULL: all */
    struct gf_distinct set;            /* zeroed at first */
};

/* gf_groups_add - a row whose keys are lists joins one group for each combination of their items.
 *
 * position   says which of two rows is first
 */
void gf_groups_add(struct gf_groups *groups, const struct gf_datum *row, struct gf_datum position);

/* gf_groups_put - all groups. gf_groups_merge - the next one of them; it resets the scratch. */
void gf_groups_put(struct gf_groups *groups, struct gf_search_wire *wire);
void gf_groups_put_one(struct gf_groups *groups, const struct gf_distinct_entry *group,
                       struct gf_search_wire *wire);
void gf_groups_merge(struct gf_groups *groups, struct gf_loader *loader);

/* gf_groups_row - a group's row in scratch memory; or NULL. Call it once for each group. */
struct gf_datum *gf_groups_row(struct gf_groups *groups, const struct gf_distinct_entry *group);
