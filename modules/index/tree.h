/* An ordered set of pairs of a 64-bit key and a 32-bit id: a B+ tree that counts.
 *
 * An index orders all it has with it: numbers, positions, expiries, hashes of keys, and terms.
 * Unlike the tree of sorted sets, it has entries of one size, and survives a lack of memory.
 */
#pragma once

#include "core/pace.h"

#define GF_TREE_WIDTH 83u /* a leaf has 1 KiB */

struct gf_tree_node {
    struct gf_tree_node *next, *previous; /* on its level */
    uint32_t count;
    uint32_t height;              /* 0: a leaf */
    uint64_t keys[GF_TREE_WIDTH]; /* above the leaves: the first pair of each child */
    uint32_t ids[GF_TREE_WIDTH];
    struct gf_tree_child {
        struct gf_tree_node *node; /* owned */
        uint64_t count;            /* of its pairs */
    } children[];                  /* not in leaves */
};

/* Zeroed: empty. */
struct gf_tree {
    struct gf_tree_node *root;
    uint64_t count;
};

/* A pair to look for. Pairs with equal keys are ordered by their ids, or else by `compare`. */
struct gf_tree_probe {
    uint64_t key;
    uint32_t id;
    int (*compare)(const struct gf_tree_probe *probe, uint32_t id); /* < 0: the probe is first */
};

/* A pair in a tree, until the tree changes. */
struct gf_tree_cursor {
    const struct gf_tree_node *leaf; /* NULL: there is no such pair */
    uint32_t at;
};

/* gf_tree_add - it may be there already. Returns false without memory. For `held`, see held.h. */
bool gf_tree_add(struct gf_tree *tree, const struct gf_tree_probe *probe, size_t *held);
/* gf_tree_remove - it need not be there. */
void gf_tree_remove(struct gf_tree *tree, const struct gf_tree_probe *probe, size_t *held);
void gf_tree_deinit(struct gf_tree *tree, size_t *held, struct gf_pace *pace);

/* gf_tree_seek - the first pair that is not before the probe. */
struct gf_tree_cursor gf_tree_seek(const struct gf_tree *tree, const struct gf_tree_probe *probe);
/* gf_tree_rank - the number of pairs with a lower key. */
uint64_t gf_tree_rank(const struct gf_tree *tree, uint64_t key);
struct gf_tree_cursor gf_tree_at(const struct gf_tree *tree, uint64_t rank);

static inline uint64_t gf_tree_key(struct gf_tree_cursor cursor)
{
    return cursor.leaf->keys[cursor.at];
}

static inline uint32_t gf_tree_id(struct gf_tree_cursor cursor)
{
    return cursor.leaf->ids[cursor.at];
}

static inline void gf_tree_next(struct gf_tree_cursor *cursor)
{
    if (++cursor->at == cursor->leaf->count)
        *cursor = (struct gf_tree_cursor){.leaf = cursor->leaf->next};
}

static inline void gf_tree_previous(struct gf_tree_cursor *cursor)
{
    if (cursor->at-- > 0)
        return;
    cursor->leaf = cursor->leaf->previous;
    cursor->at = cursor->leaf ? cursor->leaf->count - 1 : 0;
}

void gf_tree_check(const struct gf_tree *tree);
