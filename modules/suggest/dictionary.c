/* See dictionary.h. The balance follows Hirai and Yamamoto, "Balancing weight-balanced trees"
 * (2011). A tree is at most 2.41 log2(n) deep, so the functions may recurse. */
#include "modules/suggest/dictionary.h"

#include <float.h>
#include <math.h>

#include "core/alloc.h"
#include "core/defrag.h"
#include "modules/index/spellings.h"

#define DELTA 3u /* a subtree may weigh so many times its sibling */
#define GAMMA 2u /* an inner grandchild of so many times the outer one needs two rotations */
#define COPY_STEPS 4u
#define FREED_AT_ONCE 256u

enum side { BEFORE, BEHIND };

/* A text to look for. */
struct probe {
    struct gf_bytes text;
    struct gf_bytes folded;
};

struct gf_rdb_element gf_suggestion_content(const struct gf_suggestion *node)
{
    struct gf_bytes text = {node->bytes + node->folded_size, node->text_size};

    return (struct gf_rdb_element){.text = text.size > 0 ? text : gf_suggestion_folded(node),
                                   .value = {text.data + text.size, node->payload_size},
                                   .score = node->score};
}

/* ---- finding --------------------------------------------------------------------------------- */

static int probe_compare(const struct probe *probe, const struct gf_suggestion *node)
{
    int order = gf_bytes_compare(probe->folded, gf_suggestion_folded(node));

    return order != 0 ? order : gf_bytes_compare(probe->text, gf_suggestion_content(node).text);
}

const struct gf_suggestion *gf_suggestions_at(const struct gf_suggestions *dictionary,
                                              uint64_t rank)
{
    const struct gf_suggestion *node = dictionary->root;
    uint32_t before;

    while (node && rank != (before = gf_suggestion_count(node->children[BEFORE]))) {
        node = node->children[rank > before];
        rank -= rank > before ? before + 1 : 0;
    }
    return node;
}

uint32_t gf_suggestions_rank(const struct gf_suggestions *dictionary, struct gf_bytes text)
{
    char room[GF_TERM_SIZE_MAX];
    struct probe probe = {text, gf_term_fold_blurred(text, room)};
    uint32_t rank = 0;

    for (const struct gf_suggestion *node = dictionary->root; node;) {
        bool is_behind = probe_compare(&probe, node) > 0;

        rank += is_behind ? gf_suggestion_count(node->children[BEFORE]) + 1 : 0;
        node = node->children[is_behind];
    }
    return rank;
}

const struct gf_suggestion *gf_suggestions_find(const struct gf_suggestions *dictionary,
                                                struct gf_bytes text)
{
    const struct gf_suggestion *node =
        gf_suggestions_at(dictionary, gf_suggestions_rank(dictionary, text));

    return node && gf_bytes_equal(gf_suggestion_content(node).text, text) ? node : NULL;
}

/* ---- summaries and balance ------------------------------------------------------------------- */

static void summary_add(struct gf_suggestion_summary *sum, const struct gf_suggestion_summary *part)
{
    sum->count += part->count;
    if (sum->score_max < part->score_max)
        sum->score_max = part->score_max;
    if (sum->density_max < part->density_max)
        sum->density_max = part->density_max;
    if (sum->length_min > part->length_min)
        sum->length_min = part->length_min;
    if (sum->length_max < part->length_max)
        sum->length_max = part->length_max;
}

static struct gf_suggestion_summary summary_of(const struct gf_suggestion *node)
{
    struct gf_suggestion_summary sum = {.count = 1,
                                        .score_max = node->score,
                                        .density_max = node->score / sqrtf(1.0f + node->length),
                                        .length_min = node->length,
                                        .length_max = node->length};

    for (int side = BEFORE; side <= BEHIND; side++) {
        if (node->children[side])
            summary_add(&sum, &node->children[side]->subtree);
    }
    return sum;
}

static uint64_t weight_of(const struct gf_suggestion *node, bool side)
{
    return (uint64_t)gf_suggestion_count(node->children[side]) + 1;
}

/* The child on this side takes its parent's place. */
static void rotate(struct gf_suggestion **link, bool side)
{
    struct gf_suggestion *parent = *link;
    struct gf_suggestion *child = parent->children[side];

    parent->children[side] = child->children[!side];
    parent->subtree = summary_of(parent);
    child->children[!side] = parent;
    child->subtree = summary_of(child);
    *link = child;
}

/* After one suggestion of this subtree has come, changed or gone. */
static void subtree_mend(struct gf_suggestion **link)
{
    struct gf_suggestion *node = *link;
    bool heavy = weight_of(node, BEHIND) > weight_of(node, BEFORE);

    if (weight_of(node, heavy) <= DELTA * weight_of(node, !heavy)) {
        node->subtree = summary_of(node);
        return;
    }
    if (weight_of(node->children[heavy], !heavy) >= GAMMA * weight_of(node->children[heavy], heavy))
        rotate(&node->children[heavy], !heavy);
    rotate(link, heavy);
}

