/* The nodes of a tree: searched, split and merged.
 *
 * A parent has exactly the first pair of each child, never a removed one: `compare` follows ids.
 * A split is complete before the next begins, so the tree is valid wherever memory runs out.
 */
#include "modules/index/tree.h"

#include "modules/index/held.h"

#define HEIGHT_MAX 16u
#define MERGED_MAX (GF_TREE_WIDTH * 3 / 4) /* neighbours with no more entries become one node */
#define KEYS_PER_LINE 8u

/* The way from the root to a pair, by height. */
struct path {
    struct gf_tree_node *nodes[HEIGHT_MAX];
    uint32_t at[HEIGHT_MAX];
    bool is_found;
};

/* ---- searching ----------------------------------------------------------------------------- */

static uint32_t keys_below(const struct gf_tree_node *node, uint64_t key)
{
    uint32_t first = 0;

    /* These loads do not depend on each other, so their cache misses overlap. */
    for (uint32_t i = KEYS_PER_LINE - 1; i < node->count; i += KEYS_PER_LINE)
        first += node->keys[i] < key ? KEYS_PER_LINE : 0;
    while (first < node->count && node->keys[first] < key)
        first++;
    return first;
}

/* The number of entries before the probe. */
static uint32_t node_seek(const struct gf_tree_node *node, const struct gf_tree_probe *probe,
                          bool *is_found)
{
    uint32_t first = keys_below(node, probe->key);
    uint32_t end = first;

    while (end < node->count && node->keys[end] == probe->key)
        end++;
    while (first < end) {
        uint32_t middle = (first + end) / 2;
        uint32_t id = node->ids[middle];
        int order =
            probe->compare ? probe->compare(probe, id) : (probe->id > id) - (probe->id < id);

        if (order == 0) {
            *is_found = true;
            return middle;
        }
        if (order > 0)
            first = middle + 1;
        else
            end = middle;
    }
    return first;
}

static void descend(struct gf_tree_node *node, const struct gf_tree_probe *probe, struct path *path)
{
    path->is_found = false;
    for (;;) {
        uint32_t at = path->is_found ? 0 : node_seek(node, probe, &path->is_found);

        if (node->height > 0 && at > 0 && !path->is_found)
            at--;
        path->nodes[node->height] = node;
        path->at[node->height] = at;
        if (node->height == 0)
            return;
        node = node->children[at].node;
    }
}

struct gf_tree_cursor gf_tree_seek(const struct gf_tree *tree, const struct gf_tree_probe *probe)
{
    struct path path;

    if (!tree->root)
        return (struct gf_tree_cursor){0};
    descend(tree->root, probe, &path);
    if (path.at[0] == path.nodes[0]->count)
        return (struct gf_tree_cursor){.leaf = path.nodes[0]->next};
    return (struct gf_tree_cursor){.leaf = path.nodes[0], .at = path.at[0]};
}

/* The pairs under the first `count` entries. */
static uint64_t pairs_under(const struct gf_tree_node *node, uint32_t count)
{
    uint64_t pairs = 0;

    if (node->height == 0)
        return count;
    for (uint32_t i = 0; i < count; i++)
        pairs += node->children[i].count;
    return pairs;
}

uint64_t gf_tree_rank(const struct gf_tree *tree, uint64_t key)
{
    uint64_t rank = 0;

    for (const struct gf_tree_node *node = tree->root; node;) {
        uint32_t below = keys_below(node, key);

        if (node->height == 0 || below == 0)
            return rank + below;
        rank += pairs_under(node, below - 1);
        node = node->children[below - 1].node;
    }
    return rank;
}

struct gf_tree_cursor gf_tree_at(const struct gf_tree *tree, uint64_t rank)
{
    const struct gf_tree_node *node = tree->root;

    if (rank >= tree->count)
        return (struct gf_tree_cursor){0};
    while (node->height > 0) {
        const struct gf_tree_child *child = node->children;

        for (; rank >= child->count; child++)
            rank -= child->count;
        node = child->node;
    }
    return (struct gf_tree_cursor){.leaf = node, .at = (uint32_t)rank};
}

/* ---- nodes --------------------------------------------------------------------------------- */

