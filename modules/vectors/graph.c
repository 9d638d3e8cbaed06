/* HNSW with links that go both ways.
 *
 * Source: Y. Malkov, D. Yashunin, "Efficient and robust approximate nearest neighbor search using
 * Hierarchical Navigable Small World graphs", 2016.
 *
 * There, links go one way: nobody knows who points at a node, so it cannot be removed, and a node
 * can lose all links that lead to it. Here a full node gives up a link only if a detour remains:
 *
 *    a ------- b       a       b           a ------- b       a       b
 *     \       /   ->    \     /                         ->    \     /
 *      `- c -'           `-c-'                 new             `new'
 *    the longest side of a triangle        or else the new node splits a link
 */
#include "modules/vectors/graph.h"

#include <math.h>
#include <string.h>

#include "core/assert.h"
#include "modules/vectors/scratch.h"
#include "modules/vectors/walk.h"

struct layer {
    const struct gf_vectors *vectors;
    struct gf_budget *budget;
    uint32_t number;
};

static struct gf_vectors_links *links_of(const struct layer *layer, uint32_t node)
{
    return gf_vectors_links(layer->vectors, node, layer->number);
}

static uint32_t room_of(const struct layer *layer, uint32_t node)
{
    return gf_vectors_links_max(layer->vectors) - links_of(layer, node)->count;
}

static float between(const struct layer *layer, uint32_t a, uint32_t b)
{
    return (float)gf_vectors_measure(layer->vectors, gf_vectors_node(layer->vectors, a)->vector, b,
                                     layer->budget);
}

static void insert_sorted(struct gf_vectors_link *items, uint32_t count, uint32_t node,
                          float distance)
{
    for (; count > 0 && items[count - 1].distance > distance; count--)
        items[count] = items[count - 1];
    items[count] = (struct gf_vectors_link){.node = node, .distance = distance};
}

static void end_add(const struct layer *layer, uint32_t node, uint32_t other, float distance)
{
    struct gf_vectors_links *links = links_of(layer, node);

    insert_sorted(links->items, links->count++, other, distance);
    gf_vectors_tell_relinked(layer->vectors, node, layer->number);
}

static void end_remove(const struct layer *layer, uint32_t node, uint32_t other)
{
    struct gf_vectors_links *links = links_of(layer, node);
    uint32_t at = gf_vectors_links_find(links, other);

    GF_ASSERT(at < links->count);
    links->count--;
    memmove(&links->items[at], &links->items[at + 1], (links->count - at) * sizeof(*links->items));
    gf_vectors_tell_relinked(layer->vectors, node, layer->number);
}

static bool are_linked(const struct layer *layer, uint32_t a, uint32_t b)
{
    return gf_vectors_links_find(links_of(layer, a), b) < links_of(layer, a)->count;
}

static void link_add(const struct layer *layer, uint32_t a, uint32_t b)
{
    float distance = between(layer, a, b);

    GF_ASSERT(a != b && room_of(layer, a) > 0 && room_of(layer, b) > 0);
    end_add(layer, a, b, distance);
    end_add(layer, b, a, distance);
}

static void link_remove(const struct layer *layer, uint32_t a, uint32_t b)
{
    end_remove(layer, a, b);
    end_remove(layer, b, a);
}

/* Whether two shorter links lead to where link number `index` leads. */
static bool has_detour(const struct layer *layer, const struct gf_vectors_links *links,
                       uint32_t index)
{
    struct gf_vectors_link direct = links->items[index];
    const struct gf_vectors_links *far = links_of(layer, direct.node);
    uint32_t common = 0;

    gf_budget_step(layer->budget, 1 + index / 4);
    for (uint32_t i = 0; i < far->count && far->items[i].distance <= direct.distance; i++)
        for (uint32_t j = 0; j < index; j++)
            common += links->items[j].node == far->items[i].node;
    return common > 0;
}

/* A full node drops its longest link that has a detour. Returns whether the node has room. */
static bool make_room(const struct layer *layer, uint32_t node)
{
    const struct gf_vectors_links *links = links_of(layer, node);

    if (room_of(layer, node) > 0)
        return true;
    for (uint32_t i = links->count - 1; i > 0; i--) {
        if (has_detour(layer, links, i)) {
            link_remove(layer, node, links->items[i].node);
            return true;
        }
    }
    return false;
}

