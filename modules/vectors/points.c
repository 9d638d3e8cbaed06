/* A point is a node without entries. Equal vectors do not share one: see has_upper_twin. */
#include "modules/vectors/points.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/defrag.h"
#include "modules/vectors/graph.h"
#include "modules/vectors/scratch.h"
#include "modules/vectors/walk.h"

#define TWIN_EF 16u

struct gf_points {
    struct gf_vectors graph;
    uint64_t loose_count; /* while loading: links that only one of their ends has */
};

_Static_assert(sizeof(struct gf_point_link) == sizeof(struct gf_vectors_link), "they are the same");

struct gf_points *gf_points_create(const struct gf_vector_space *space, uint32_t m)
{
    struct gf_points *points = gf_alloc_zero(GF_MEMORY_DATA, sizeof(*points));

    GF_ASSERT(space->dim >= 1 && space->dim <= GF_VECTOR_PRODUCT_DIM_MAX);
    gf_vectors_init(&points->graph,
                    &(struct gf_vectors_options){.space = *space, .hnsw = true, .m = m}, 0);
    return points;
}

uint32_t gf_points_count(const struct gf_points *points)
{
    return points->graph.node_numbers.highest;
}

size_t gf_points_memory(const struct gf_points *points)
{
    return gf_vectors_memory(&points->graph);
}

struct gf_point gf_points_at(const struct gf_points *points, uint32_t number)
{
    const struct gf_vectors_node *node = gf_vectors_node(&points->graph, number);

    return (struct gf_point){.data = node->vector.data, .label = node->label, .level = node->level};
}

struct gf_bytes gf_points_links(const struct gf_points *points, uint32_t number, uint32_t layer)
{
    const struct gf_vectors_links *links = gf_vectors_links(&points->graph, number, layer);

    return (struct gf_bytes){(const char *)links->items, links->count * sizeof(*links->items)};
}

uint32_t gf_points_start(const struct gf_points *points)
{
    return points->graph.start;
}

/* ---- nodes ----------------------------------------------------------------------------------- */

static size_t node_memory(const struct gf_vectors_node *node)
{
    return gf_alloc_size(node->vector.data) + gf_alloc_size(node->layers) +
           gf_alloc_size(node->label);
}

static void node_deinit(struct gf_vectors *graph, struct gf_vectors_node *node)
{
    graph->nodes_memory -= node_memory(node);
    gf_free(GF_MEMORY_DATA, (void *)node->vector.data);
    gf_free(GF_MEMORY_DATA, node->layers);
    gf_free(GF_MEMORY_DATA, node->label);
}

/* Also after false, the node needs node_deinit. */
static bool node_init(struct gf_vectors *graph, struct gf_vectors_node *node, struct gf_point point)
{
    size_t layers_size = (point.level + 1) * gf_vectors_layer_size(graph);
    char *data = gf_alloc_try(GF_MEMORY_DATA, graph->vector_size);

    *node = (struct gf_vectors_node){.layers = gf_alloc_zero_try(GF_MEMORY_DATA, layers_size),
                                     .level = point.level,
                                     .label = point.label};
    if (data)
        node->vector =
            gf_vector_of(&graph->options.space, memcpy(data, point.data, graph->vector_size));
    graph->nodes_memory += node_memory(node);
    return data && node->layers;
}

static bool nodes_grow(struct gf_vectors *graph)
{
    uint32_t count = graph->node_numbers.highest;

    if (count == GF_POINTS_MAX || !gf_vectors_array_resize(&graph->nodes, count + 2))
        return false;
    graph->node_numbers.highest++;
    return true;
}

static void nodes_shrink(struct gf_vectors *graph)
{
    (void)gf_vectors_array_resize(&graph->nodes, graph->node_numbers.highest--);
}

bool gf_points_destroy_slice(struct gf_points *points, uint64_t budget)
{
    struct gf_vectors *graph = &points->graph;

    for (; budget > 0 && gf_points_count(points) > 0; budget--) {
        node_deinit(graph, gf_vectors_node(graph, gf_points_count(points)));
        nodes_shrink(graph);
    }
    if (gf_points_count(points) > 0)
        return false;
    gf_vectors_array_deinit(&graph->nodes, NULL);
    gf_free(GF_MEMORY_DATA, points);
    return true;
}

static bool point_copy(struct gf_points *copy, const struct gf_vectors_node *node,
                       struct gf_pace *pace)
{
    struct gf_bytes label = {node->label, gf_alloc_size(node->label)};
    struct gf_point point = {node->vector.data, gf_alloc_try(GF_MEMORY_DATA, label.size),
                             node->level};
    uint32_t number = gf_points_count(copy) + 1;

    if (!point.label || !gf_points_put(copy, number, point))
        return false;
    memcpy(gf_vectors_node(&copy->graph, number)->layers, node->layers,
           (node->level + 1) * gf_vectors_layer_size(&copy->graph));
    gf_pace_copy(pace, point.label, label);
    gf_pace_step(pace, 4 + copy->graph.vector_steps);
    return true;
}

