/* Which trees of revisions may be older than what their key has held before.
 *
 * Such a tree is rewound: its next numbers may have been given out already. So it skips ahead
 * before it gives one out (revisions/call.c). A tree is marked singly when a command brings it to a
 * key. All trees of a keyspace are marked in one step, by a counter that they watch.
 */
#pragma once

#include "modules/keyspace/keyspace.h"

/* The first field of a tree. */
struct gf_rewind {
    const uint64_t *count; /* of the keyspace that holds the tree; or NULL */
    uint64_t seen_count;
    bool is_marked;
};

static inline bool gf_rewind_is_marked(const struct gf_rewind *rewind)
{
    return rewind->is_marked || (rewind->count && *rewind->count != rewind->seen_count);
}

/* gf_rewind_watch - the tree enters a keyspace, or with NULL leaves it. It keeps its mark. */
static inline void gf_rewind_watch(struct gf_rewind *rewind, const uint64_t *count)
{
    *rewind = (struct gf_rewind){
        .count = count, .seen_count = count ? *count : 0, .is_marked = gf_rewind_is_marked(rewind)};
}

static inline void gf_rewind_clear(struct gf_rewind *rewind)
{
    gf_rewind_watch(rewind, rewind->count);
    rewind->is_marked = false;
}

/* gf_rewind_value - marks it if it is a tree. This must come before the log takes the value. */
static inline void gf_rewind_value(const struct gf_value *value)
{
    if (value->type == GF_TYPE_REVISIONS)
        ((struct gf_rewind *)value->pointer)->is_marked = true;
}

/* gf_rewind_keyspace - marks all trees that it holds now. It may be NULL. */
void gf_rewind_keyspace(struct gf_keyspace *keyspace);