/* Leads one link of `full` through `node`: the one whose other end loses least by that. */
static void split_link(const struct layer *layer, uint32_t full, uint32_t node)
{
    const struct gf_vectors_links *links = links_of(layer, full);
    uint32_t other = links->items[0].node;
    float least = INFINITY;

    for (uint32_t i = 0; i < links->count; i++) {
        float loss = between(layer, node, links->items[i].node) - links->items[i].distance;

        if (loss < least) {
            least = loss;
            other = links->items[i].node;
        }
    }
    link_remove(layer, full, other);
    link_add(layer, node, full);
    if (!are_linked(layer, node, other))
        link_add(layer, node, other);
}

/* The paper's heuristic: whether a neighbour of `node` is nearer to the candidate than `node`. */
static bool is_covered(const struct layer *layer, uint32_t node, struct gf_vectors_hit candidate)
{
    const struct gf_vectors_links *links = links_of(layer, node);
    float distance = (float)candidate.distance;

    for (uint32_t i = 0; i < links->count && links->items[i].distance <= distance; i++)
        if (between(layer, links->items[i].node, candidate.number) < distance)
            return true;
    return false;
}

static void attach(const struct layer *layer, uint32_t node, uint32_t neighbour)
{
    if (make_room(layer, neighbour))
        link_add(layer, node, neighbour);
    else
        split_link(layer, neighbour, node);
}

/* Seeks M links in different directions. One node can cover all others, as the origin does among
 * unit vectors, so the nearest candidates fill up to half of that. */
static void choose_neighbours(const struct layer *layer, uint32_t node,
                              const struct gf_vectors_hits *candidates)
{
    const struct gf_vectors_links *links = links_of(layer, node);
    const struct gf_vectors_hit *items = candidates->items;
    uint32_t m = layer->vectors->options.m;

    for (uint32_t i = 0; i < candidates->count && links->count < m; i++)
        if (!are_linked(layer, node, items[i].number) && !is_covered(layer, node, items[i]))
            attach(layer, node, items[i].number);
    for (uint32_t i = 0; i < candidates->count && links->count < m / 2; i++)
        if (!are_linked(layer, node, items[i].number))
            attach(layer, node, items[i].number);
}

/* Links the node on the layers from `level` down. */
static bool add_to_layers(const struct gf_vectors *vectors, uint32_t node, uint32_t level,
                          struct gf_pace *pace)
{
    struct gf_budget budget = gf_budget_unlimited(pace);
    struct gf_vectors_walk walk = {
        .vectors = vectors,
        .budget = &budget,
        .target = gf_vectors_node(vectors, node)->vector,
        .finds_dead = true,
        .layer = level,
        .ef = vectors->options.ef_construction,
        .visits_max = GF_VECTORS_SEEN_MAX,
    };

    gf_vectors_descend(&walk);
    do {
        struct layer layer = {.vectors = vectors, .budget = &budget, .number = walk.layer};
        struct gf_vectors_hits candidates;

        gf_vectors_walk(&walk, &candidates);
        if (gf_budget_is_open(&budget)) {
            choose_neighbours(&layer, node, &candidates);
            walk.start = candidates.items[0].number;
        }
        gf_vectors_hits_deinit(&candidates, &budget);
    } while (walk.layer-- > 0);
    return gf_budget_is_open(&budget);
}

bool gf_vectors_graph_add(struct gf_vectors *vectors, uint32_t node, struct gf_pace *pace)
{
    uint32_t level = gf_vectors_node(vectors, node)->level;
    uint32_t top = vectors->start ? gf_vectors_node(vectors, vectors->start)->level : 0;

    if (vectors->start && !add_to_layers(vectors, node, level < top ? level : top, pace))
        return false;
    if (!vectors->start || level > top)
        vectors->start = node;
    return true;
}

