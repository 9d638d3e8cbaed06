/* An array in either of its forms, as commands read and change it.
 *
 *     small    object --> one block, without far values | fe, and the cursor as a gap
 *     large    object --> struct gf_array_tree
 *
 * A cursor of 0 takes no bytes. A new or overflowing array is built as a tree that no key has yet;
 * gf_array_store then chooses its form. No answer but that of MEMORY USAGE depends on the form.
 */
#pragma once

#include "modules/arrays/tree.h"
#include "modules/place.h"

struct gf_array {
    struct gf_place place;       /* only for changes */
    struct gf_object *object;    /* borrowed; NULL: the key is missing, and the array is empty */
    struct gf_array_tree *tree;  /* the object's, or else owned; NULL: the array is `small` */
    struct gf_array_block small; /* its data is the object's */
    uint64_t cursor;             /* where ARINSERT writes next; UINT64_MAX: nowhere */
};

/* gf_array_of - `object` is an array, or NULL. */
struct gf_array gf_array_of(const struct gf_object *object);

static inline uint64_t gf_array_count(const struct gf_array *array)
{
    return array->tree ? array->tree->count : array->small.count;
}

/* gf_array_length - the highest index in use, plus 1. */
uint64_t gf_array_length(const struct gf_array *array);

/* gf_array_steps - about how much of gf_exec_pause it takes to read up to `count` elements. */
uint64_t gf_array_steps(const struct gf_array *array, uint64_t count);

/* gf_array_find - false: the index is empty. */
bool gf_array_find(const struct gf_array *array, uint64_t index, struct gf_packed_view *ret_value);

/* ---- walking --------------------------------------------------------------------------------- */

struct gf_array_element {
    uint64_t index;
    struct gf_packed_view value;
};

/* Valid until the array changes. A block is read from its front, so its places are noted first. */
struct gf_array_walk {
    const struct gf_array_tree *tree; /* or NULL */
    struct gf_id_cursor next_block;
    struct gf_array_range range;
    bool is_backward;
    uint32_t count; /* of places */
    uint32_t done;
    struct {
        uint64_t index;
        const char *value;
    } places[GF_ARRAY_BLOCK_COUNT_MAX];
};

/* gf_array_walk_init - from range.first to range.last: backward if that is the lower one. */
void gf_array_walk_init(struct gf_array_walk *walk, const struct gf_array *array,
                        struct gf_array_range range);
bool gf_array_walk_next(struct gf_array_walk *walk, struct gf_array_element *ret_element);

static inline struct gf_array_range gf_array_range_ascending(struct gf_array_range range)
{
    return range.first <= range.last ? range : (struct gf_array_range){range.last, range.first};
}

/* gf_array_range_count - how many indexes it has, in either direction. */
static inline uint64_t gf_array_range_count(struct gf_array_range range)
{
    range = gf_array_range_ascending(range);
    return range.last - range.first + 1;
}

/* ---- changing: gf_array_store must follow ---------------------------------------------------- */

/* gf_array_put - false: there is no memory, and no element has changed. */
bool gf_array_put(struct gf_array *array, uint64_t index, struct gf_bytes text);

/* gf_array_remove - `range` ascends. It does not pause once the array is empty. */
void gf_array_remove(struct gf_array *array, struct gf_array_range range, struct gf_pace *pace);

/* gf_array_enlarge - gives the array a tree, if it has none. False: there is no memory. */
bool gf_array_enlarge(struct gf_array *array);

/* gf_array_store - brings the key up to date; an empty array loses its key. False: there was no
 * memory, and some of the changes are lost. Only `object` may be used afterwards. */
bool gf_array_store(struct gf_array *array, uint64_t now_ms);

/* gf_array_value_of - a value as gf_keyspace_take gives one, in the form that fits. It takes the
 * tree, which is not empty. */
struct gf_value gf_array_value_of(struct gf_array_tree *tree);