/* ---- changing -------------------------------------------------------------------------------- */

/* Without children, a score or a summary. NULL without memory. */
static struct gf_suggestion *node_create(struct gf_suggestions *dictionary,
                                         const struct probe *probe, struct gf_bytes payload)
{
    size_t text_size = gf_bytes_equal(probe->text, probe->folded) ? 0 : probe->text.size;
    struct gf_suggestion *node =
        gf_alloc_try(GF_MEMORY_DATA, sizeof(*node) + probe->folded.size + text_size + payload.size);

    if (!node)
        return NULL;
    *node = (struct gf_suggestion){.payload_size = (uint32_t)payload.size,
                                   .length = (uint16_t)gf_trie_length(probe->folded),
                                   .folded_size = (uint16_t)probe->folded.size,
                                   .text_size = (uint16_t)text_size};
    memcpy(node->bytes, probe->folded.data, probe->folded.size);
    memcpy(node->bytes + node->folded_size, probe->text.data, text_size);
    if (payload.size > 0)
        memcpy(node->bytes + node->folded_size + text_size, payload.data, payload.size);
    dictionary->size += gf_alloc_size(node);
    return node;
}

static void node_destroy(struct gf_suggestions *dictionary, struct gf_suggestion *node)
{
    dictionary->size -= gf_alloc_size(node);
    gf_free(GF_MEMORY_DATA, node);
}

/* `node` takes the place and the children of the one at `link`, if there is one. */
static void node_replace(struct gf_suggestions *dictionary, struct gf_suggestion **link,
                         struct gf_suggestion *node)
{
    if (*link) {
        memcpy(node->children, (*link)->children, sizeof(node->children));
        node_destroy(dictionary, *link);
    }
    *link = node;
}

static bool node_set(struct gf_suggestions *dictionary, struct gf_suggestion **link,
                     const struct probe *probe, const struct gf_rdb_element *content)
{
    if (!*link || content->value.size > 0) {
        struct gf_suggestion *node = node_create(dictionary, probe, content->value);

        if (!node)
            return false;
        node_replace(dictionary, link, node);
    }
    /* An RDB file needs the smallest float to stand for 0. */
    (*link)->score = fabs(content->score) < FLT_MIN ? 0 : (float)content->score;
    return true;
}

static bool subtree_put(struct gf_suggestions *dictionary, struct gf_suggestion **link,
                        const struct probe *probe, const struct gf_rdb_element *content)
{
    int order = *link ? probe_compare(probe, *link) : 0;
    bool is_put = order == 0
                      ? node_set(dictionary, link, probe, content)
                      : subtree_put(dictionary, &(*link)->children[order > 0], probe, content);

    if (is_put)
        subtree_mend(link);
    return is_put;
}

bool gf_suggestions_put(struct gf_suggestions *dictionary, const struct gf_rdb_element *content)
{
    char room[GF_TERM_SIZE_MAX];
    struct probe probe = {content->text, gf_term_fold_blurred(content->text, room)};

    GF_ASSERT(gf_trie_text_fits(content->text));
    GF_ASSERT(content->value.size <= GF_TRIE_PAYLOAD_SIZE_MAX);
    GF_ASSERT(!isnan(content->score));
    return gf_suggestion_count(dictionary->root) < UINT32_MAX &&
           subtree_put(dictionary, &dictionary->root, &probe, content);
}

static struct gf_suggestion *first_take(struct gf_suggestion **link)
{
    struct gf_suggestion *node = *link;

    if (!node->children[BEFORE]) {
        *link = node->children[BEHIND];
        return node;
    }
    node = first_take(&node->children[BEFORE]);
    subtree_mend(link);
    return node;
}

static bool subtree_remove(struct gf_suggestions *dictionary, struct gf_suggestion **link,
                           const struct probe *probe)
{
    struct gf_suggestion *node = *link;
    int order;

    if (!node)
        return false;
    order = probe_compare(probe, node);
    if (order == 0 && !node->children[BEHIND]) {
        *link = node->children[BEFORE];
        node_destroy(dictionary, node);
        return true;
    }
    if (order == 0)
        node_replace(dictionary, link, first_take(&node->children[BEHIND]));
    else if (!subtree_remove(dictionary, &node->children[order > 0], probe))
        return false;
    subtree_mend(link);
    return true;
}

bool gf_suggestions_remove(struct gf_suggestions *dictionary, struct gf_bytes text)
{
    char room[GF_TERM_SIZE_MAX];

    return gf_trie_text_fits(text) &&
           subtree_remove(dictionary, &dictionary->root,
                          &(struct probe){text, gf_term_fold_blurred(text, room)});
}

