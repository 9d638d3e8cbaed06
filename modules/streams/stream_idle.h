/* A group's pending entries in the order in which XREADGROUP CLAIM takes them: the released ones as
 * they were released, then the others by their time of delivery and their id.
 *
 * This index is never saved. It has only the released entries until gf_stream_idle_complete, so a
 * group that never uses CLAIM does not pay for it.
 */
#pragma once

#include "modules/streams/stream_group.h"

void gf_stream_idle_init(struct gf_stream_group *group);
/* gf_stream_idle_free_slice - as gf_id_tree_clear_slice. */
bool gf_stream_idle_free_slice(struct gf_stream_group *group, uint64_t *budget);
/* gf_stream_idle_memory - bytes, about. */
uint64_t gf_stream_idle_memory(const struct gf_stream_group *group);

void gf_stream_idle_add(struct gf_stream_group *group, const struct gf_stream_pending *pending);
void gf_stream_idle_remove(struct gf_stream_group *group, const struct gf_stream_pending *pending);

/* gf_stream_idle_complete - index all pending entries from now on. May pause. */
void gf_stream_idle_complete(struct gf_stream_group *group, struct gf_pace *pace);

/* A walk through the index. Good until the group changes. */
struct gf_stream_idle_walk {
    const struct gf_stream_group *group;
    struct gf_id_cursor buckets;  /* at the next bucket */
    const struct gf_id_tree *ids; /* of this bucket */
    struct gf_id_cursor cursor;   /* in them */
};

struct gf_stream_idle_walk gf_stream_idle_walk(const struct gf_stream_group *group);
/* gf_stream_idle_next - NULL at the end. */
const struct gf_stream_pending *gf_stream_idle_next(struct gf_stream_idle_walk *walk);

/* The rest passes over pending entries that are no longer in the stream. */

/* gf_stream_idle_oldest - the earliest time of delivery; UINT64_MAX if there is none. O(N) while
 * the index is not complete. May pause. */
uint64_t gf_stream_idle_oldest(const struct gf_stream *stream, const struct gf_stream_group *group,
                               struct gf_pace *pace);

struct gf_stream_idle_query {
    uint64_t until_ms; /* the latest time of delivery */
    uint64_t count_max;
    struct gf_id *ids;    /* gets those that are found; or NULL */
    struct gf_pace *pace; /* or NULL */
};

/* gf_stream_idle_find - returns how many there are. The index must be complete. */
uint64_t gf_stream_idle_find(const struct gf_stream *stream, const struct gf_stream_group *group,
                             const struct gf_stream_idle_query *query);

/* gf_stream_idle_steps - how many pending entries either of the two would look at. It stops
 * counting above `max`. */
uint64_t gf_stream_idle_steps(const struct gf_stream *stream, const struct gf_stream_group *group,
                              const struct gf_stream_idle_query *query, uint64_t max);

#define GF_STREAM_SEARCH_STEPS 512

/* gf_stream_idle_search - for a caller that cannot pause: looks at the next GF_STREAM_SEARCH_STEPS
 * pending entries, for one that was delivered up to `until_ms`.
 *
 * Returns    0 if it has found one. Otherwise in how many milliseconds to call again.
 */
uint64_t gf_stream_idle_search(const struct gf_stream *stream, struct gf_stream_group *group,
                               uint64_t until_ms);
