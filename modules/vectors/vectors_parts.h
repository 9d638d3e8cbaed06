/* The inside of a vector field, for the files of this room.
 *
 * A node is a distinct vector. An entry says that a document has the vector of a node. Nodes and
 * entries are numbered from 1, and 0 ends a list.
 *
 * The nodes of an HNSW field go through these states. Only gf_vectors_tend takes the double arrows.
 *
 *     free <--> unlinked ==> linked <--> dead ==> free
 *
 * So a paused search may find that a node has been freed, but never that its number is used again.
 */
#pragma once

#include <math.h>

#include "core/random.h"
#include "modules/vectors/bits.h"
#include "modules/vectors/vectors.h"

#define GF_VECTORS_M_MIN 8u /* with fewer links, removals tear the graph apart */
#define GF_VECTORS_LINKS_MAX (2 * GF_VECTORS_M_MAX)
#define GF_VECTORS_EF_MAX 4096u
#define GF_VECTORS_LEVEL_MAX 15u

struct gf_vectors_link {
    uint32_t node;
    float distance;
};

/* A node's links on one layer, the shortest first. The other node has the same link. */
struct gf_vectors_links {
    uint32_t count;
    struct gf_vectors_link items[];
};

struct gf_vectors_node {
    struct gf_vector vector; /* owns its data; NULL in a free node */
    char *layers;            /* a gf_vectors_links for each layer from 0 to `level`; owned */
    uint32_t level;
    uint32_t first_entry;
    union {
        struct {
            uint32_t hash;
            uint32_t next; /* in its bucket, or among the free nodes */
        };
        void *label; /* of a point (points.h); owned */
    };
};

struct gf_vectors_entry {
    uint32_t document;
    uint32_t node;
    uint32_t next; /* of the document, or among the free entries */
    uint32_t next_of_node;
    uint32_t previous_of_node;
};

/* Which numbers are in use. */
struct gf_vectors_numbers {
    uint32_t count;
    uint32_t highest; /* that was ever used */
    uint32_t first_free;
};

struct gf_vectors {
    struct gf_vectors_options options;
    size_t vector_size;
    uint32_t vector_steps; /* the work of reading one vector */
    uint64_t hash_seed;
    uint64_t level_seed;

    struct gf_vectors_array documents; /* uint32_t: the first entry */
    struct gf_vectors_array entries;
    struct gf_vectors_array nodes;
    struct gf_vectors_array buckets; /* uint32_t: the first node; from 0 to node_numbers.highest */
    struct gf_vectors_numbers entry_numbers;
    struct gf_vectors_numbers node_numbers;
    size_t nodes_memory; /* of their vectors and links */
    uint32_t start;      /* the node where walks begin: HNSW's entry point */

    struct gf_vectors_bits unlinked; /* nodes that are not in the graph, or only partly */
    struct gf_vectors_bits dead;     /* nodes of the graph without an entry */
    uint32_t tended;                 /* the node that gf_vectors_tend has taken last ... */
    bool is_tending;                 /* ... and is paused at */

    void (*relinked)(void *watcher, uint32_t node, uint32_t layer); /* after a change; or NULL */
    void *watcher;
};

/* gf_vectors_init - as gf_vectors_create, in the caller's memory. */
void gf_vectors_init(struct gf_vectors *vectors, const struct gf_vectors_options *options,
                     uint64_t seed);

/* gf_vectors_draw_level - each layer has one in M of the nodes of the layer below. */
static inline uint32_t gf_vectors_draw_level(const struct gf_vectors *vectors, uint64_t *seed)
{
    uint32_t level = 0;

    while (level < GF_VECTORS_LEVEL_MAX && gf_random_next(seed) % vectors->options.m == 0)
        level++;
    return level;
}

static inline struct gf_vectors_node *gf_vectors_node(const struct gf_vectors *vectors,
                                                      uint32_t number)
{
    return gf_vectors_array_at(&vectors->nodes, number);
}

static inline bool gf_vectors_node_is_free(const struct gf_vectors *vectors, uint32_t number)
{
    return !gf_vectors_node(vectors, number)->vector.data;
}

static inline struct gf_vectors_entry *gf_vectors_entry(const struct gf_vectors *vectors,
                                                        uint32_t number)
{
    return gf_vectors_array_at(&vectors->entries, number);
}

static inline uint32_t gf_vectors_first_entry(const struct gf_vectors *vectors, uint32_t document)
{
    if (!gf_vectors_array_has(&vectors->documents, document))
        return 0;
    return *(uint32_t *)gf_vectors_array_at(&vectors->documents, document);
}

/* With the count, 2M - 1 links just fit a round size. */
static inline uint32_t gf_vectors_links_max(const struct gf_vectors *vectors)
{
    return 2 * vectors->options.m - 1;
}

static inline size_t gf_vectors_layer_size(const struct gf_vectors *vectors)
{
    return sizeof(struct gf_vectors_links) +
           gf_vectors_links_max(vectors) * sizeof(struct gf_vectors_link);
}

static inline struct gf_vectors_links *gf_vectors_links(const struct gf_vectors *vectors,
                                                        uint32_t node, uint32_t layer)
{
    return (void *)(gf_vectors_node(vectors, node)->layers +
                    layer * gf_vectors_layer_size(vectors));
}

/* gf_vectors_links_find - the index of the link to `node`, or the count. */
static inline uint32_t gf_vectors_links_find(const struct gf_vectors_links *links, uint32_t node)
{
    uint32_t at = 0;

    while (at < links->count && links->items[at].node != node)
        at++;
    return at;
}

static inline void gf_vectors_tell_relinked(const struct gf_vectors *vectors, uint32_t node,
                                            uint32_t layer)
{
    if (vectors->relinked)
        vectors->relinked(vectors->watcher, node, layer);
}

/* gf_vectors_measure - the distance to a node; infinite if it is free. May pause, and end the
 * budget. */
static inline double gf_vectors_measure(const struct gf_vectors *vectors, struct gf_vector from,
                                        uint32_t node, struct gf_budget *budget)
{
    gf_budget_step(budget, vectors->vector_steps);
    if (gf_vectors_node_is_free(vectors, node))
        return INFINITY;
    return gf_vector_distance(&vectors->options.space, from,
                              gf_vectors_node(vectors, node)->vector);
}
