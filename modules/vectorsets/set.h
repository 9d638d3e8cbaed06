/* A vector set: its elements as the points of a graph, and the order of their names. */
#pragma once

#include "modules/vectorsets/order.h"

#define GF_VSET_EF_DEFAULT 200u /* candidates that an insertion keeps */

struct gf_tap;

/* Invariants (gf_vset_check walks them):
 *   `order` has each point's number once, and names ascend strictly in it
 *   `digest` and `attributes_count` are the sums over all elements
 */
struct gf_vset {
    struct gf_vset_shape shape;
    struct gf_points *points; /* owned; NULL only in a draft that has no shape yet */
    struct gf_vset_order order;
    uint64_t puts_count; /* vectors that were ever put; it seeds the level of the next one */
    uint64_t digest;
    uint32_t attributes_count; /* elements that have some */
    struct gf_tap *tap;        /* borrowed; or NULL (type.h) */
};

/* gf_vset_create - `shape` is valid; or NULL, and gf_vset_shape_set follows. */
struct gf_vset *gf_vset_create(const struct gf_vset_shape *shape);
void gf_vset_shape_set(struct gf_vset *set, const struct gf_vset_shape *shape);

/* gf_vset_destroy_slice - frees about `budget` elements. Returns whether all is freed. */
bool gf_vset_destroy_slice(struct gf_vset *set, uint64_t budget);
void gf_vset_destroy(struct gf_vset *set, struct gf_pace *pace);

/* gf_vset_copy - NULL without memory. */
struct gf_vset *gf_vset_copy(const struct gf_vset *set, struct gf_pace *pace);

/* gf_vset_defrag - one step of a walk (core/defrag.h); true at the end. */
bool gf_vset_defrag(struct gf_vset *set, struct gf_defrag_walk *walk);

static inline uint32_t gf_vset_count(const struct gf_vset *set)
{
    return set->points ? gf_points_count(set->points) : 0;
}

/* gf_vset_at - `number` is from 1 to the count. */
static inline struct gf_vset_element gf_vset_at(const struct gf_vset *set, uint32_t number)
{
    return gf_vset_element_at(set->points, number);
}

size_t gf_vset_memory(const struct gf_vset *set);

/* gf_vset_steps - about the work of looking at each element once. */
uint64_t gf_vset_steps(const struct gf_vset *set);

/* gf_vset_find - the number of the element, or 0. */
uint32_t gf_vset_find(const struct gf_vset *set, struct gf_bytes name);

/* gf_vset_put - adds an element, or replaces the one of that name, whose number stays.
 *
 * element    its vector is clean (quantize.h); it may point into the set
 * ef         candidates that the insertion keeps
 * Returns    the number; or 0 without memory, and then no element has changed
 */
uint32_t gf_vset_put(struct gf_vset *set, const struct gf_vset_element *element, uint32_t ef,
                     struct gf_pace *pace);

/* gf_vset_add_unlinked - adds an element of a new name, as gf_points_add_unlinked. After false, the
 * set can only be freed. */
bool gf_vset_add_unlinked(struct gf_vset *set, const struct gf_vset_element *element,
                          uint32_t level, struct gf_pace *pace);

/* gf_vset_relabel - changes all of an element but its name and direction. False without memory. */
bool gf_vset_relabel(struct gf_vset *set, uint32_t number, const struct gf_vset_element *element,
                     struct gf_pace *pace);

/* gf_vset_remove - the last element gets the number of the removed one. */
void gf_vset_remove(struct gf_vset *set, uint32_t number, struct gf_pace *pace);

/* gf_vset_load, gf_vset_pop - as gf_points_put and gf_points_pop. After false, the set can only be
 * freed. */
bool gf_vset_load(struct gf_vset *set, uint32_t number, const struct gf_vset_element *element,
                  uint32_t level);
void gf_vset_pop(struct gf_vset *set);

void gf_vset_check(const struct gf_vset *set);
