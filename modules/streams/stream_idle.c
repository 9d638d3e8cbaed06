/* The index of pending entries by time. See stream_idle.h. */
#include "modules/streams/stream_idle.h"

#include "core/assert.h"
#include "core/pace.h"
#include "modules/streams/stream.h"

/* The entries that were delivered in one millisecond, or one released entry. Never empty. */
struct bucket {
    struct gf_id key;
    struct gf_id_tree ids;
};

static struct gf_id key_of(const struct gf_stream_group *group,
                           const struct gf_stream_pending *pending)
{
    if (gf_stream_pending_is_released(group, pending))
        return (struct gf_id){0, pending->release_rank};
    return (struct gf_id){1, pending->delivery_ms};
}

static bool is_indexed(const struct gf_stream_group *group, const struct gf_stream_pending *pending)
{
    return group->idle_has_all || gf_stream_pending_is_released(group, pending);
}

void gf_stream_idle_init(struct gf_stream_group *group)
{
    gf_id_tree_init(&group->idle, sizeof(struct bucket));
}

bool gf_stream_idle_free_slice(struct gf_stream_group *group, uint64_t *budget)
{
    struct bucket *bucket;

    while ((bucket = gf_id_tree_last(&group->idle)) != NULL) {
        if (!gf_id_tree_clear_slice(&bucket->ids, budget))
            return false;
        (void)gf_id_tree_remove(&group->idle, bucket->key);
    }
    return true;
}

uint64_t gf_stream_idle_memory(const struct gf_stream_group *group)
{
    uint64_t count = group->idle_has_all ? group->pending.count : group->nobody->pending.count;

    return gf_id_tree_memory(&group->idle) + group->idle.count * sizeof(struct gf_id_leaf) +
           count * sizeof(struct gf_id);
}

static void search_note(struct gf_stream_group *group, const struct gf_stream_pending *pending)
{
    uint64_t time_ms = gf_stream_pending_time(group, pending);

    if (time_ms < group->search.oldest_ms)
        group->search.oldest_ms = time_ms;
}

void gf_stream_idle_add(struct gf_stream_group *group, const struct gf_stream_pending *pending)
{
    struct bucket *bucket;

    search_note(group, pending);
    if (!is_indexed(group, pending))
        return;
    bucket = gf_id_tree_find(&group->idle, key_of(group, pending));
    if (!bucket) {
        bucket = gf_id_tree_add(&group->idle, key_of(group, pending));
        gf_id_tree_init(&bucket->ids, sizeof(struct gf_id));
    }
    (void)gf_id_tree_add(&bucket->ids, pending->id);
}

void gf_stream_idle_remove(struct gf_stream_group *group, const struct gf_stream_pending *pending)
{
    struct bucket *bucket;

    if (!is_indexed(group, pending))
        return;
    bucket = gf_id_tree_find(&group->idle, key_of(group, pending));
    GF_ASSERT(bucket != NULL);
    (void)gf_id_tree_remove(&bucket->ids, pending->id);
    if (bucket->ids.count == 0)
        (void)gf_id_tree_remove(&group->idle, bucket->key);
}

void gf_stream_idle_complete(struct gf_stream_group *group, struct gf_pace *pace)
{
    struct gf_id_cursor cursor = {.leaf = group->pending.first};
    const struct gf_stream_pending *pending;

    if (group->idle_has_all)
        return;
    group->idle_has_all = true;
    for (; (pending = gf_id_cursor_at(&group->pending, cursor)); gf_id_cursor_next(&cursor)) {
        if (!gf_stream_pending_is_released(group, pending))
            gf_stream_idle_add(group, pending);
        gf_pace_step(pace, 1);
    }
}

struct gf_stream_idle_walk gf_stream_idle_walk(const struct gf_stream_group *group)
{
    return (struct gf_stream_idle_walk){.group = group, .buckets.leaf = group->idle.first};
}

const struct gf_stream_pending *gf_stream_idle_next(struct gf_stream_idle_walk *walk)
{
    const struct gf_id *id;

    while (!(id = gf_id_cursor_at(walk->ids, walk->cursor))) {
        const struct bucket *bucket = gf_id_cursor_at(&walk->group->idle, walk->buckets);

        if (!bucket)
            return NULL;
        gf_id_cursor_next(&walk->buckets);
        walk->ids = &bucket->ids;
        walk->cursor = (struct gf_id_cursor){.leaf = bucket->ids.first};
    }
    gf_id_cursor_next(&walk->cursor);
    return gf_stream_pending_find(walk->group, *id);
}

