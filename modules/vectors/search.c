/* The nearest documents, by the graph or by an exact scan.
 *
 * The graph is walked with ever more candidates until they hold enough documents, or reach beyond
 * the radius. As soon as a scan looks cheaper than the next walk, the scan answers.
 * Each walk comes with a scan of the nodes that are not linked yet.
 */
#include "modules/vectors/vectors.h"

#include <math.h>

#include "modules/vectors/scratch.h"
#include "modules/vectors/walk.h"

#define EF_GROWTH 4u

struct search {
    const struct gf_vectors *vectors;
    const struct gf_vectors_query *query;
    struct gf_budget *budget;
    struct gf_vector target;
    uint32_t limit;
    double radius;
    struct gf_vectors_hits hits; /* a heap */
};

static bool is_allowed(const struct search *search, uint32_t document)
{
    const struct gf_vectors_filter *filter = search->query->filter;

    return !filter || filter->has(filter->context, document);
}

/* The filter's documents or the field's vectors, whichever are fewer. */
static uint32_t scan_length(const struct search *search)
{
    const struct gf_vectors_filter *filter = search->query->filter;
    uint32_t count = gf_vectors_count(search->vectors);

    return filter && filter->count < count ? filter->count : count;
}

static void scan_document(struct search *search, uint32_t document)
{
    struct gf_vectors_hit hit = {.distance = INFINITY, .number = document};
    uint32_t first = gf_vectors_first_entry(search->vectors, document);

    for (uint32_t number = first; number && gf_budget_is_open(search->budget);) {
        const struct gf_vectors_entry *entry = gf_vectors_entry(search->vectors, number);
        double distance =
            gf_vectors_measure(search->vectors, search->target, entry->node, search->budget);

        if (distance < hit.distance)
            hit.distance = distance;
        number = entry->next;
    }
    if (first && hit.distance <= search->radius)
        gf_vectors_hits_push(&search->hits, hit, search->limit, search->budget);
}

static void scan_filter(struct search *search, const struct gf_vectors_filter *filter)
{
    uint32_t document = filter->next(filter->context, 0);

    while (document != GF_VECTORS_NONE && gf_budget_step(search->budget, 1)) {
        scan_document(search, document);
        document = filter->next(filter->context, document + 1);
    }
}

static void scan_entries(struct search *search)
{
    uint32_t highest = search->vectors->entry_numbers.highest;

    for (uint32_t number = 1; number <= highest && gf_budget_step(search->budget, 1); number++) {
        uint32_t document = gf_vectors_entry(search->vectors, number)->document;

        if (gf_vectors_first_entry(search->vectors, document) == number &&
            is_allowed(search, document))
            scan_document(search, document);
    }
}

static void scan(struct search *search)
{
    const struct gf_vectors_filter *filter = search->query->filter;

    search->hits.count = 0;
    if (filter && filter->count < search->vectors->entry_numbers.highest)
        scan_filter(search, filter);
    else
        scan_entries(search);
}

static void collect_node(struct search *search, struct gf_vectors_hit node,
                         struct gf_vectors_seen *seen)
{
    uint32_t number = gf_vectors_node(search->vectors, node.number)->first_entry;

    while (number && seen->count < search->limit && seen->count < GF_VECTORS_SEEN_MAX &&
           gf_budget_step(search->budget, 1)) {
        const struct gf_vectors_entry *entry = gf_vectors_entry(search->vectors, number);
        struct gf_vectors_hit hit = {.distance = node.distance, .number = entry->document};

        if (is_allowed(search, hit.number) && gf_vectors_seen_add(seen, hit.number, search->budget))
            gf_vectors_hits_push(&search->hits, hit, search->limit, search->budget);
        number = entry->next_of_node;
    }
}

/* Makes hits of the documents of the nodes. Returns whether they answer the query. */
static bool collect(struct search *search, const struct gf_vectors_hits *nodes)
{
    const struct gf_vectors_query *query = search->query;
    double epsilon = query->epsilon > 0 ? query->epsilon : search->vectors->options.epsilon;
    double reach = nodes->items[nodes->count - 1].distance;
    struct gf_vectors_seen seen = {0};

    search->hits.count = 0;
    for (uint32_t i = 0; i < nodes->count && nodes->items[i].distance <= search->radius; i++)
        collect_node(search, nodes->items[i], &seen);
    gf_vectors_seen_deinit(&seen, search->budget);
    if (!query->is_range)
        return search->hits.count == query->k;
    return search->hits.count < GF_VECTORS_SEEN_MAX &&
           reach > search->radius + fabs(search->radius) * epsilon;
}

