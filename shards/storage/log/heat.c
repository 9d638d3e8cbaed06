/* The periods of heat.h, and the way of notes into the log and out of it.
 *
 * With cold-size, uses are noted also where no key is evicted, and the note of a value that the
 * leader has in memory stands twice. Followers bring in only those, so a scan does not reach them.
 */
#include "shards/storage/log/heat.h"

#include <endian.h>
#include <string.h>

#include "modules/keyspace/stub.h"
#include "modules/keyspace/uses.h"
#include "shards/storage/cold/cold.h"
#include "shards/storage/cold/warming.h"
#include "shards/storage/memory/activity.h"
#include "shards/storage/memory/eviction.h"
#include "shards/worker.h"

#define PERIOD_MS 30000u
#define KEYS_PER_CHANGE 8u /* a period ends after one change for so many keys ... */
#define KEYS_PER_NOTE 4u   /* ... or one note */
#define NOTES_PER_MS 8u    /* that time pays for: 70 KiB a second */
#define NOTES_PER_CHANGE 4u
#define CREDIT_PER_KEY 2 /* notes that can be paid in advance */
#define NOTE_ELEMENTS 2u /* that take about as long as applying a note */

static bool is_wanted(const struct gf_worker *worker)
{
    enum gf_eviction_policy policy = worker->maxmemory.evictor.policy;

    return gf_record_is_replicated(&worker->record) &&
           (gf_eviction_is_by_use(policy) || worker->cold);
}

static bool log_takes_notes(const struct gf_worker *worker)
{
    return worker->view.role != GF_ROLE_DEPOSED && !worker->view.lacks_disks &&
           gf_journal_room(worker->durable.journal) == SIZE_MAX;
}

/* Begins the first period, or the next one if this one is over. */
static void period_renew(struct gf_worker *worker, int64_t keys)
{
    struct gf_heat *heat = &worker->heat;
    uint64_t age_ms = gf_core_now_ms(worker->core) - heat->since_ms;
    uint64_t changes = worker->key_counts.changes - heat->changes;
    int64_t credit = keys * CREDIT_PER_KEY;

    if (heat->since_ms != 0) {
        uint64_t paid = age_ms * NOTES_PER_MS + changes * NOTES_PER_CHANGE;
        int64_t left = heat->credit + (int64_t)(paid - heat->notes);
        bool is_over = age_ms >= PERIOD_MS || heat->saw_rewrite ||
                       changes * KEYS_PER_CHANGE + heat->notes * KEYS_PER_NOTE > (uint64_t)keys;

        if (left < 0 || !is_over)
            return;
        credit = left < credit ? left : credit;
    }
    *heat = (struct gf_heat){.since_ms = gf_core_now_ms(worker->core),
                             .changes = worker->key_counts.changes,
                             .credit = credit};
}

static uint64_t note_hash(const char *note)
{
    uint64_t hash;

    memcpy(&hash, note, sizeof(hash));
    return le64toh(hash);
}

static bool note_is_repeated(struct gf_bytes notes, size_t at)
{
    return at > 0 && memcmp(notes.data + at - GF_USE_SIZE, notes.data + at, GF_USE_SIZE) == 0;
}

/* A cold key's note only serves eviction. */
static void notes_mark_hot(const struct gf_worker *worker, const struct gf_keyspace *keyspace,
                           struct gf_buf *notes)
{
    const struct gf_bytes all = {.data = notes->data, .size = notes->size};
    bool evicts = gf_eviction_is_by_use(worker->maxmemory.evictor.policy);
    struct gf_buf marked = {0};

    for (size_t at = 0; at < all.size; at += GF_USE_SIZE) {
        const struct gf_bytes note = {.data = all.data + at, .size = GF_USE_SIZE};
        uint32_t times = gf_stub_find(keyspace, note_hash(note.data)) ? evicts : 2;

        for (; times > 0 && !note_is_repeated(all, at); times--)
            gf_buf_add(&marked, note);
    }
    gf_buf_deinit(notes);
    *notes = marked;
}

