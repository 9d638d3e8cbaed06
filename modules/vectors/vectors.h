/* The vectors of one field of an index, by document number, and the search for the nearest.
 *
 * Searches change nothing, so any number of them may be paused at once. A change may pause too, but
 * must not overlap a search or another change. The counts may be read at any time.
 *
 * A change leaves the graph alone. gf_vectors_tend catches up with it, and may overlap both.
 */
#pragma once

#include "modules/budget.h"
#include "modules/vectors/space.h"

#define GF_VECTORS_M_DEFAULT 16u
#define GF_VECTORS_M_MAX 64u
#define GF_VECTORS_EF_CONSTRUCTION_DEFAULT 200u
#define GF_VECTORS_EF_RUNTIME_DEFAULT 128u
#define GF_VECTORS_EPSILON_DEFAULT 0.01

/* The numbers tune HNSW. Any value is allowed: 0 is the default, and extremes are clamped. */
struct gf_vectors_options {
    struct gf_vector_space space;
    bool hnsw;                /* false: FLAT, where every search is an exact scan */
    uint32_t m;               /* links that a new node seeks */
    uint32_t ef_construction; /* candidates that an insertion keeps */
    uint32_t ef_runtime;      /* candidates that a search keeps */
    double epsilon;           /* how far a range search looks beyond its radius, as a fraction */
};

enum gf_vectors_result {
    GF_VECTORS_OK,
    GF_VECTORS_WRONG_SIZE,
    GF_VECTORS_NOT_FINITE,
    GF_VECTORS_STOPPED, /* a change found no memory; or the budget of a search has ended */
};

struct gf_vectors;

/* gf_vectors_create - an empty field, or NULL without memory. `seed` keys a hash table. */
struct gf_vectors *gf_vectors_create(const struct gf_vectors_options *options, uint64_t seed);

/* gf_vectors_destroy - frees the field, with pauses. NULL is fine for both. */
void gf_vectors_destroy(struct gf_vectors *vectors, struct gf_pace *pace);

/* gf_vectors_set - replaces the vectors of a document. A vector that the field has already costs
 * only a look-up.
 *
 * data       any number of vectors, end to end; borrowed during the call and its pauses
 * Returns    unless GF_VECTORS_OK, the document keeps the vectors that it had
 */
enum gf_vectors_result gf_vectors_set(struct gf_vectors *vectors, uint32_t document,
                                      struct gf_bytes data, struct gf_pace *pace);

/* gf_vectors_remove - removes the vectors of a document, if it has any. Needs no memory. */
void gf_vectors_remove(struct gf_vectors *vectors, uint32_t document, struct gf_pace *pace);

/* What gf_vectors_tend has yet to do, in distinct vectors. */
struct gf_vectors_backlog {
    uint64_t unlinked_count; /* not in the graph yet: searches scan them */
    uint64_t dead_count;     /* still in the graph, and in memory, but of no document */
};

struct gf_vectors_backlog gf_vectors_backlog(const struct gf_vectors *vectors);

/* gf_vectors_tend - takes one dead vector out of the graph, or else links one. One call runs at a
 * time. Returns false if there is nothing to do, or no memory for it. */
bool gf_vectors_tend(struct gf_vectors *vectors, struct gf_pace *pace);

/* gf_vectors_count - the vectors of all documents. */
uint32_t gf_vectors_count(const struct gf_vectors *vectors);

/* gf_vectors_memory - the bytes that the field holds; they are booked as GF_MEMORY_DATA. */
size_t gf_vectors_memory(const struct gf_vectors *vectors);

#define GF_VECTORS_NONE UINT32_MAX

/* The documents that a search may find. They need not have vectors. */
struct gf_vectors_filter {
    const void *context;
    uint32_t count;
    bool (*has)(const void *context, uint32_t document);
    /* The lowest document that is at least `from`, or GF_VECTORS_NONE. */
    uint32_t (*next)(const void *context, uint32_t from);
};

struct gf_vectors_query {
    struct gf_bytes vector;
    const struct gf_vectors_filter *filter; /* NULL: all documents */
    bool is_range;                          /* all within `radius`, instead of the nearest `k` */
    bool exact;                             /* scan, even if there is a graph */
    uint32_t k;
    double radius;       /* inclusive */
    uint32_t ef_runtime; /* 0: the field's */
    double epsilon;      /* 0: the field's */
};

struct gf_vectors_hit {
    double distance; /* of the document's nearest vector */
    uint32_t number; /* of the document */
};

struct gf_vectors_hits {
    struct gf_vectors_hit *items;
    uint32_t count;
    uint32_t capacity;
};

/* gf_vectors_search - finds documents, each once, ordered by distance and then by number. It finds
 * `k` whenever the filter has that many with a vector. Which of several equally distant documents
 * make the cut is not defined.
 *
 * Owner      gives `ret_hits`, which is empty unless GF_VECTORS_OK; the budget counts its bytes
 */
enum gf_vectors_result gf_vectors_search(const struct gf_vectors *vectors,
                                         const struct gf_vectors_query *query,
                                         struct gf_budget *budget,
                                         struct gf_vectors_hits *ret_hits);

void gf_vectors_hits_deinit(struct gf_vectors_hits *hits, struct gf_budget *budget);
