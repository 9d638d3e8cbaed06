/* Best-first search on a layer of the graph: SEARCH-LAYER of HNSW (see graph.c). */
#include "modules/vectors/walk.h"

#include "core/assert.h"
#include "modules/vectors/scratch.h"

#define PREFETCH_SIZE 4096u /* of the next vector; saves a sixth of the time with 768 floats */
#define UPPER_EF 4u         /* with 1, a descent more often ends in the wrong cluster */

struct progress {
    struct gf_vectors_hits found;
    struct gf_vectors_hits frontier; /* distances are negated, so that the nearest is first */
    struct gf_vectors_seen seen;
};

static bool is_wanted(const struct gf_vectors_walk *walk, uint32_t node)
{
    uint32_t number = gf_vectors_node(walk->vectors, node)->first_entry;

    if (!walk->filter)
        return number != 0 || walk->finds_dead;
    if (walk->finds_dead)
        return walk->filter->has(walk->filter->context, node);
    while (number && gf_budget_step(walk->budget, 1)) {
        const struct gf_vectors_entry *entry = gf_vectors_entry(walk->vectors, number);

        if (walk->filter->has(walk->filter->context, entry->document))
            return true;
        number = entry->next_of_node;
    }
    return false;
}

static void visit(const struct gf_vectors_walk *walk, struct progress *progress, uint32_t node)
{
    double distance = gf_vectors_measure(walk->vectors, walk->target, node, walk->budget);
    struct gf_vectors_hit hit = {.distance = distance, .number = node};

    if (gf_vectors_node_is_free(walk->vectors, node))
        return;
    if (progress->found.count == walk->ef && distance >= progress->found.items[0].distance)
        return;
    __builtin_prefetch(gf_vectors_links(walk->vectors, node, walk->layer));
    if (is_wanted(walk, node))
        gf_vectors_hits_push(&progress->found, hit, walk->ef, walk->budget);
    hit.distance = -distance;
    gf_vectors_hits_push(&progress->frontier, hit, UINT32_MAX, walk->budget);
}

/* Inlined by force: gcc drops calls of a function that only prefetches. */
static inline __attribute__((always_inline)) void prefetch_vector(const struct gf_vectors *vectors,
                                                                  uint32_t node)
{
    const char *data = gf_vectors_node(vectors, node)->vector.data;

    for (size_t at = 0; data && at < vectors->vector_size && at < PREFETCH_SIZE;
         at += GF_CACHE_LINE)
        __builtin_prefetch(data + at);
}

/* Three passes, so that the cache misses of all neighbours overlap. */
static void visit_neighbours(const struct gf_vectors_walk *walk, struct progress *progress,
                             uint32_t node)
{
    const struct gf_vectors *vectors = walk->vectors;
    const struct gf_vectors_links *links = gf_vectors_links(vectors, node, walk->layer);
    uint32_t unseen[GF_VECTORS_LINKS_MAX];
    uint32_t count = 0;

    for (uint32_t i = 0; i < links->count; i++) {
        unseen[count] = links->items[i].node;
        count += gf_vectors_seen_add(&progress->seen, unseen[count], walk->budget);
    }
    for (uint32_t i = 0; i < count; i++)
        __builtin_prefetch(gf_vectors_node(vectors, unseen[i])->vector.data);
    for (uint32_t i = 0; i < count; i++) {
        if (i + 1 < count)
            prefetch_vector(vectors, unseen[i + 1]);
        visit(walk, progress, unseen[i]);
    }
}

static bool explore(const struct gf_vectors_walk *walk, struct progress *progress)
{
    gf_vectors_seen_add(&progress->seen, walk->start, walk->budget);
    visit(walk, progress, walk->start);
    while (progress->frontier.count > 0) {
        struct gf_vectors_hit next = gf_vectors_hits_pop(&progress->frontier);

        if (progress->found.count == walk->ef && -next.distance > progress->found.items[0].distance)
            break;
        if (progress->seen.count > walk->visits_max || !gf_budget_step(walk->budget, 4))
            return false;
        if (!gf_vectors_node_is_free(walk->vectors, next.number))
            visit_neighbours(walk, progress, next.number);
    }
    return true;
}

bool gf_vectors_walk(const struct gf_vectors_walk *walk, struct gf_vectors_hits *ret_nodes)
{
    struct progress progress = {0};
    bool is_complete = explore(walk, &progress);

    gf_vectors_hits_deinit(&progress.frontier, walk->budget);
    gf_vectors_seen_deinit(&progress.seen, walk->budget);
    gf_vectors_hits_sort(&progress.found, walk->budget);
    *ret_nodes = progress.found;
    return is_complete && gf_budget_is_open(walk->budget);
}

void gf_vectors_descend(struct gf_vectors_walk *walk)
{
    struct gf_vectors_walk upper = *walk;

    upper.filter = NULL;
    upper.finds_dead = true;
    upper.ef = UPPER_EF;
    upper.start = walk->vectors->start;
    upper.layer = gf_vectors_node(walk->vectors, upper.start)->level;
    for (; upper.layer > walk->layer; upper.layer--) {
        struct gf_vectors_hits nodes;

        gf_vectors_walk(&upper, &nodes);
        if (nodes.count > 0)
            upper.start = nodes.items[0].number;
        gf_vectors_hits_deinit(&nodes, walk->budget);
    }
    walk->start = upper.start;
}

struct gf_vectors_hits gf_vectors_walk_unlinked(const struct gf_vectors_walk *walk)
{
    const struct gf_vectors *vectors = walk->vectors;
    struct gf_vectors_hits found = {0};
    struct gf_vectors_hit hit = {0};

    while (
        gf_budget_is_open(walk->budget) &&
        (hit.number = gf_vectors_bits_after(&vectors->unlinked, hit.number, walk->budget->pace))) {
        if (!is_wanted(walk, hit.number))
            continue;
        hit.distance = gf_vectors_measure(vectors, walk->target, hit.number, walk->budget);
        gf_vectors_hits_push(&found, hit, walk->ef, walk->budget);
    }
    return found;
}