static struct gf_tree_node *node_create(uint32_t height, size_t *held)
{
    size_t children_size = height > 0 ? GF_TREE_WIDTH * sizeof(struct gf_tree_child) : 0;
    struct gf_tree_node *node = gf_held_resize(held, NULL, sizeof(*node) + children_size);

    GF_ASSERT(height < HEIGHT_MAX);
    if (node)
        *node = (struct gf_tree_node){.height = height};
    return node;
}

/* Moves the entries of `from` that begin at `first`, so that they begin at `at` in `to`, and end
 * that node. The two nodes may be the same. */
static void tail_move(struct gf_tree_node *to, uint32_t at, struct gf_tree_node *from,
                      uint32_t first)
{
    uint32_t count = from->count - first;

    memmove(to->keys + at, from->keys + first, count * sizeof(*to->keys));
    memmove(to->ids + at, from->ids + first, count * sizeof(*to->ids));
    if (to->height > 0)
        memmove(to->children + at, from->children + first, count * sizeof(*to->children));
    from->count = first;
    to->count = at + count;
}

static void child_note_first(struct gf_tree_node *parent, uint32_t at)
{
    parent->keys[at] = parent->children[at].node->keys[0];
    parent->ids[at] = parent->children[at].node->ids[0];
}

static void child_insert(struct gf_tree_node *parent, uint32_t at, struct gf_tree_node *child)
{
    tail_move(parent, at + 1, parent, at);
    parent->children[at] = (struct gf_tree_child){child, pairs_under(child, child->count)};
    child_note_first(parent, at);
}

static void child_free(struct gf_tree_node *parent, uint32_t at, size_t *held)
{
    struct gf_tree_node *child = parent->children[at].node;

    if (child->next)
        child->next->previous = child->previous;
    if (child->previous)
        child->previous->next = child->next;
    gf_held_free(held, child);
    tail_move(parent, at, parent, at + 1);
}

/* ---- adding -------------------------------------------------------------------------------- */

static bool root_raise(struct gf_tree *tree, size_t *held)
{
    struct gf_tree_node *root = node_create(tree->root ? tree->root->height + 1 : 0, held);

    if (!root)
        return false;
    if (tree->root)
        child_insert(root, 0, tree->root);
    tree->root = root;
    return true;
}

static bool child_split(struct gf_tree_node *parent, uint32_t at, uint32_t cut, size_t *held)
{
    struct gf_tree_node *left = parent->children[at].node;
    struct gf_tree_node *right = node_create(left->height, held);

    if (!right)
        return false;
    tail_move(right, 0, left, cut);
    right->previous = left;
    right->next = left->next;
    if (right->next)
        right->next->previous = right;
    left->next = right;
    child_insert(parent, at + 1, right);
    parent->children[at].count -= parent->children[at + 1].count;
    return true;
}

/* Ascending keys, and ascending ids under one key, would leave every leaf half empty. */
static uint32_t cut_of(const struct gf_tree_node *node, uint32_t at,
                       const struct gf_tree_probe *probe)
{
    const uint32_t half = GF_TREE_WIDTH / 2;
    bool is_in_run = node->keys[half] == probe->key;

    if (node->height > 0)
        return half;
    if (at < GF_TREE_WIDTH)
        return is_in_run && node->keys[at] != probe->key ? at : half;
    return !node->next || (is_in_run && node->next->keys[0] != probe->key) ? at - 1 : half;
}

/* One step towards room in a full leaf: splits the lowest node whose parent has room. */
static bool path_split(struct gf_tree *tree, const struct path *path,
                       const struct gf_tree_probe *probe, size_t *held)
{
    for (uint32_t height = 0; path->nodes[height] != tree->root; height++) {
        if (path->nodes[height + 1]->count < GF_TREE_WIDTH)
            return child_split(path->nodes[height + 1], path->at[height + 1],
                               cut_of(path->nodes[height], path->at[height], probe), held);
    }
    return root_raise(tree, held);
}

static void path_insert(struct gf_tree *tree, const struct path *path,
                        const struct gf_tree_probe *probe)
{
    struct gf_tree_node *leaf = path->nodes[0];

    tail_move(leaf, path->at[0] + 1, leaf, path->at[0]);
    leaf->keys[path->at[0]] = probe->key;
    leaf->ids[path->at[0]] = probe->id;
    for (uint32_t height = 1; path->nodes[height - 1] != tree->root; height++) {
        path->nodes[height]->children[path->at[height]].count++;
        if (path->at[0] == 0)
            child_note_first(path->nodes[height], path->at[height]);
    }
    tree->count++;
}