/* ---- the whole ------------------------------------------------------------------------------- */

struct gf_suggestions *gf_suggestions_create(void)
{
    return gf_alloc_zero(GF_MEMORY_DATA, sizeof(struct gf_suggestions));
}

/* Returns whether all of it is freed. */
static bool subtree_free(struct gf_suggestions *dictionary, struct gf_suggestion **link,
                         uint64_t *budget)
{
    if (!*link)
        return true;
    if (!subtree_free(dictionary, &(*link)->children[BEFORE], budget) ||
        !subtree_free(dictionary, &(*link)->children[BEHIND], budget) || *budget == 0)
        return false;
    node_destroy(dictionary, *link);
    *link = NULL;
    --*budget;
    return true;
}

bool gf_suggestions_destroy_slice(struct gf_suggestions *dictionary, uint64_t budget)
{
    if (!subtree_free(dictionary, &dictionary->root, &budget))
        return false;
    GF_ASSERT(dictionary->size == 0);
    gf_free(GF_MEMORY_DATA, dictionary);
    return true;
}

void gf_suggestions_destroy(struct gf_suggestions *dictionary, struct gf_pace *pace)
{
    while (!gf_suggestions_destroy_slice(dictionary, FREED_AT_ONCE))
        gf_pace_step(pace, FREED_AT_ONCE);
}

static bool subtree_copy(struct gf_suggestions *copy, struct gf_suggestion **link,
                         const struct gf_suggestion *node, struct gf_pace *pace)
{
    struct gf_rdb_element content;

    if (!node)
        return true;
    content = gf_suggestion_content(node);
    *link =
        node_create(copy, &(struct probe){content.text, gf_suggestion_folded(node)}, content.value);
    if (!*link)
        return false;
    (*link)->score = node->score;
    (*link)->subtree = node->subtree;
    gf_pace_step(pace, COPY_STEPS + node->payload_size / GF_PACE_STEP_SIZE);
    return subtree_copy(copy, &(*link)->children[BEFORE], node->children[BEFORE], pace) &&
           subtree_copy(copy, &(*link)->children[BEHIND], node->children[BEHIND], pace);
}

struct gf_suggestions *gf_suggestions_copy(const struct gf_suggestions *dictionary,
                                           struct gf_pace *pace)
{
    struct gf_suggestions *copy = gf_suggestions_create();

    if (subtree_copy(copy, &copy->root, dictionary->root, pace))
        return copy;
    gf_suggestions_destroy(copy, pace);
    return NULL;
}

void gf_suggestions_check(const struct gf_suggestions *dictionary)
{
    const struct gf_suggestion *node;
    struct probe previous = {0};
    size_t size = 0;

    for (uint32_t rank = 0; (node = gf_suggestions_at(dictionary, rank)); rank++) {
        struct gf_suggestion_summary sum = summary_of(node);

        GF_ASSERT(rank == 0 || probe_compare(&previous, node) < 0);
        GF_ASSERT(sum.count == node->subtree.count);
        GF_ASSERT(sum.score_max == node->subtree.score_max);
        GF_ASSERT(sum.density_max == node->subtree.density_max);
        GF_ASSERT(sum.length_min == node->subtree.length_min);
        GF_ASSERT(sum.length_max == node->subtree.length_max);
        GF_ASSERT(weight_of(node, BEFORE) <= DELTA * weight_of(node, BEHIND));
        GF_ASSERT(weight_of(node, BEHIND) <= DELTA * weight_of(node, BEFORE));
        previous = (struct probe){gf_suggestion_content(node).text, gf_suggestion_folded(node)};
        size += gf_alloc_size(node);
    }
    GF_ASSERT(size == dictionary->size);
}

/* ---- moving ---------------------------------------------------------------------------------- */

/* `first` is the rank at which the subtree begins. The cursor is a rank, too. */
static void subtree_defrag(struct gf_suggestion **link, uint64_t first, struct gf_defrag_walk *walk)
{
    uint64_t rank;

    if (!*link || walk->budget <= 0 || first + gf_suggestion_count(*link) <= walk->cursor[0])
        return;
    rank = first + gf_suggestion_count((*link)->children[BEFORE]);
    subtree_defrag(&(*link)->children[BEFORE], first, walk);
    if (rank == walk->cursor[0]) {
        *link = gf_defrag_block(walk, *link);
        walk->cursor[0]++;
    }
    subtree_defrag(&(*link)->children[BEHIND], rank + 1, walk);
}

bool gf_suggestions_defrag(struct gf_suggestions *dictionary, struct gf_defrag_walk *walk)
{
    subtree_defrag(&dictionary->root, 0, walk);
    return walk->cursor[0] >= gf_suggestion_count(dictionary->root);
}