/* The nodes that a walk can find. While a search runs, they only become more. */
static uint32_t linked_count(const struct gf_vectors *vectors)
{
    return vectors->node_numbers.count - vectors->unlinked.count - vectors->dead.count;
}

/* A walk measures about ef * M nodes, divided by the share that is alive and passes the filter. It
 * saves the scan of the linked nodes. */
static bool is_walk_cheaper(const struct search *search, uint32_t ef)
{
    const struct gf_vectors *vectors = search->vectors;
    double length = scan_length(search), linked = linked_count(vectors);
    double share, saved;

    if (linked == 0 || ef > GF_VECTORS_EF_MAX)
        return false;
    share = length / gf_vectors_count(vectors) * linked / (linked + vectors->dead.count);
    saved = length * linked / (linked + vectors->unlinked.count);
    return ef * vectors->options.m < share * saved;
}

static uint32_t first_ef(const struct search *search)
{
    const struct gf_vectors_query *query = search->query;
    uint32_t ef = query->ef_runtime ?: search->vectors->options.ef_runtime;

    return !query->is_range && query->k > ef ? query->k : ef;
}

/* Finds the nearest nodes, in order. Returns whether the walk has found its share. The scan comes
 * first: a node that is linked meanwhile may then be found twice, but is not missed. */
static bool nodes_find(struct gf_vectors_walk *walk, struct gf_vectors_hits *ret_nodes)
{
    struct gf_vectors_hits linked;
    bool is_usable;

    *ret_nodes = gf_vectors_walk_unlinked(walk);
    gf_vectors_descend(walk);
    is_usable = gf_vectors_walk(walk, &linked) &&
                (linked.count == walk->ef || linked.count == linked_count(walk->vectors));
    if (ret_nodes->count == 0) {
        *ret_nodes = linked;
        return is_usable;
    }
    for (uint32_t i = 0; i < linked.count && gf_budget_step(walk->budget, 1); i++)
        gf_vectors_hits_push(ret_nodes, linked.items[i], walk->ef, walk->budget);
    gf_vectors_hits_deinit(&linked, walk->budget);
    gf_vectors_hits_sort(ret_nodes, walk->budget);
    return is_usable;
}

/* Returns whether the graph gave the answer. */
static bool search_graph(struct search *search)
{
    uint32_t length = scan_length(search);
    struct gf_vectors_walk walk = {
        .vectors = search->vectors,
        .budget = search->budget,
        .target = search->target,
        .filter = search->query->filter,
        .ef = first_ef(search),
        .visits_max = length < GF_VECTORS_SEEN_MAX ? length : GF_VECTORS_SEEN_MAX,
    };

    for (; is_walk_cheaper(search, walk.ef); walk.ef *= EF_GROWTH) {
        struct gf_vectors_hits nodes;
        bool is_usable = nodes_find(&walk, &nodes);
        bool is_answered = is_usable && collect(search, &nodes);

        gf_vectors_hits_deinit(&nodes, search->budget);
        if (is_answered || !is_usable)
            return is_answered;
    }
    return false;
}

/* Rounded like a distance: a distance from a reply, used as the radius, finds its document. */
static double radius_of(const struct gf_vector_space *space, const struct gf_vectors_query *query)
{
    if (!query->is_range)
        return INFINITY;
    return space->type == GF_VECTOR_FLOAT64 ? query->radius : (float)query->radius;
}

enum gf_vectors_result gf_vectors_search(const struct gf_vectors *vectors,
                                         const struct gf_vectors_query *query,
                                         struct gf_budget *budget, struct gf_vectors_hits *ret_hits)
{
    struct search search = {
        .vectors = vectors,
        .query = query,
        .budget = budget,
        .limit = query->is_range ? UINT32_MAX : query->k,
        .radius = radius_of(&vectors->options.space, query),
    };

    *ret_hits = search.hits;
    if (query->vector.size != vectors->vector_size)
        return GF_VECTORS_WRONG_SIZE;
    if (!gf_vector_is_finite(&vectors->options.space, query->vector.data))
        return GF_VECTORS_NOT_FINITE;
    search.target = gf_vector_of(&vectors->options.space, query->vector.data);
    gf_budget_step(budget, vectors->vector_steps);

    if (search.limit > 0 && (!vectors->options.hnsw || query->exact || !search_graph(&search)))
        scan(&search);
    gf_vectors_hits_sort(&search.hits, budget);
    if (!gf_budget_is_open(budget)) {
        gf_vectors_hits_deinit(&search.hits, budget);
        return GF_VECTORS_STOPPED;
    }
    *ret_hits = search.hits;
    return GF_VECTORS_OK;
}
