/* Collects the keys that an index must look at. See marks.h. */
#include "shards/services/indexes/marks.h"

#include "modules/keyspace/cursor.h"
#include "shards/server.h"
#include "shards/services/indexes/backlog.h"
#include "shards/services/indexes/indexes.h"
#include "shards/services/indexes/lookout.h"
#include "shards/worker.h"

#define SPARE_MARKS 4096u
#define STAMPS_COUNT 16384u

struct gf_marks *gf_marks_of(const struct gf_instance *instance, uint16_t partition)
{
    const struct gf_lookout *lookout = gf_lookout_of(instance->worker->server, partition);

    GF_ASSERT(lookout->worker == instance->worker);
    return &instance->marks[lookout->place];
}

void gf_marks_init(struct gf_marks *marks, struct gf_instance *instance, struct gf_lookout *lookout)
{
    uint64_t seed = instance->worker->server->hash_seed;
    struct gf_indexes *indexes = instance->worker->indexes;

    if (!indexes->stamps)
        indexes->stamps = gf_alloc_zero(GF_MEMORY_OTHER, STAMPS_COUNT * sizeof(uint64_t));
    *marks = (struct gf_marks){.instance = instance,
                               .lookout = lookout,
                               .partition = instance->worker->owned[lookout->place],
                               .is_void = true};
    gf_dict_init(&marks->changed, GF_DICT_KEYS, seed);
    gf_dict_init(&marks->bulk, GF_DICT_KEYS, seed);
    gf_dict_init(&marks->postponed, GF_DICT_KEYS, seed);
    gf_dict_init(&marks->pending, GF_DICT_KEYS, seed);
    gf_dict_init(&marks->foreseen, GF_DICT_KEYS, seed);
    gf_dict_init(&marks->deferred, GF_DICT_KEYS, seed);
    gf_dict_init(&marks->backfill, GF_DICT_KEYS, seed);
}

void gf_marks_deinit(struct gf_marks *marks, struct gf_pace *pace)
{
    gf_marks_end_backfill(marks);
    gf_bulk_leave(marks->instance->worker->server, &marks->bulk_slots);
    gf_dict_free_paced(&marks->changed, pace);
    gf_dict_free_paced(&marks->bulk, pace);
    gf_dict_free_paced(&marks->postponed, pace);
    gf_dict_free_paced(&marks->pending, pace);
    gf_dict_free_paced(&marks->foreseen, pace);
    gf_dict_free_paced(&marks->deferred, pace);
    gf_dict_free_paced(&marks->backfill, pace);
}

static bool key_add(struct gf_dict *keys, struct gf_bytes key)
{
    return key.size <= GF_PACKED_SIZE_MAX &&
           gf_dict_put(keys, key, NULL, NULL) != GF_DICT_NO_MEMORY;
}

void gf_marks_add(struct gf_marks *marks, struct gf_dict *keys, struct gf_bytes key)
{
    marks->is_void |= !key_add(keys, key);
}

struct gf_dict *gf_marks_scanned(struct gf_marks *marks)
{
    return marks->is_backfilling ? &marks->backfill : &marks->pending;
}

static bool bulk_join(struct gf_marks *marks)
{
    const struct gf_worker *here = gf_worker_of(gf_core_here());

    return here->bulk.client != 0 &&
           gf_bulk_join(here->server, here->bulk.client, &marks->bulk_slots);
}

/* Marks of keys that come and go could grow without end. Once they are the majority, a new scan is
 * less work. The marks that a borrowing core makes are found by the owner's tick. */