void gf_vectors_graph_link(struct gf_vectors *vectors, uint32_t node, struct gf_vectors_end other,
                           struct gf_pace *pace)
{
    struct gf_budget budget = gf_budget_unlimited(pace);
    struct layer layer = {.vectors = vectors, .budget = &budget, .number = other.layer};
    uint32_t room = room_of(&layer, other.node) > 0 ? 1 : 2; /* for a link that is split */

    if (room_of(&layer, node) >= room && !are_linked(&layer, node, other.node))
        attach(&layer, node, other.node);
}

/* Ties neighbour number `index` of a removed node to the nearest earlier one that can take it. */
static void reconnect(const struct layer *layer, const struct gf_vectors_links *orphans,
                      uint32_t index)
{
    uint32_t node = orphans->items[index].node;
    struct gf_vectors_link nearest[GF_VECTORS_LINKS_MAX];

    for (uint32_t i = 0; i < index; i++)
        insert_sorted(nearest, i, orphans->items[i].node,
                      between(layer, node, orphans->items[i].node));
    for (uint32_t i = 0; i < index; i++) {
        if (are_linked(layer, node, nearest[i].node))
            return;
        if (make_room(layer, nearest[i].node)) {
            link_add(layer, node, nearest[i].node);
            return;
        }
    }
    if (room_of(layer, node) >= 2)
        split_link(layer, nearest[0].node, node);
}

/* Gives a node with few links a new one, to the nearest of `others`. Without this, many removals
 * would thin the graph to a tree. */
static void replenish(const struct layer *layer, uint32_t node,
                      const struct gf_vectors_links *others)
{
    struct gf_vectors_link nearest = {.distance = INFINITY};

    for (uint32_t i = 0; i < others->count; i++) {
        struct gf_vectors_link link = {.node = others->items[i].node};

        if (link.node == node || room_of(layer, link.node) == 0 ||
            are_linked(layer, node, link.node))
            continue;
        link.distance = between(layer, node, link.node);
        if (link.distance < nearest.distance)
            nearest = link;
    }
    if (nearest.node)
        link_add(layer, node, nearest.node);
}

/* The neighbours become a tree, whose root is the nearest one. Paths that led through the node now
 * lead through the tree. */
static void remove_from_layer(const struct layer *layer, uint32_t node)
{
    struct gf_vectors_links *orphans = links_of(layer, node);

    for (uint32_t i = 0; i < orphans->count; i++)
        end_remove(layer, orphans->items[i].node, node);
    for (uint32_t i = 1; i < orphans->count; i++)
        reconnect(layer, orphans, i);
    for (uint32_t i = 0; i < orphans->count; i++)
        if (links_of(layer, orphans->items[i].node)->count < layer->vectors->options.m * 3 / 4)
            replenish(layer, orphans->items[i].node, orphans);
    orphans->count = 0;
}

static bool is_in_graph(const struct gf_vectors *vectors, uint32_t node)
{
    return !gf_vectors_node_is_free(vectors, node) &&
           !gf_vectors_bits_have(&vectors->unlinked, node);
}

/* Who takes over as the start: a neighbour on the highest layer, or else any node. */
static uint32_t next_start(const struct gf_vectors *vectors, struct gf_pace *pace)
{
    uint32_t node = vectors->node_numbers.highest;

    for (uint32_t layer = gf_vectors_node(vectors, vectors->start)->level + 1; layer-- > 0;)
        if (gf_vectors_links(vectors, vectors->start, layer)->count > 0)
            return gf_vectors_links(vectors, vectors->start, layer)->items[0].node;
    for (; node && (node == vectors->start || !is_in_graph(vectors, node)); node--)
        gf_pace_step(pace, 1);
    return node;
}

void gf_vectors_graph_remove(struct gf_vectors *vectors, uint32_t node, struct gf_pace *pace)
{
    struct gf_budget budget = gf_budget_unlimited(pace);
    struct layer layer = {.vectors = vectors, .budget = &budget};

    if (vectors->start == node)
        vectors->start = next_start(vectors, pace);
    for (; layer.number <= gf_vectors_node(vectors, node)->level; layer.number++)
        remove_from_layer(&layer, node);
}