struct gf_points *gf_points_copy(const struct gf_points *points, struct gf_pace *pace)
{
    const struct gf_vectors *graph = &points->graph;
    struct gf_points *copy = gf_points_create(&graph->options.space, graph->options.m);

    for (uint32_t number = 1; number <= gf_points_count(points); number++) {
        if (point_copy(copy, gf_vectors_node(graph, number), pace))
            continue;
        while (!gf_points_destroy_slice(copy, 1))
            gf_pace_step(pace, 4);
        return NULL;
    }
    copy->graph.start = graph->start;
    return copy;
}

bool gf_points_defrag(struct gf_points *points, struct gf_defrag_walk *walk)
{
    while (walk->cursor[0] < gf_points_count(points) && walk->budget > 0) {
        uint32_t number = (uint32_t)++walk->cursor[0];
        char **chunk = &points->graph.nodes.chunks[number / GF_VECTORS_CHUNK];
        struct gf_vectors_node *node;

        if (number == 1 || number % GF_VECTORS_CHUNK == 0)
            *chunk = gf_defrag_block(walk, *chunk);
        node = gf_vectors_node(&points->graph, number);
        node->vector.data = gf_defrag_block(walk, (void *)node->vector.data);
        node->layers = gf_defrag_block(walk, node->layers);
        node->label = gf_defrag_block(walk, node->label);
    }
    return walk->cursor[0] >= gf_points_count(points);
}

/* ---- searching ------------------------------------------------------------------------------- */

/* A walk that stands near the vector, on a layer that the start is on. */
static struct gf_vectors_walk walk_begin(const struct gf_points *points, const char *data,
                                         uint32_t layer, struct gf_budget *budget)
{
    struct gf_vectors_walk walk = {
        .vectors = &points->graph,
        .budget = budget,
        .target = gf_vector_of(&points->graph.options.space, data),
        .finds_dead = true,
        .layer = layer,
        .visits_max = GF_VECTORS_SEEN_MAX,
    };

    gf_vectors_descend(&walk);
    return walk;
}

bool gf_points_walk(const struct gf_points *points, const struct gf_points_query *query,
                    struct gf_budget *budget, struct gf_vectors_hits *ret_hits)
{
    struct gf_vectors_walk walk;

    *ret_hits = (struct gf_vectors_hits){0};
    if (query->ef > GF_VECTORS_EF_MAX)
        return false;
    walk = walk_begin(points, query->data, 0, budget);
    walk.filter = query->filter;
    walk.ef = (uint32_t)query->ef;
    if (query->visits_max < walk.visits_max)
        walk.visits_max = (uint32_t)query->visits_max;
    return gf_vectors_walk(&walk, ret_hits) || walk.visits_max == query->visits_max;
}

/* Several equal vectors above layer 0 would trap each descent that comes near them. */
static bool has_upper_twin(const struct gf_points *points, const char *data, struct gf_pace *pace)
{
    struct gf_budget budget = gf_budget_unlimited(pace);
    struct gf_vectors_walk walk;
    struct gf_vectors_hits near;
    bool is_found = false;

    if (!points->graph.start || gf_points_at(points, points->graph.start).level == 0)
        return false;
    walk = walk_begin(points, data, 1, &budget);
    walk.ef = TWIN_EF;
    (void)gf_vectors_walk(&walk, &near);
    for (uint32_t i = 0; i < near.count && !is_found; i++)
        is_found = memcmp(gf_points_at(points, near.items[i].number).data, data,
                          points->graph.vector_size) == 0;
    gf_vectors_hits_deinit(&near, &budget);
    return is_found;
}

/* ---- changes --------------------------------------------------------------------------------- */

bool gf_points_add(struct gf_points *points, struct gf_point point, uint64_t seed, uint32_t ef,
                   struct gf_pace *pace)
{
    struct gf_vectors *graph = &points->graph;
    uint32_t number = gf_points_count(points) + 1;

    point.level = gf_vectors_draw_level(graph, &seed);
    if (point.level > 0 && has_upper_twin(points, point.data, pace))
        point.level = 0;
    if (!gf_points_put(points, number, point))
        return false;
    ef = ef > graph->options.m ? ef : graph->options.m;
    graph->options.ef_construction = ef < GF_VECTORS_EF_MAX ? ef : GF_VECTORS_EF_MAX;
    if (gf_vectors_graph_add(graph, number, pace))
        return true;
    gf_points_remove(points, number, pace);
    return false;
}

bool gf_points_add_unlinked(struct gf_points *points, struct gf_point point)
{
    struct gf_vectors *graph = &points->graph;

    if (point.level > GF_VECTORS_LEVEL_MAX)
        point.level = GF_VECTORS_LEVEL_MAX;
    if (!gf_points_put(points, gf_points_count(points) + 1, point))
        return false;
    if (!graph->start || point.level > gf_vectors_node(graph, graph->start)->level)
        graph->start = gf_points_count(points);
    return true;
}

static bool is_on_layer(const struct gf_points *points, uint32_t number, uint32_t layer)
{
    return number >= 1 && number <= gf_points_count(points) &&
           layer <= gf_vectors_node(&points->graph, number)->level;
}

