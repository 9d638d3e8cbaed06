/* A treap of prefixes. See prefix_set.h. */
#include "shards/base/partitions/prefix_set.h"

#include <string.h>

#include "core/alloc.h"
#include "core/hash.h"

struct gf_prefix {
    struct gf_prefix *children[2]; /* the lower ones, the higher ones */
    uint64_t priority;             /* no child has a greater one */
    struct gf_bytes bytes;         /* in the same block */
};

bool gf_prefixes_overlap(struct gf_bytes a, struct gf_bytes b)
{
    size_t size = a.size < b.size ? a.size : b.size;

    return size == 0 || memcmp(a.data, b.data, size) == 0;
}

/* Turns the tree into a list while it frees, so it needs no stack. */
void gf_prefix_set_deinit(struct gf_prefix_set *set)
{
    struct gf_prefix *node = set->root;

    while (node) {
        struct gf_prefix *next = node->children[0];

        if (next) {
            node->children[0] = next->children[1];
            next->children[1] = node;
        } else {
            next = node->children[1];
            gf_free(GF_MEMORY_OTHER, node);
        }
        node = next;
    }
    *set = (struct gf_prefix_set){0};
}

static bool is_above(struct gf_bytes bytes, const struct gf_prefix *node)
{
    return gf_bytes_compare(bytes, node->bytes) > 0;
}

/* Splits the tree at `node` into the two children of `parent`. */
static void split(struct gf_prefix *node, struct gf_prefix *parent)
{
    struct gf_prefix **ends[] = {&parent->children[0], &parent->children[1]};

    while (node) {
        bool is_higher = !is_above(parent->bytes, node);

        *ends[is_higher] = node;
        ends[is_higher] = &node->children[!is_higher];
        node = node->children[!is_higher];
    }
    *ends[0] = NULL;
    *ends[1] = NULL;
}

void gf_prefix_set_add(struct gf_prefix_set *set, struct gf_bytes prefix, uint64_t seed)
{
    struct gf_prefix *node = gf_alloc(GF_MEMORY_OTHER, sizeof(*node) + prefix.size);
    struct gf_prefix **place = &set->root;

    if (prefix.size > 0)
        memcpy(node + 1, prefix.data, prefix.size);
    node->bytes = (struct gf_bytes){.data = (const char *)(node + 1), .size = prefix.size};
    node->priority = gf_hash64(node->bytes.data, prefix.size, seed);
    while (*place && (*place)->priority > node->priority)
        place = &(*place)->children[is_above(prefix, *place)];
    split(*place, node);
    *place = node;
    set->count++;
}

/* A key sorts right behind its prefix: whatever lay between would begin with that prefix, too. */
const struct gf_bytes *gf_prefix_set_match(const struct gf_prefix_set *set, struct gf_bytes key)
{
    const struct gf_prefix *node = set->root;

    while (node && (node->bytes.size > key.size || !gf_prefixes_overlap(node->bytes, key)))
        node = node->children[is_above(key, node)];
    return node ? &node->bytes : NULL;
}

const struct gf_bytes *gf_prefix_set_after(const struct gf_prefix_set *set,
                                           const struct gf_bytes *bytes)
{
    const struct gf_bytes *lowest = NULL;

    for (const struct gf_prefix *node = set->root; node;) {
        bool is_after = !bytes || gf_bytes_compare(node->bytes, *bytes) > 0;

        if (is_after)
            lowest = &node->bytes;
        node = node->children[!is_after];
    }
    return lowest;
}

const struct gf_bytes *gf_prefix_set_overlap(const struct gf_prefix_set *set,
                                             struct gf_bytes prefix)
{
    const struct gf_bytes *other = gf_prefix_set_match(set, prefix);

    if (!other)
        other = gf_prefix_set_after(set, &prefix);
    return other && gf_prefixes_overlap(*other, prefix) ? other : NULL;
}