static uint64_t oldest_by_scan(const struct gf_stream *stream, const struct gf_stream_group *group,
                               struct gf_pace *pace)
{
    struct gf_id_cursor cursor = gf_id_tree_seek(&group->pending, gf_stream_first_id(stream));
    const struct gf_stream_pending *pending;
    struct gf_stream_entry entry;
    uint64_t oldest_ms = UINT64_MAX;

    for (; (pending = gf_id_cursor_at(&group->pending, cursor)); gf_id_cursor_next(&cursor)) {
        uint64_t time_ms = gf_stream_pending_time(group, pending);

        if (time_ms < oldest_ms && gf_stream_find(stream, pending->id, &entry))
            oldest_ms = time_ms;
        gf_pace_step(pace, 1);
    }
    return oldest_ms;
}

uint64_t gf_stream_idle_oldest(const struct gf_stream *stream, const struct gf_stream_group *group,
                               struct gf_pace *pace)
{
    struct gf_id id;
    struct gf_stream_idle_query query = {
        .until_ms = UINT64_MAX, .count_max = 1, .ids = &id, .pace = pace};

    if (!group->idle_has_all)
        return oldest_by_scan(stream, group, pace);
    if (gf_stream_idle_find(stream, group, &query) == 0)
        return UINT64_MAX;
    return gf_stream_pending_time(group, gf_stream_pending_find(group, id));
}

uint64_t gf_stream_idle_find(const struct gf_stream *stream, const struct gf_stream_group *group,
                             const struct gf_stream_idle_query *query)
{
    struct gf_stream_idle_walk walk = gf_stream_idle_walk(group);
    const struct gf_stream_pending *pending;
    struct gf_stream_entry entry;
    struct gf_id first = gf_stream_first_id(stream);
    uint64_t count = 0;

    GF_ASSERT(group->idle_has_all);
    while (count < query->count_max && (pending = gf_stream_idle_next(&walk)) &&
           gf_stream_pending_time(group, pending) <= query->until_ms) {
        gf_pace_step(query->pace, 2);
        if (gf_id_compare(pending->id, first) < 0 || !gf_stream_find(stream, pending->id, &entry))
            continue;
        if (query->ids)
            query->ids[count] = pending->id;
        count++;
    }
    return count;
}

uint64_t gf_stream_idle_steps(const struct gf_stream *stream, const struct gf_stream_group *group,
                              const struct gf_stream_idle_query *query, uint64_t max)
{
    struct gf_stream_idle_walk walk = gf_stream_idle_walk(group);
    const struct gf_stream_pending *pending;
    struct gf_stream_entry entry;
    uint64_t steps = 0, count = 0;

    if (!group->idle_has_all || group->pending.count <= max)
        return group->pending.count;
    while (steps <= max && count < query->count_max && (pending = gf_stream_idle_next(&walk))) {
        steps++;
        count += gf_stream_find(stream, pending->id, &entry);
        if (count > 0 && gf_stream_pending_time(group, pending) > query->until_ms)
            break;
    }
    return steps;
}

/* Returns whether it has found one. */
static bool search_step(const struct gf_stream *stream, struct gf_stream_group *group,
                        uint64_t until_ms)
{
    struct gf_id_cursor cursor = gf_id_tree_seek(&group->pending, group->search.next);
    const struct gf_stream_pending *pending;
    struct gf_stream_entry entry;

    for (uint32_t steps = 0; (pending = gf_id_cursor_at(&group->pending, cursor)); steps++) {
        uint64_t time_ms = gf_stream_pending_time(group, pending);

        group->search.next = pending->id;
        if (steps == GF_STREAM_SEARCH_STEPS)
            return false;
        if ((time_ms <= until_ms || time_ms < group->search.oldest_ms) &&
            gf_stream_find(stream, pending->id, &entry)) {
            if (time_ms <= until_ms)
                return true;
            search_note(group, pending);
        }
        gf_id_cursor_next(&cursor);
    }
    group->search.is_running = false;
    return false;
}

uint64_t gf_stream_idle_search(const struct gf_stream *stream, struct gf_stream_group *group,
                               uint64_t until_ms)
{
    if (!group->search.is_running && group->search.oldest_ms <= until_ms) {
        group->search.next = gf_stream_first_id(stream);
        group->search.oldest_ms = UINT64_MAX;
        group->search.is_running = true;
    }
    if (group->search.is_running && search_step(stream, group, until_ms))
        return 0;
    if (group->search.is_running || group->search.oldest_ms <= until_ms)
        return 1;
    return group->search.oldest_ms - until_ms;
}