/* The keys among which the notes decide: with cold-size, those whose values are in memory. */
static int64_t keys_count(struct gf_worker *worker)
{
    int64_t count = -(int64_t)gf_cold_figures_of(worker).keys;

    gf_eviction_count_active(worker);
    if (!worker->cold)
        return atomic_load(&worker->maxmemory.keys);
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        uint16_t id = worker->owned[i];
        const struct gf_partition *it = gf_serving_has(worker->durable.serving, id)
                                            ? worker->partitions[id]
                                            : worker->replay.partitions[id];

        if (gf_locks_is_away(&worker->locks, id))
            continue;
        for (uint32_t db = 0; db < worker->settings.databases; db++)
            count += it->databases[db] ? (int64_t)gf_keyspace_count(it->databases[db]) : 0;
    }
    return count > 0 ? count : 0;
}

/* Logs the partition's notes, and tells it the period; 0: it is to note no more. */
static void partition_collect(struct gf_worker *worker, struct gf_partition *partition,
                              uint64_t since_ms)
{
    partition->context.notes_uses = since_ms != 0;
    for (uint32_t db = 0; db < worker->settings.databases; db++) {
        struct gf_buf notes;

        if (!partition->databases[db])
            continue;
        notes = gf_keyspace_take_uses(partition->databases[db], since_ms);
        if (worker->cold)
            notes_mark_hot(worker, partition->databases[db], &notes);
        if (notes.size > 0 && since_ms != 0 && log_takes_notes(worker) &&
            gf_serving_has(worker->durable.serving, partition->id))
            gf_record_used(worker, partition->id, db,
                           (struct gf_bytes){.data = notes.data, .size = notes.size});
        worker->heat.notes += notes.size / GF_USE_SIZE;
        gf_buf_deinit(&notes);
    }
}

/* Returns false if a partition was on another core. */
static bool partitions_collect(struct gf_worker *worker, uint64_t since_ms)
{
    bool has_all = true;

    for (uint32_t i = 0; i < worker->owned_count; i++) {
        if (gf_locks_is_away(&worker->locks, worker->owned[i]))
            has_all = false;
        else
            partition_collect(worker, worker->partitions[worker->owned[i]], since_ms);
    }
    return has_all;
}

static void active_collect(struct gf_worker *worker)
{
    for (uint32_t i = 0; (i = gf_activity_next(worker, i)) < worker->owned_count; i++) {
        if (!gf_locks_is_away(&worker->locks, worker->owned[i]))
            partition_collect(worker, worker->partitions[worker->owned[i]], worker->heat.since_ms);
    }
}

void gf_heat_tick(struct gf_worker *worker)
{
    struct gf_heat *heat = &worker->heat;
    uint64_t since_ms = heat->since_ms;

    if (!is_wanted(worker)) {
        if (heat->since_ms != 0 && partitions_collect(worker, 0))
            heat->since_ms = 0;
        return;
    }
    period_renew(worker, keys_count(worker));
    heat->saw_rewrite |= worker->compact.active;
    if (heat->since_ms == since_ms)
        active_collect(worker);
    else
        (void)partitions_collect(worker, heat->since_ms); /* a later tick finds the others */
}

bool gf_heat_replay(struct gf_worker *worker, uint16_t partition, const struct gf_entry_seen *seen,
                    struct gf_bytes notes)
{
    bool warms =
        worker->cold && seen->now_ms + 2 * (uint64_t)PERIOD_MS > gf_core_now_ms(worker->core);
    struct gf_keyspace *keyspace;

    if (notes.size % GF_USE_SIZE != 0)
        return false;
    if (seen->db >= worker->replay.partitions[partition]->databases_count)
        return true;
    keyspace = worker->replay.partitions[partition]->databases[seen->db];
    for (size_t at = 0; keyspace && at < notes.size; at += GF_USE_SIZE) {
        gf_keyspace_apply_use(keyspace, notes.data + at, seen->now_ms);
        if (warms && note_is_repeated(notes, at) &&
            gf_stub_find(keyspace, note_hash(notes.data + at)))
            gf_warming_add(worker,
                           (struct gf_warm_key){note_hash(notes.data + at), seen->db, partition});
        gf_pace_step(worker->replay.pace, NOTE_ELEMENTS);
    }
    return true;
}
