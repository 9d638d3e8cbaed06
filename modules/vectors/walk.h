/* A walk through the graph towards a vector. */
#pragma once

#include "modules/vectors/vectors_parts.h"

struct gf_vectors_walk {
    const struct gf_vectors *vectors;
    struct gf_budget *budget;
    struct gf_vector target;
    const struct gf_vectors_filter *filter; /* other nodes are crossed but not found; or NULL */
    bool finds_dead; /* nodes without an entry, too; the filter is then asked about nodes */
    uint32_t layer;
    uint32_t start;      /* a node of that layer */
    uint32_t ef;         /* how many nodes to find */
    uint32_t visits_max; /* at most GF_VECTORS_SEEN_MAX */
};

/* gf_vectors_descend - sets walk->start to a node near the target, found on the layers above. */
void gf_vectors_descend(struct gf_vectors_walk *walk);

/* gf_vectors_walk - finds the nearest nodes of one layer, the nearest first.
 *
 * Returns    false if the budget or `visits_max` cut the walk short
 * Owner      gives `ret_nodes` in any case
 */
bool gf_vectors_walk(const struct gf_vectors_walk *walk, struct gf_vectors_hits *ret_nodes);

/* gf_vectors_walk_unlinked - the nearest `ef` nodes outside the graph, as a heap; by a scan. */
struct gf_vectors_hits gf_vectors_walk_unlinked(const struct gf_vectors_walk *walk);
