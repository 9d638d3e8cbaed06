/* A large array: blocks in a B+ tree, ordered by the index from which each of them counts.
 *
 *     tree     [ 0 | 112 | 90000 ]
 *                |    |      |
 *     blocks   a b c  x y    gap z        a value of more than 512 bytes is far: on its own
 *
 * A block that overflows is halved. At its end a new one is begun instead, so appending leaves full
 * blocks. Neighbours that have become small are joined.
 */
#pragma once

#include "core/defrag.h"
#include "core/pace.h"
#include "modules/arrays/block.h"

struct gf_tap;

/* Invariants (gf_array_tree_check walks them): no block is empty or beyond its limits, and none
 * counts from before the end of the one before it. */
struct gf_array_tree {
    struct gf_id_tree blocks; /* struct gf_array_block; each owns its data and its far values */
    uint64_t count;           /* of elements */
    uint64_t size;            /* bytes allocated for the data of blocks, and for far values */
    uint64_t cursor;          /* where ARINSERT writes next; UINT64_MAX: nowhere */
    struct gf_tap *tap;       /* borrowed; or NULL */
};

struct gf_array_tree *gf_array_tree_create(void);
void gf_array_tree_destroy(struct gf_array_tree *tree);

/* gf_array_tree_destroy_slice - frees about `budget` elements. True: the tree is gone. */
bool gf_array_tree_destroy_slice(struct gf_array_tree *tree, uint64_t budget);

/* gf_array_tree_seek - the first block that ends after `index`. */
struct gf_id_cursor gf_array_tree_seek(const struct gf_array_tree *tree, uint64_t index);

/* gf_array_tree_put - false: there is no memory, and no element has changed. */
bool gf_array_tree_put(struct gf_array_tree *tree, uint64_t index, struct gf_bytes text);

/* gf_array_tree_put_far - the same. The tree owns `far` if it returns true. */
bool gf_array_tree_put_far(struct gf_array_tree *tree, uint64_t index, struct gf_packed_far *far);

/* gf_array_tree_remove - does not pause once the tree is empty. */
void gf_array_tree_remove(struct gf_array_tree *tree, struct gf_array_range range,
                          struct gf_pace *pace);

/* gf_array_tree_rotate - numbers the elements from 0: those from `pivot` on, and then the others.
 * Neither part has an empty index between two elements. No value is copied. */
void gf_array_tree_rotate(struct gf_array_tree *tree, uint64_t pivot, struct gf_pace *pace);

/* gf_array_tree_defrag - returns whether the walk has reached the end. */
bool gf_array_tree_defrag(struct gf_array_tree *tree, struct gf_defrag_walk *walk);

void gf_array_tree_check(const struct gf_array_tree *tree);
