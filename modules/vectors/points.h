/* The graph without documents: points, numbered from 1 without gaps, with a vector and a label.
 *
 * Unlike a field, points are linked and unlinked at once. So the graph is a function of the calls
 * that were made, on every processor, and it can be saved. A change must overlap nothing else.
 */
#pragma once

#include "modules/vectors/vectors.h"

#define GF_POINTS_MAX (UINT32_MAX - 2)

struct gf_defrag_walk;
struct gf_points;

struct gf_point {
    const char *data; /* its vector */
    void *label;      /* a block of gf_alloc(GF_MEMORY_DATA), which the point owns */
    uint32_t level;   /* its highest layer */
};

/* The links of a point on one layer are bytes: an array of these, the shortest first. */
struct gf_point_link {
    uint32_t number;
    float distance;
};

/* gf_points_create - `m` as in gf_vectors_options. With INT8 and COSINE, FLOAT32 or BITS, the space
 * may have GF_VECTOR_PRODUCT_DIM_MAX elements. */
struct gf_points *gf_points_create(const struct gf_vector_space *space, uint32_t m);

/* gf_points_destroy_slice - frees up to `budget` points. Returns whether all is freed. */
bool gf_points_destroy_slice(struct gf_points *points, uint64_t budget);

/* gf_points_copy - NULL without memory. */
struct gf_points *gf_points_copy(const struct gf_points *points, struct gf_pace *pace);

/* gf_points_defrag - one step of a walk (core/defrag.h); true at the end. It uses cursor[0]. */
bool gf_points_defrag(struct gf_points *points, struct gf_defrag_walk *walk);

uint32_t gf_points_count(const struct gf_points *points);
size_t gf_points_memory(const struct gf_points *points);
struct gf_point gf_points_at(const struct gf_points *points, uint32_t number);
struct gf_bytes gf_points_links(const struct gf_points *points, uint32_t number, uint32_t layer);

/* gf_points_start - where walks begin: as a rule, a point of the highest layer. */
uint32_t gf_points_start(const struct gf_points *points);

/* ---- changes --------------------------------------------------------------------------------- */

/* gf_points_add - adds a point behind the last, and links it.
 *
 * point      its vector is copied, and its level is ignored
 * seed       decides the level
 * ef         as ef_construction
 * Returns    false without memory. The label is freed then, and only links may have changed.
 */
bool gf_points_add(struct gf_points *points, struct gf_point point, uint64_t seed, uint32_t ef,
                   struct gf_pace *pace);

/* gf_points_add_unlinked - the same for a point whose level and neighbours are known. */
bool gf_points_add_unlinked(struct gf_points *points, struct gf_point point);

/* gf_points_link - links the last point to an earlier one, if both are on the layer. Where a point
 * has no room for all such links, some are left out. */
void gf_points_link(struct gf_points *points, uint32_t other, uint32_t layer, struct gf_pace *pace);

/* gf_points_remove - the last point gets the number of the removed one. Needs no memory. */
void gf_points_remove(struct gf_points *points, uint32_t number, struct gf_pace *pace);

/* gf_points_relabel - frees the old label. */
void gf_points_relabel(struct gf_points *points, uint32_t number, void *label);

/* gf_points_watch - `relinked` hears of each change to the links of a point that stays; or NULL. */
void gf_points_watch(struct gf_points *points,
                     void (*relinked)(void *watcher, uint32_t number, uint32_t layer),
                     void *watcher);

/* ---- searching ------------------------------------------------------------------------------- */

struct gf_points_query {
    const char *data;
    const struct gf_vectors_filter *filter; /* only `has` is called, with a number; or NULL */
    uint64_t ef;                            /* how many points to find */
    uint64_t visits_max;                    /* beside the first point */
};

/* gf_points_walk - finds near points, the nearest first.
 *
 * Returns    false if the query asks for more than a walk can do: then only a scan finds all
 * Owner      gives `ret_hits` in any case
 */
bool gf_points_walk(const struct gf_points *points, const struct gf_points_query *query,
                    struct gf_budget *budget, struct gf_vectors_hits *ret_hits);

/* ---- loading: any arguments may come, and gf_points_finish says whether they made sense ------ */

/* gf_points_put - replaces a point, or adds one behind the last; it has no links. After false, the
 * label is freed and nothing has changed. */
bool gf_points_put(struct gf_points *points, uint32_t number, struct gf_point point);
bool gf_points_put_links(struct gf_points *points, uint32_t number, uint32_t layer,
                         struct gf_bytes links);
/* gf_points_pop - removes the last point, but not the links that lead to it. */
void gf_points_pop(struct gf_points *points);
bool gf_points_finish(struct gf_points *points, uint32_t start);