void gf_marks_add_changed(struct gf_marks *marks, struct gf_bytes key)
{
    struct gf_dict *keys = bulk_join(marks) ? &marks->bulk : &marks->changed;
    uint64_t count = gf_dict_count(keys);

    /* With mixed leaders, the keys may be a follower's, which no loan takes along. */
    GF_VERIFY(marks->instance->worker->layout.mixes_leaders ||
              marks->instance->worker->partitions[marks->partition]->owner == gf_core_here()->id);
    if (marks->has_overflowed)
        return;
    marks->has_overflowed =
        count > marks->keys_count + 2 * gf_keyspace_count(marks->lookout->keyspace) + SPARE_MARKS ||
        !key_add(keys, key);
    if (gf_dict_count(keys) == count)
        return;
    if (gf_core_here() != marks->instance->worker->core) {
        if (count == 0)
            atomic_store(&marks->instance->has_news, true);
        return;
    }
    if (!marks->is_hidden)
        gf_backlog_add(marks->instance);
    if (count == 0)
        gf_instance_look_soon(marks->instance);
}

void gf_marks_end_backfill(struct gf_marks *marks)
{
    marks->is_backfilling = false;
    gf_bulk_leave(marks->instance->worker->server, &marks->swap_slots);
}

void gf_marks_scan(struct gf_marks *marks)
{
    const struct gf_lookout *lookout = marks->lookout;
    bool has_keys = gf_keyspace_count(lookout->keyspace) > 0;

    marks->walk = has_keys ? lookout->walk + (lookout->cursor != 0) : 0;
    marks->cursor = 0;
    marks->lacks_fields = false;
}

/* Keys that were marked before may stay: to read one again does no harm. */
void gf_marks_begin(struct gf_marks *marks)
{
    gf_marks_end_backfill(marks);
    gf_marks_scan(marks);
    marks->stamp = ++marks->instance->worker->indexes->stamp;
    marks->has_overflowed = false;
    marks->is_void = false;
    marks->defers_all = false;
    marks->is_fresh = true;
    gf_instance_begin_build(marks->instance);
}

bool gf_marks_are_scanning(const struct gf_marks *marks)
{
    return marks->walk >= marks->lookout->walk;
}

double gf_marks_progress(const struct gf_marks *marks)
{
    const struct gf_lookout *lookout = marks->lookout;
    bool is_carried = marks->walk == lookout->walk && marks->cursor < lookout->cursor;

    if (marks->is_void || marks->is_hidden || !gf_marks_are_scanning(marks))
        return !marks->is_void;
    return (double)(is_carried ? lookout->cursor : marks->cursor) /
           (double)(gf_cursor_of(UINT64_MAX) + 1);
}

bool gf_marks_are_valid(const struct gf_marks *marks, const struct gf_partition *partition)
{
    bool is_served = partition->databases[0] && marks->lookout->keyspace == partition->databases[0];

    return (marks->is_hidden ? !is_served && gf_lookout_is_current(marks->lookout) : is_served) &&
           !marks->has_overflowed && !marks->is_void && !marks->is_fresh;
}

bool gf_marks_are_done(const struct gf_marks *marks, const struct gf_partition *partition)
{
    return gf_marks_are_valid(marks, partition) && !marks->lacks_fields &&
           (marks->is_backfilling ||
            (!gf_marks_are_scanning(marks) && gf_dict_count(&marks->backfill) == 0)) &&
           marks->bulk_slots == 0 && (marks->is_hidden || gf_dict_count(&marks->foreseen) == 0) &&
           gf_dict_count(&marks->changed) + gf_dict_count(&marks->pending) == 0;
}

void gf_marks_stamp(struct gf_marks *marks, uint64_t hash)
{
    struct gf_indexes *indexes = marks->instance->worker->indexes;

    indexes->stamps[hash % STAMPS_COUNT] = ++indexes->stamp;
}

bool gf_marks_may_have_seen(const struct gf_marks *marks, struct gf_bytes key, uint64_t hash,
                            uint64_t stamp)
{
    return marks->stamp > stamp ||
           marks->instance->worker->indexes->stamps[hash % STAMPS_COUNT] > stamp ||
           gf_dict_find(&marks->changed, key, NULL) || gf_dict_find(&marks->pending, key, NULL) ||
           gf_dict_find(&marks->bulk, key, NULL) || gf_dict_find(&marks->postponed, key, NULL) ||
           (marks->taken && gf_dict_find(marks->taken, key, NULL));
}
