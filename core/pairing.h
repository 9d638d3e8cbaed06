/* An intrusive pairing heap: a pointer to its first node, or NULL. Nothing is allocated.
 *
 * Source: Fredman, Sedgewick, Sleator, Tarjan: The Pairing Heap, Algorithmica 1, 1986.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "core/assert.h"

/* Embedded in its owner. Zeroed: in no heap. */
struct gf_pairing {
    struct gf_pairing *child;   /* the first of those that come later ... */
    struct gf_pairing *sibling; /* ... and the next of them */
    struct gf_pairing **from;   /* the pointer that leads to this one */
};

typedef bool gf_pairing_is_before(const struct gf_pairing *a, const struct gf_pairing *b);

static inline void gf_pairing_link(struct gf_pairing **from, struct gf_pairing *node)
{
    *from = node;
    if (node)
        node->from = from;
}

static inline struct gf_pairing *gf_pairing_join(struct gf_pairing *a, struct gf_pairing *b,
                                                 gf_pairing_is_before *is_before)
{
    struct gf_pairing *first, *later;

    if (!a || !b)
        return a ? a : b;
    first = is_before(b, a) ? b : a;
    later = first == a ? b : a;
    gf_pairing_link(&later->sibling, first->child);
    gf_pairing_link(&first->child, later);
    return first;
}

/* Joins siblings in pairs, and then the pairs. That keeps the heap shallow. */
static inline struct gf_pairing *gf_pairing_join_all(struct gf_pairing *rest,
                                                     gf_pairing_is_before *is_before)
{
    struct gf_pairing *pairs = NULL, *all = NULL;

    while (rest) {
        struct gf_pairing *one = rest, *other = rest->sibling;

        rest = other ? other->sibling : NULL;
        one->sibling = NULL;
        if (other)
            other->sibling = NULL;
        one = gf_pairing_join(one, other, is_before);
        one->sibling = pairs;
        pairs = one;
    }
    while (pairs) {
        struct gf_pairing *pair = pairs;

        pairs = pair->sibling;
        pair->sibling = NULL;
        all = gf_pairing_join(all, pair, is_before);
    }
    return all;
}

static inline void gf_pairing_push(struct gf_pairing **heap, struct gf_pairing *node,
                                   gf_pairing_is_before *is_before)
{
    GF_ASSERT(!node->child);
    GF_ASSERT(!node->sibling);
    gf_pairing_link(heap, gf_pairing_join(*heap, node, is_before));
}

/* gf_pairing_remove - any node; the first of its children takes its place. Returns the node. */
static inline struct gf_pairing *gf_pairing_remove(struct gf_pairing *node,
                                                   gf_pairing_is_before *is_before)
{
    struct gf_pairing *heir = gf_pairing_join_all(node->child, is_before);

    if (heir)
        gf_pairing_link(&heir->sibling, node->sibling);
    gf_pairing_link(node->from, heir ? heir : node->sibling);
    node->child = NULL;
    node->sibling = NULL;
    return node;
}