void gf_points_link(struct gf_points *points, uint32_t other, uint32_t layer, struct gf_pace *pace)
{
    uint32_t last = gf_points_count(points);

    if (other < last && is_on_layer(points, other, layer) && is_on_layer(points, last, layer))
        gf_vectors_graph_link(&points->graph, last, (struct gf_vectors_end){other, layer}, pace);
}

static void node_renumber(struct gf_vectors *graph, uint32_t old, uint32_t number)
{
    *gf_vectors_node(graph, number) = *gf_vectors_node(graph, old);
    if (graph->start == old)
        graph->start = number;
    for (uint32_t layer = 0; layer <= gf_vectors_node(graph, number)->level; layer++) {
        const struct gf_vectors_links *links = gf_vectors_links(graph, number, layer);

        for (uint32_t i = 0; i < links->count; i++) {
            struct gf_vectors_links *back = gf_vectors_links(graph, links->items[i].node, layer);

            back->items[gf_vectors_links_find(back, old)].node = number;
            gf_vectors_tell_relinked(graph, links->items[i].node, layer);
        }
    }
}

void gf_points_remove(struct gf_points *points, uint32_t number, struct gf_pace *pace)
{
    struct gf_vectors *graph = &points->graph;

    gf_vectors_graph_remove(graph, number, pace);
    node_deinit(graph, gf_vectors_node(graph, number));
    if (number != gf_points_count(points))
        node_renumber(graph, gf_points_count(points), number);
    nodes_shrink(graph);
}

void gf_points_relabel(struct gf_points *points, uint32_t number, void *label)
{
    struct gf_vectors_node *node = gf_vectors_node(&points->graph, number);

    points->graph.nodes_memory += gf_alloc_size(label) - gf_alloc_size(node->label);
    gf_free(GF_MEMORY_DATA, node->label);
    node->label = label;
}

void gf_points_watch(struct gf_points *points,
                     void (*relinked)(void *watcher, uint32_t number, uint32_t layer),
                     void *watcher)
{
    points->graph.relinked = relinked;
    points->graph.watcher = watcher;
}

/* ---- loading --------------------------------------------------------------------------------- */

/* What the links of a point add to `loose_count`. One that has its other end ties that end, too. */
static int64_t loose_share(const struct gf_points *points, uint32_t number, uint32_t layer)
{
    const struct gf_vectors_links *links = gf_vectors_links(&points->graph, number, layer);
    int64_t share = 0;

    for (uint32_t i = 0; i < links->count; i++) {
        const struct gf_vectors_links *back =
            is_on_layer(points, links->items[i].node, layer)
                ? gf_vectors_links(&points->graph, links->items[i].node, layer)
                : NULL;

        share += back && gf_vectors_links_find(back, number) < back->count ? -1 : 1;
    }
    return share;
}

static void point_clear(struct gf_points *points, uint32_t number)
{
    struct gf_vectors_node *node = gf_vectors_node(&points->graph, number);

    for (uint32_t layer = 0; layer <= node->level; layer++)
        points->loose_count -= (uint64_t)loose_share(points, number, layer);
    node_deinit(&points->graph, node);
}

bool gf_points_put(struct gf_points *points, uint32_t number, struct gf_point point)
{
    struct gf_vectors *graph = &points->graph;
    uint32_t count = gf_points_count(points);
    struct gf_vectors_node node;

    if (number == 0 || number > count + 1 || point.level > GF_VECTORS_LEVEL_MAX) {
        gf_free(GF_MEMORY_DATA, point.label);
        return false;
    }
    if (!node_init(graph, &node, point) || (number > count && !nodes_grow(graph))) {
        node_deinit(graph, &node);
        return false;
    }
    if (number <= count)
        point_clear(points, number);
    *gf_vectors_node(graph, number) = node;
    return true;
}

bool gf_points_put_links(struct gf_points *points, uint32_t number, uint32_t layer,
                         struct gf_bytes bytes)
{
    size_t count = bytes.size / sizeof(struct gf_vectors_link);
    struct gf_vectors_links *links;

    if (!is_on_layer(points, number, layer) || bytes.size % sizeof(struct gf_vectors_link) != 0 ||
        count > gf_vectors_links_max(&points->graph))
        return false;
    links = gf_vectors_links(&points->graph, number, layer);
    points->loose_count -= (uint64_t)loose_share(points, number, layer);
    for (links->count = 0; links->count < count; links->count++) {
        struct gf_vectors_link link;

        memcpy(&link, bytes.data + links->count * sizeof(link), sizeof(link));
        if (link.node == number || isnan(link.distance) ||
            gf_vectors_links_find(links, link.node) < links->count)
            break;
        links->items[links->count] = link;
    }
    points->loose_count += (uint64_t)loose_share(points, number, layer);
    return links->count == count;
}

void gf_points_pop(struct gf_points *points)
{
    point_clear(points, gf_points_count(points));
    nodes_shrink(&points->graph);
}

bool gf_points_finish(struct gf_points *points, uint32_t start)
{
    points->graph.start = start;
    return points->loose_count == 0 && is_on_layer(points, start, 0);
}
