/* Compares each partition with its idle mark. See activity.h. */
#include "shards/storage/memory/activity.h"

#include <string.h>

#include "core/alloc.h"
#include "shards/base/partitions/idle_mark.h"
#include "shards/storage/memory/background.h"
#include "shards/worker.h"

#define TURN_PARTITIONS 64u   /* that are active without a reason */
#define LOOK_PARTITIONS 1024u /* that are compared with their marks without a reason */

/* The arrays are as gf_worker.owned. */
struct gf_activity {
    bool is_stirred;
    uint32_t turn;    /* the first of those that are active without a reason */
    uint32_t look;    /* ... and of those that are compared */
    uint64_t changes; /* of gf_worker.key_counts, at the last renewal */
    uint32_t count;   /* of active ones */
    bool *is_active;  /* owned */
    struct gf_idle_mark marks[];
};

static const struct gf_partition *partition_at(struct gf_worker *worker, uint32_t index)
{
    uint16_t id = worker->owned[index];

    return worker->memory_hooks->followed(worker, id) ?: worker->partitions[id];
}

static uint32_t turn_next(const struct gf_worker *worker, uint32_t first, uint32_t count)
{
    return first + count < worker->owned_count ? first + count : 0;
}

/* A look at a partition misses the CPU's cache. So unless a command of this core has written, they
 * take turns at that, too. Reads, loans and applied entries are then found a little later. */
void gf_activity_renew(struct gf_worker *worker, bool keeps_active)
{
    struct gf_activity *activity = worker->background->activity;
    uint64_t now_ms = gf_core_now_ms(worker->core);
    bool has_written = activity->changes != worker->key_counts.changes;

    activity->changes = worker->key_counts.changes;
    activity->turn = turn_next(worker, activity->turn, TURN_PARTITIONS);
    activity->look = turn_next(worker, activity->look, LOOK_PARTITIONS);
    activity->count = 0;
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        struct gf_idle_mark *mark = &activity->marks[i];
        bool looks = has_written || activity->is_active[i] || now_ms >= mark->live_ms ||
                     i - activity->look < LOOK_PARTITIONS;

        activity->is_active[i] =
            activity->is_stirred || i - activity->turn < TURN_PARTITIONS ||
            (keeps_active && activity->is_active[i]) ||
            (looks && !gf_idle_mark_holds(*mark, partition_at(worker, i), now_ms));
        if (!activity->is_active[i])
            continue;
        *mark = gf_idle_mark_take(partition_at(worker, i), &worker->locks);
        activity->count++;
    }
    activity->is_stirred = false;
}

void gf_activity_stir_all(struct gf_worker *worker)
{
    worker->background->activity->is_stirred = true;
    worker->background->activity->count = worker->owned_count;
}

uint32_t gf_activity_next(const struct gf_worker *worker, uint32_t index)
{
    const struct gf_activity *activity = worker->background->activity;
    const bool *found;

    if (activity->count == worker->owned_count)
        return index;
    found = memchr(activity->is_active + index, true, worker->owned_count - index);
    return found ? (uint32_t)(found - activity->is_active) : worker->owned_count;
}

uint32_t gf_activity_count(const struct gf_worker *worker)
{
    return worker->background->activity->count;
}

struct gf_activity *gf_activity_create(const struct gf_worker *worker)
{
    struct gf_activity *activity = gf_alloc_zero(
        GF_MEMORY_OTHER, sizeof(*activity) + worker->owned_count * sizeof(struct gf_idle_mark));

    activity->count = worker->owned_count;
    activity->is_active = gf_alloc_zero(GF_MEMORY_OTHER, worker->owned_count * sizeof(bool));
    return activity;
}

void gf_activity_destroy(struct gf_activity *activity)
{
    gf_free(GF_MEMORY_OTHER, activity->is_active);
    gf_free(GF_MEMORY_OTHER, activity);
}
