/* Suggestions in the order of their folded texts: a weight-balanced binary tree.
 *
 * Those with one prefix are a range of ranks. Each node sums up its subtree, so that a search can
 * leave out what cannot be among the best. The B+ trees of other rooms have no place for that.
 * The shape depends on the history, so no result may depend on the shape.
 */
#pragma once

#include "core/pace.h"
#include "protocol/rdb/trie.h"

struct gf_defrag_walk;

#define GF_SUGGESTION_PUT_STEPS 24u /* of a pace */

struct gf_suggestion_summary {
    uint32_t count;
    float score_max;
    float density_max; /* of score / sqrt(1 + length) */
    uint16_t length_min;
    uint16_t length_max;
};

struct gf_suggestion {
    struct gf_suggestion *children[2]; /* those before it, and those behind it; owned */
    struct gf_suggestion_summary subtree;
    float score; /* never NaN */
    uint32_t payload_size;
    uint16_t length; /* characters of the folded text */
    uint16_t folded_size;
    uint16_t text_size; /* 0: the text is the folded one */
    char bytes[];       /* the folded text, the text, the payload */
};

/* Invariants (gf_suggestions_check walks them):
 *   suggestions ascend strictly by folded text, then by text
 *   each summary is right, and no subtree weighs more than three times its sibling
 *   size == bytes of all suggestions
 */
struct gf_suggestions {
    struct gf_suggestion *root; /* owned; never NULL under a key */
    size_t size;
    struct gf_tap *tap; /* borrowed; or NULL (type.h) */
};

static inline struct gf_bytes gf_suggestion_folded(const struct gf_suggestion *node)
{
    return (struct gf_bytes){node->bytes, node->folded_size};
}

/* gf_suggestion_content - its text, its score, and its payload as the value. */
struct gf_rdb_element gf_suggestion_content(const struct gf_suggestion *node);

/* gf_suggestion_count - of a subtree, which may be NULL. */
static inline uint32_t gf_suggestion_count(const struct gf_suggestion *node)
{
    return node ? node->subtree.count : 0;
}

struct gf_suggestions *gf_suggestions_create(void);
void gf_suggestions_destroy(struct gf_suggestions *dictionary, struct gf_pace *pace);
/* gf_suggestions_destroy_slice - frees up to `budget` of them. Returns whether all is freed. */
bool gf_suggestions_destroy_slice(struct gf_suggestions *dictionary, uint64_t budget);
/* gf_suggestions_copy - NULL without memory. */
struct gf_suggestions *gf_suggestions_copy(const struct gf_suggestions *dictionary,
                                           struct gf_pace *pace);

/* gf_suggestions_at - NULL behind the last rank. */
const struct gf_suggestion *gf_suggestions_at(const struct gf_suggestions *dictionary,
                                              uint64_t rank);
/* gf_suggestions_find - the one with exactly this text, or NULL. */
const struct gf_suggestion *gf_suggestions_find(const struct gf_suggestions *dictionary,
                                                struct gf_bytes text);
/* gf_suggestions_rank - how many come before this text, which need not be there. */
uint32_t gf_suggestions_rank(const struct gf_suggestions *dictionary, struct gf_bytes text);

/* gf_suggestions_put - adds or changes one.
 *
 * content    within the limits of trie.h. Its score is rounded to a float. An empty payload leaves
 *            the old one.
 * Returns    false without memory: nothing has changed then
 */
bool gf_suggestions_put(struct gf_suggestions *dictionary, const struct gf_rdb_element *content);
/* gf_suggestions_remove - returns whether it was there. */
bool gf_suggestions_remove(struct gf_suggestions *dictionary, struct gf_bytes text);

void gf_suggestions_check(const struct gf_suggestions *dictionary);

/* gf_suggestions_defrag - one step of a walk (core/defrag.h); true at the end. */
bool gf_suggestions_defrag(struct gf_suggestions *dictionary, struct gf_defrag_walk *walk);