bool gf_tree_add(struct gf_tree *tree, const struct gf_tree_probe *probe, size_t *held)
{
    struct path path;

    if (!tree->root && !root_raise(tree, held))
        return false;
    do {
        descend(tree->root, probe, &path);
        if (path.is_found)
            return true;
        if (path.nodes[0]->count < GF_TREE_WIDTH) {
            path_insert(tree, &path, probe);
            return true;
        }
    } while (path_split(tree, &path, probe, held));
    return false;
}

/* ---- removing ------------------------------------------------------------------------------ */

/* Merges a child into the one before it, if both are small. */
static void child_merge(struct gf_tree_node *parent, uint32_t at, size_t *held)
{
    struct gf_tree_child *left = &parent->children[at - 1], *right = left + 1;

    if (parent->height == 1 ? left->count + right->count > MERGED_MAX
                            : left->node->count + right->node->count > MERGED_MAX)
        return;
    tail_move(left->node, left->node->count, right->node, 0);
    left->count += right->count;
    child_free(parent, at, held);
}

static void child_lose_pair(struct gf_tree_node *parent, uint32_t at, size_t *held)
{
    if (--parent->children[at].count == 0) {
        child_free(parent, at, held);
        return;
    }
    child_note_first(parent, at);
    if (at + 1 < parent->count)
        child_merge(parent, at + 1, held);
    if (at > 0)
        child_merge(parent, at, held);
}

static void root_lower(struct gf_tree *tree, size_t *held)
{
    while (tree->root && tree->root->count <= (tree->root->height > 0 ? 1u : 0u)) {
        struct gf_tree_node *root = tree->root;

        tree->root = root->count > 0 ? root->children[0].node : NULL;
        gf_held_free(held, root);
    }
}

void gf_tree_remove(struct gf_tree *tree, const struct gf_tree_probe *probe, size_t *held)
{
    struct path path;

    if (!tree->root)
        return;
    descend(tree->root, probe, &path);
    if (!path.is_found)
        return;
    tail_move(path.nodes[0], path.at[0], path.nodes[0], path.at[0] + 1);
    for (uint32_t height = 1; path.nodes[height - 1] != tree->root; height++)
        child_lose_pair(path.nodes[height], path.at[height], held);
    tree->count--;
    root_lower(tree, held);
}

static void node_destroy(struct gf_tree_node *node, size_t *held, struct gf_pace *pace)
{
    for (uint32_t i = 0; node->height > 0 && i < node->count; i++)
        node_destroy(node->children[i].node, held, pace);
    gf_held_free(held, node);
    gf_pace_step(pace, 2);
}

void gf_tree_deinit(struct gf_tree *tree, size_t *held, struct gf_pace *pace)
{
    if (tree->root)
        node_destroy(tree->root, held, pace);
    *tree = (struct gf_tree){0};
}

/* ---- checking ------------------------------------------------------------------------------ */

static void node_check(const struct gf_tree_node *node, uint64_t pairs)
{
    GF_ASSERT(node->count > 0 && pairs_under(node, node->count) == pairs);
    GF_ASSERT(!node->next || node->next->previous == node);
    GF_ASSERT(!node->next || node->keys[node->count - 1] <= node->next->keys[0]);
    for (uint32_t i = 1; i < node->count; i++)
        GF_ASSERT(node->keys[i - 1] <= node->keys[i]);
    for (uint32_t i = 0; node->height > 0 && i < node->count; i++) {
        const struct gf_tree_node *child = node->children[i].node;

        GF_ASSERT(child->height + 1 == node->height);
        GF_ASSERT(child->keys[0] == node->keys[i] && child->ids[0] == node->ids[i]);
        node_check(child, node->children[i].count);
    }
}

void gf_tree_check(const struct gf_tree *tree)
{
    GF_ASSERT((tree->root != NULL) == (tree->count > 0));
    if (tree->root)
        node_check(tree->root, tree->count);
}
