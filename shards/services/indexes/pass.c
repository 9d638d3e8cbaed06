/* Brings an index up to date with its marks. See pass.h. */
#include "shards/services/indexes/pass.h"

#include "core/text.h"
#include "modules/aggregate/index_filter.h"
#include "modules/keyspace/stub.h"
#include "shards/cluster/ownership/preview.h"
#include "shards/execution/run/execute.h"
#include "shards/server.h"
#include "shards/services/indexes/backlog.h"
#include "shards/services/indexes/linker.h"
#include "shards/services/indexes/lookout.h"
#include "shards/services/indexes/marks.h"
#include "shards/worker.h"

#define SCAN_KEYS 64u       /* in one visit of a partition */
#define SCAN_KEYS_MIN 256u  /* of one partition in one pass */
#define POSTPONED_KEYS 256u /* of one pass at least, unless a query waits */
#define ORDERED_KEYS 1024u  /* the first of so many is found in a moment */
#define DROP_DOCUMENTS 64u  /* between two looks at the budget */
#define BACKLOG_KEYS 64u    /* more marks in one partition: the writer falls behind */
#define OVERDRAFT_PART 32u  /* of maxmemory */
#define BACKFILL_PART 64u   /* the same for a backfill: it leaves room for writes */
#define KEY_STEPS 8u        /* for a lookup */
#define EVICTION_NS 200000u /* between two looks at whether eviction has caught up */

#define CHORES_NS_MIN 500000u
#define CHORES_NS_MAX 50000000u
#define PREVIEW_SIZE_MAX (128u << 10) /* bytes of a document that are read without a pause */
#define PREVIEW_STEPS_MAX 8192u

#define NO_ROOM "The document needs more memory than maxmemory leaves"

struct pass {
    struct gf_instance *instance;
    struct gf_task *task;
    struct gf_index_filter filter;
    struct gf_extract extract;
    bool is_starved;
    bool has_backlog;
    bool has_postponed;
    bool may_backfill; /* the core has too many keys to add fields while queries wait */
    uint64_t seed;

    /* Of the partition in turn. */
    struct gf_marks *marks;
    struct gf_dict keys;  /* taken from the marks */
    uint32_t steps_count; /* of the last visit, which could not pause */
    bool begins_anew;
    bool is_preview;
    bool has_bulk;
    bool may_postpone;
};

typedef void key_handler(struct pass *pass, struct gf_bytes key);

static bool pass_step(struct pass *pass, uint32_t count)
{
    return gf_budget_step(&pass->task->budget, count) && !pass->instance->is_dropped;
}

/* The marks have not begun anew since the pass came to them, and need not. */
static bool marks_hold(const struct gf_marks *marks)
{
    return !marks->is_void && !marks->is_fresh;
}

/* ---- memory ---------------------------------------------------------------------------------- */

/* Writes stop by what is resident, and the index only by what is accounted, with an overdraft. So
 * the last writes that a full server has taken still fit into the index. `copied` bytes of a
 * document do not count: its allowance limits them. */
static bool has_room(struct gf_worker *worker, uint32_t overdraft_part, size_t copied)
{
    uint64_t limit = worker->settings.maxmemory;
    bool may_evict = !(worker->attention & GF_ATTENTION_PAUSE);

    if (may_evict && gf_worker_has_room(worker, 0))
        return true;
    return !worker->headroom.is_exhausted &&
           (limit == 0 ||
            (uint64_t)gf_server_memory(worker->server) <= limit + limit / overdraft_part + copied);
}

static bool retired_sweep(struct pass *pass)
{
    if (!gf_index_sweep(pass->instance->index, &pass->task->pace))
        return false;
    gf_backlog_count_vectors(pass->instance);
    return true;
}

static bool room_make(struct pass *pass, uint32_t overdraft_part)
{
    while (!has_room(pass->task->worker, overdraft_part, pass->extract.values.capacity)) {
        if (!pass_step(pass, KEY_STEPS) || !retired_sweep(pass))
            return false;
    }
    return true;
}

static void eviction_await(struct pass *pass)
{
    while (pass->task->worker->maxmemory.is_waiting && pass_step(pass, 1)) {
        if (!retired_sweep(pass))
            gf_task_wait(pass->task, EVICTION_NS);
    }
}

/* It may evict, so no key is open. Writes free as many documents as they add, or retired ones could
 * pile up. */
static bool room_await(struct pass *pass)
{
    struct gf_worker *worker = pass->task->worker;

    if (pass->extract.is_rejected && pass->extract.expire_ms == 0)
        return true; /* the index keeps nothing of it */
    if (pass->instance->backlog.takes_changes || worker->settings.maxmemory != 0)
        (void)retired_sweep(pass);
    eviction_await(pass);
    return room_make(pass, OVERDRAFT_PART);
}

/* While there is garbage, no key is evicted and no write is refused (memory/maxmemory.h). */
static void garbage_count(const struct gf_instance *instance, int change)
{
    atomic_fetch_add(&instance->worker->server->garbage_count, (uint32_t)change);
}

/* ---- one key --------------------------------------------------------------------------------- */

/* Without memory it ends the allowance's budget. */
static void document_read(struct pass *pass, const struct gf_task_key *key)
{
    struct gf_allowance *allowance = &pass->instance->allowance;

    gf_allowance_begin(allowance, &pass->task->pace);
    gf_index_filter_read(&pass->filter, &pass->extract, key->object, key->now_ms,
                         &allowance->budget);
}

/* Returns false if it has to wait for memory. */
static bool document_put(struct pass *pass, struct gf_bytes key)
{
    struct gf_instance *instance = pass->instance;
    struct gf_budget *budget = &instance->allowance.budget;
    struct gf_budget unlimited = gf_budget_unlimited(budget->pace);
    uint32_t partition = pass->marks->partition;

    if (gf_budget_is_open(budget) &&
        gf_index_put(instance->index, key, partition, &pass->extract, budget))
        return true;
    gf_extract_deinit(&pass->extract);
    gf_allowance_look(&instance->allowance, instance->worker);
    pass->extract.failure = NO_ROOM;
    return gf_allowance_is_outgrown(&instance->allowance, instance->worker) &&
           gf_index_put(instance->index, key, partition, &pass->extract, &unlimited);
}

/* Returns whether the key is a document. `extracts`: its fields are read, too. */
static bool key_read(struct pass *pass, struct gf_bytes name, bool extracts)
{
    const struct gf_schema *schema = pass->filter.schema;
    struct gf_task_key key = {.key = name,
                              .partition = pass->marks->partition,
                              .now_ms = gf_core_now_ms(pass->task->worker->core)};
    bool is_document;

    if (!gf_task_open(pass->task, &key)) {
        pass->marks->is_void = true;
        return false;
    }
    gf_marks_stamp(pass->marks, key.hash);
    pass->marks->is_void |= key.keyspace != pass->marks->lookout->keyspace;
    is_document = key.object && gf_schema_takes(schema, key.object);
    if (is_document && extracts)
        document_read(pass, &key);
    gf_task_close(pass->task);
    return is_document;
}

static void key_index(struct pass *pass, struct gf_bytes key)
{
    struct gf_index *index = pass->instance->index;
    struct gf_pace *pace = &pass->task->pace;
    bool is_document;

    gf_backlog_note(pass->instance);
    (void)gf_dict_remove(&pass->marks->pending, key);
    (void)gf_dict_remove(&pass->marks->backfill, key);
    is_document = key_read(pass, key, !pass->is_starved);
    (void)gf_dict_remove(&pass->marks->postponed, key); /* only now it has its stamp */
    if (is_document) {
        if (!pass->is_starved && room_await(pass) && document_put(pass, key))
            return;
        pass->is_starved = true;
        gf_marks_add(pass->marks, &pass->marks->pending, key);
    }
    gf_index_retire(index, key, pace);
}

static void key_postpone(struct pass *pass, struct gf_bytes name)
{
    struct gf_index *index = pass->instance->index;

    gf_backlog_note(pass->instance);
    if (gf_index_find(index, name) == GF_NO_DOC || key_read(pass, name, false))
        gf_marks_add(pass->marks, &pass->marks->postponed, name);
    else
        gf_index_retire(index, name, &pass->task->pace);
}

/* Prefetches the keys that the walk brings next. */
static void keys_prefetch(struct pass *pass, struct gf_dict_walk walk)
{
    const struct gf_worker *worker = pass->task->worker;
    const struct gf_marks *marks = pass->marks;
    char text[GF_PACKED_TEXT_MAX];
    struct gf_dict_entry entry;

    if (!worker->cold || gf_locks_is_away(&worker->locks, marks->partition))
        return;
    while (gf_dict_walk_next(&walk, &entry) &&
           gf_task_prefetch(pass->task, marks->lookout->keyspace, gf_packed_text(&entry.key, text)))
        continue;
}

/* Only keys that are picked in order can be prefetched. */
static void entry_pick(struct pass *pass, const struct gf_dict *keys,
                       struct gf_dict_entry *ret_entry)
{
    struct gf_dict_walk walk;

    if (!pass->task->worker->cold || gf_dict_count(keys) > ORDERED_KEYS) {
        gf_dict_random(keys, &pass->seed, ret_entry);
        return;
    }
    gf_dict_walk_init(&walk, keys);
    keys_prefetch(pass, walk);
    (void)gf_dict_walk_next(&walk, ret_entry); /* there are keys */
}

/* `handle` gets a copy of any of the keys, so it may remove it. */
static void key_pick(struct pass *pass, const struct gf_dict *keys, key_handler *handle)
{
    char text[GF_PACKED_TEXT_MAX];
    struct gf_dict_entry entry;
    struct gf_buf copy = {0};
    struct gf_bytes key;

    entry_pick(pass, keys, &entry);
    gf_buf_add(&copy, gf_packed_text(&entry.key, text));
    key = copy.size > 0 ? gf_buf_bytes(&copy) : GF_BYTES("");
    handle(pass, key);
    gf_buf_deinit(&copy);
    gf_backlog_count_vectors(pass->instance);
}

/* ---- one partition --------------------------------------------------------------------------- */

static void keys_take(struct pass *pass, struct gf_dict *keys)
{
    pass->keys = *keys;
    pass->marks->taken = &pass->keys;
    gf_dict_init(keys, GF_DICT_KEYS, keys->hash_seed);
}

static void keys_handle(struct pass *pass, key_handler *handle, bool are_changes)
{
    struct gf_instance *instance = pass->instance;
    char text[GF_PACKED_TEXT_MAX];
    struct gf_dict_entry entry;
    struct gf_dict_walk walk;

    instance->backlog.taken_count = gf_dict_count(&pass->keys);
    instance->backlog.takes_changes = are_changes;
    gf_dict_walk_init(&walk, &pass->keys);
    for (struct gf_dict_walk rest = walk; gf_dict_walk_next(&walk, &entry); rest = walk) {
        if (!pass_step(pass, KEY_STEPS + gf_packed_steps(&entry.key)))
            pass->marks->is_void = true;
        if (!marks_hold(pass->marks))
            break;
        instance->backlog.taken_count--;
        if (handle == key_index)
            keys_prefetch(pass, rest);
        handle(pass, gf_packed_text(&entry.key, text));
        gf_backlog_count_vectors(instance);
    }
    instance->backlog.taken_count = 0;
    pass->marks->taken = NULL;
    gf_dict_free_paced(&pass->keys, &pass->task->pace);
}

/* A build that is under way stays one. */
static void fields_add(const struct pass *pass, struct gf_marks *marks)
{
    if (pass->may_backfill && !marks->is_fresh && !gf_marks_are_scanning(marks))
        marks->is_backfilling = true;
    gf_marks_scan(marks);
}

static void changes_take(void *context, struct gf_partition *partition)
{
    struct pass *pass = context;
    struct gf_marks *marks = pass->marks;

    pass->steps_count = gf_lookout_renew(marks->lookout);
    if (pass->instance->is_dropped)
        return;
    pass->is_preview = gf_lookout_is_ahead(marks->lookout);
    if (marks->is_void || marks->has_overflowed ||
        (pass->is_preview && !marks->is_hidden && !marks->is_fresh))
        gf_marks_begin(marks);
    if (marks->lacks_fields)
        fields_add(pass, marks);
    if (pass->is_preview)
        gf_marks_end_backfill(marks);
    pass->begins_anew = marks->is_fresh;
    marks->is_fresh = false;
    marks->keys_count = gf_keyspace_count(marks->lookout->keyspace);
    if (gf_dict_count(&marks->bulk) + gf_dict_count(&marks->postponed) == 0)
        gf_bulk_leave(pass->task->worker->server, &marks->bulk_slots);
    pass->has_bulk = marks->bulk_slots != 0;
    GF_ASSERT(pass->is_preview || marks->is_hidden || gf_marks_are_valid(marks, partition));
    if (!pass->is_preview)
        keys_take(pass, &marks->changed);
}

static void partition_forget(struct pass *pass)
{
    struct gf_marks *marks = pass->marks;
    struct gf_pace *pace = &pass->task->pace;
    bool is_empty;

    marks->deferred_size = 0;
    gf_dict_free_paced(&marks->deferred, pace);
    do {
        is_empty =
            gf_index_drop_partition(pass->instance->index, marks->partition, DROP_DOCUMENTS, pace);
    } while (!is_empty && pass_step(pass, DROP_DOCUMENTS));
    marks->is_void |= !is_empty;
    gf_backlog_count_vectors(pass->instance);
}

/* Returns whether queries find nothing of the partition. */
static bool partition_hide(struct pass *pass)
{
    struct gf_marks *marks = pass->marks;

    if (!marks->is_hidden && marks_hold(marks)) {
        marks->is_hidden = gf_index_hide_partition(pass->instance->index, marks->partition);
        pass->is_starved |= !marks->is_hidden;
        marks->lookout->may_have_preview = true;
    }
    return marks->is_hidden;
}

static void partition_show(struct pass *pass)
{
    struct gf_marks *marks = pass->marks;

    marks->is_hidden = false;
    if (!gf_index_show_partition(pass->instance->index, marks->partition, &pass->task->pace))
        marks->is_void = true;
}

static void scan_go_on(void *context, struct gf_partition *partition)
{
    struct pass *pass = context;
    struct gf_marks *marks = pass->marks;

    if (!gf_marks_are_valid(marks, partition) || !gf_lookout_is_current(marks->lookout))
        marks->is_void |= !marks->is_fresh;
    else if (gf_marks_are_scanning(marks))
        pass->steps_count = SCAN_KEYS + gf_lookout_walk(marks->lookout, marks, SCAN_KEYS);
}

/* Returns false if the pass is to end. */
static bool partition_visit(struct pass *pass, gf_task_visitor *visit)
{
    uint32_t steps_count = 1 + pass->steps_count;

    pass->steps_count = 0;
    return pass_step(pass, steps_count) &&
           gf_task_visit(pass->task, pass->marks->partition, visit, pass);
}

static void partition_scan(struct pass *pass, uint64_t count)
{
    const struct gf_marks *marks = pass->marks;
    uint64_t seen = 0;

    while (seen < count && marks_hold(marks) && gf_marks_are_scanning(marks) &&
           partition_visit(pass, scan_go_on))
        seen += SCAN_KEYS;
}

static void bulk_take(void *context, struct gf_partition *partition)
{
    struct pass *pass = context;

    (void)partition;
    pass->may_postpone =
        !pass->is_starved && !pass->instance->is_starved &&
        !gf_bulk_is_any_forced(pass->task->worker->server, pass->marks->bulk_slots);
    keys_take(pass, &pass->marks->bulk);
}

static void key_skip(struct pass *pass, struct gf_bytes key)
{
    (void)pass;
    (void)key;
}

/* Returns false if the pass is to end. A preview has another keyspace than the one written to. */
static bool bulk_sort(struct pass *pass)
{
    key_handler *handle = pass->is_preview ? key_skip : key_index;

    if (!pass->has_bulk)
        return true;
    if (!partition_visit(pass, bulk_take))
        return false;
    pass->instance->bulk_ns = pass->task->worker->core->now_ns;
    pass->task->is_urgent = pass->has_backlog = true;
    if (pass->may_postpone && !pass->is_preview) {
        pass->has_postponed = true;
        keys_handle(pass, key_postpone, true);
        return true;
    }
    keys_handle(pass, handle, true);
    keys_take(pass, &pass->marks->postponed);
    keys_handle(pass, handle, true);
    return true;
}

/* Queries may miss the documents of a SWAPDB only while its reply waits. That must not be for
 * memory. */
static bool swap_is_overdue(const struct gf_instance *instance, const struct gf_marks *marks)
{
    return marks->swap_slots != 0 &&
           (instance->is_starved || instance->backfill_is_starved ||
            gf_bulk_is_any_forced(instance->worker->server, marks->swap_slots));
}

/* A scan gets as many keys as the writes, so it ends in a storm of them, too. Returns whether the
 * index has all that the partition had before. */
static bool partition_index(struct pass *pass, struct gf_marks *marks)
{
    const struct gf_worker *worker = pass->task->worker;
    uint64_t changes_count;

    if (swap_is_overdue(pass->instance, marks))
        gf_marks_end_backfill(marks);
    if (!gf_locks_is_away(&worker->locks, marks->partition) &&
        gf_marks_are_done(marks, worker->partitions[marks->partition]))
        return true;
    pass->marks = marks;
    pass->is_preview = false;
    if (!partition_visit(pass, changes_take) || !(marks->taken || pass->is_preview))
        return false;
    if (pass->begins_anew)
        partition_forget(pass);
    if (pass->is_preview)
        return bulk_sort(pass) && partition_hide(pass);
    if (marks->is_hidden)
        partition_show(pass);
    changes_count = gf_dict_count(&pass->keys);
    pass->has_backlog |= changes_count > BACKLOG_KEYS;
    pass->task->is_urgent |= pass->has_backlog;
    keys_handle(pass, key_index, true);
    if (!bulk_sort(pass))
        return false;
    keys_take(pass, &marks->foreseen);
    keys_handle(pass, key_index, false);
    keys_take(pass, &marks->deferred);
    keys_handle(pass, key_index, false);
    marks->deferred_size = 0;
    if (!marks->is_backfilling) {
        keys_take(pass, &marks->backfill); /* of one that was broken off */
        keys_handle(pass, key_index, false);
        if (!pass->is_starved)
            partition_scan(pass, SCAN_KEYS_MIN + changes_count);
    }
    if (!pass->is_starved && marks_hold(marks)) {
        keys_take(pass, &marks->pending);
        keys_handle(pass, key_index, false);
    }
    return marks_hold(marks) && (marks->is_backfilling || !gf_marks_are_scanning(marks)) &&
           gf_dict_count(&marks->pending) == 0;
}

/* ---- chores ---------------------------------------------------------------------------------- */

static void pause_skip(struct gf_pace *pace)
{
    pace->left = 0;
}

/* Nothing locks the key, so it is read in one step. Returns false if it is too large for that, or
 * has a failure, which its owner still counts. */
static bool preview_read(struct pass *pass, const struct gf_object *object, uint64_t now_ms,
                         uint32_t *ret_steps)
{
    struct gf_pace pace = {.left = PREVIEW_STEPS_MAX, .pause = pause_skip};
    struct gf_budget budget = gf_budget_unlimited(&pace);

    if (pass->marks->defers_all ||
        (pass->instance->schema->is_json && gf_object_bytes(object).size > PREVIEW_SIZE_MAX))
        return false;
    budget.bytes_left = PREVIEW_SIZE_MAX;
    gf_index_filter_read(&pass->filter, &pass->extract, object, now_ms, &budget);
    pass->marks->defers_all = pace.left == 0;
    *ret_steps = PREVIEW_STEPS_MAX - pace.left;
    return gf_budget_is_open(&budget) && !pass->extract.failure;
}

/* The overdraft of has_room is left to the partitions that are served. A key that is deferred again
 * keeps its first estimate. */
static void preview_index(struct pass *pass, struct gf_bytes key)
{
    struct gf_worker *worker = pass->task->worker;
    struct gf_marks *marks = pass->marks;
    bool fits = (worker->attention & GF_ATTENTION_PAUSE) || gf_worker_has_room(worker, 0);
    uint64_t hash = gf_keyspace_hash(worker->server->hash_seed, key);
    uint64_t now_ms = gf_core_now_ms(worker->core);
    struct gf_keyspace *keyspace = marks->lookout->keyspace;
    struct gf_object *found = gf_keyspace_peek_key(keyspace, hash, key, now_ms);
    bool was_deferred = gf_dict_remove(&marks->deferred, key);

    (void)gf_dict_remove(&marks->changed, key);
    (void)gf_dict_remove(&marks->pending, key);
    if (found && gf_schema_takes(pass->instance->schema, found)) {
        struct gf_object *object = gf_stub_open(keyspace, found);
        uint64_t size = object ? gf_extract_index_size(pass->filter.schema, object, now_ms) : 0;
        uint32_t steps_count = 0;
        bool is_read = object && fits && preview_read(pass, object, now_ms, &steps_count);

        gf_stub_close(keyspace, found, object);
        gf_allowance_begin(&pass->instance->allowance, &pass->task->pace);
        gf_pace_step(&pass->task->pace, steps_count);
        if (is_read && room_await(pass) && document_put(pass, key))
            return;
        gf_marks_add(marks, &marks->deferred, key);
        marks->deferred_size += was_deferred ? 0 : size;
        marks->lookout->may_have_preview = true;
    }
    gf_index_retire(pass->instance->index, key, &pass->task->pace);
}

static bool preview_is_readable(const struct gf_worker *worker, const struct gf_marks *marks)
{
    return marks->is_hidden && !gf_locks_is_away(&worker->locks, marks->partition) &&
           gf_marks_are_valid(marks, worker->partitions[marks->partition]) &&
           !gf_preview_keys(worker, marks->partition).is_busy;
}

/* The key stays marked if the preview cannot be read after the fetch. */
static void preview_fetch_and_index(struct pass *pass, struct gf_bytes key)
{
    struct gf_task *task = pass->task;

    while (task->prefetched_count > 0 ||
           gf_task_prefetch(task, pass->marks->lookout->keyspace, key)) {
        if (!gf_task_fetch(task) || !preview_is_readable(task->worker, pass->marks))
            return;
    }
    preview_index(pass, key);
}

/* One key, or one stretch of the walk. Returns false if it can do nothing now. */
static bool preview_go_on(struct pass *pass, struct gf_marks *marks)
{
    const struct gf_worker *worker = pass->task->worker;
    const struct gf_dict *keys =
        gf_dict_count(&marks->pending) > 0 ? &marks->pending : &marks->changed;

    if (!preview_is_readable(worker, marks))
        return false;
    if (keys == &marks->changed && gf_marks_are_scanning(marks))
        return pass_step(pass, SCAN_KEYS + gf_lookout_walk(marks->lookout, marks, SCAN_KEYS));
    if (gf_dict_count(keys) == 0)
        return false;
    pass->marks = marks;
    key_pick(pass, keys, worker->cold ? preview_fetch_and_index : preview_index);
    return true;
}

/* One key, or one stretch of the walk. Returns false if it can do nothing now. */
static bool backfill_go_on(struct pass *pass, struct gf_marks *marks)
{
    struct gf_instance *instance = pass->instance;

    if (!marks->is_backfilling || !marks_hold(marks) || pass->is_starved ||
        instance->backfill_is_starved)
        return false;
    pass->marks = marks;
    if (gf_dict_count(&marks->backfill) == 0) {
        if (gf_marks_are_scanning(marks))
            return partition_visit(pass, scan_go_on);
        gf_marks_end_backfill(marks);
        return false;
    }
    eviction_await(pass);
    instance->backfill_is_starved = !room_make(pass, BACKFILL_PART);
    if (instance->backfill_is_starved)
        return false;
    key_pick(pass, &marks->backfill, key_index);
    return true;
}

static bool chore_go_on(struct pass *pass, struct gf_marks *marks)
{
    return marks->is_hidden ? preview_go_on(pass, marks) : backfill_go_on(pass, marks);
}

/* They get as much time as others have had since they were put off, so they end under any load. */
static uint64_t chores_end_ns(uint64_t now_ns, uint64_t put_off_ns)
{
    uint64_t owed_ns = put_off_ns != 0 ? now_ns - put_off_ns : 0;

    return now_ns + CHORES_NS_MIN + (owed_ns < CHORES_NS_MAX ? owed_ns : CHORES_NS_MAX);
}

static void postponed_index(struct pass *pass, uint64_t put_off_ns)
{
    struct gf_instance *instance = pass->instance;
    struct gf_core *core = instance->worker->core;
    uint64_t end_ns = chores_end_ns(gf_core_clock_ns(core), put_off_ns);
    uint32_t count = 0;

    instance->backlog.takes_changes = true;
    for (uint32_t i = 0; i < instance->worker->owned_count; i++) {
        pass->marks = &instance->marks[i];
        while (gf_dict_count(&pass->marks->postponed) > 0 && pass_step(pass, KEY_STEPS) &&
               marks_hold(pass->marks)) {
            key_pick(pass, &pass->marks->postponed, key_index);
            if ((++count >= POSTPONED_KEYS || !gf_list_empty(&instance->waiting)) &&
                gf_core_clock_ns(core) >= end_ns)
                return;
        }
    }
}

static void chores_run(struct pass *pass, uint64_t put_off_ns)
{
    struct gf_instance *instance = pass->instance;
    struct gf_worker *worker = instance->worker;
    uint64_t now_ns = gf_core_clock_ns(worker->core);
    uint64_t end_ns = chores_end_ns(now_ns, put_off_ns);
    uint32_t place =
        worker->layout.splits_keys || instance->is_backfilling ? 0 : worker->owned_count;

    instance->backlog.takes_changes = false;
    instance->backfill_is_starved = false;
    while (now_ns < end_ns) {
        while (place < worker->owned_count && !chore_go_on(pass, &instance->marks[place]))
            place++;
        if ((!retired_sweep(pass) && place == worker->owned_count) || !pass_step(pass, KEY_STEPS))
            return;
        now_ns = gf_core_clock_ns(worker->core);
    }
    instance->chores_ns = now_ns;
}

/* ---- all partitions -------------------------------------------------------------------------- */

/* Expiry is logical, so the keyspace may not tell of it for a long time. */
static void expired_mark(struct pass *pass)
{
    struct gf_instance *instance = pass->instance;
    uint64_t now_ms = gf_core_now_ms(instance->worker->core);
    uint32_t doc;

    while (pass_step(pass, KEY_STEPS) &&
           (doc = gf_index_pop_due(instance->index, now_ms)) != GF_NO_DOC) {
        uint16_t partition = (uint16_t)gf_index_partition(instance->index, doc);
        struct gf_marks *marks = gf_marks_of(instance, partition);

        gf_marks_add(marks, &marks->pending, gf_index_key(instance->index, doc));
    }
}

static uint64_t keys_count(const struct gf_instance *instance)
{
    const struct gf_worker *worker = instance->worker;
    uint64_t count = 0;

    for (uint32_t i = 0; i < worker->owned_count; i++) {
        const struct gf_marks *marks = &instance->marks[i];

        count += gf_locks_is_away(&worker->locks, marks->partition) || !marks->lookout->keyspace
                     ? marks->keys_count
                     : gf_keyspace_count(marks->lookout->keyspace);
    }
    return count;
}

/* Gives the index the instance's schema. Returns false without memory. */
static bool index_prepare(struct pass *pass)
{
    struct gf_instance *instance = pass->instance;

    if (!instance->index)
        instance->index = gf_index_create(instance->schema, instance->worker->server->hash_seed);
    if (!instance->index || gf_index_schema(instance->index) == instance->schema)
        return instance->index != NULL;
    if (!gf_index_extend(instance->index, instance->schema))
        return false;
    for (uint32_t i = 0; i < instance->worker->owned_count; i++)
        instance->marks[i].lacks_fields = true;
    pass->may_backfill = keys_count(instance) > instance->backlog.changes_max;
    return true;
}

/* After a whole pass. FT.ALTER may have come again meanwhile. */
static void backfill_look(struct gf_instance *instance)
{
    const struct gf_schema *schema = gf_index_schema(instance->index);

    for (uint32_t i = 0; i < instance->worker->owned_count; i++) {
        if (instance->marks[i].is_backfilling || !marks_hold(&instance->marks[i]))
            return;
    }
    instance->filled_count = schema->fields_count;
    instance->is_backfilling = schema != instance->schema;
}

enum gf_pass_result gf_pass_run(struct gf_instance *instance)
{
    struct gf_worker *worker = instance->worker;
    struct pass pass = {
        .instance = instance, .task = &instance->writer, .seed = instance->passes_count};
    uint64_t put_off_ns = instance->chores_ns;
    bool is_whole = true;

    instance->chores_ns = 0;
    if (!index_prepare(&pass) ||
        !gf_index_filter_init(&pass.filter, instance->schema, &pass.task->pace))
        return GF_PASS_STARVED;
    pass.is_starved = instance->is_starved && !room_make(&pass, OVERDRAFT_PART);
    gf_allowance_look(&instance->allowance, worker);
    if (put_off_ns != 0)
        postponed_index(&pass, put_off_ns);
    expired_mark(&pass);
    for (uint32_t i = 0; i < worker->owned_count; i++)
        is_whole &= partition_index(&pass, &instance->marks[i]);
    if (is_whole || pass.is_starved || gf_list_empty(&instance->waiting))
        chores_run(&pass, put_off_ns);
    if (pass.has_postponed)
        instance->chores_ns = gf_core_clock_ns(worker->core);
    if (is_whole && !pass.is_starved && instance->is_backfilling)
        backfill_look(instance);
    gf_backlog_end(instance);
    gf_task_fetch_end(pass.task);
    gf_extract_deinit(&pass.extract);
    gf_index_filter_deinit(&pass.filter);
    instance->writer.is_urgent = pass.has_backlog;
    if (is_whole)
        return GF_PASS_WHOLE;
    return pass.is_starved ? GF_PASS_STARVED : GF_PASS_UNFINISHED;
}

static void lookout_renew(void *lookout, struct gf_partition *partition)
{
    (void)partition;
    (void)gf_lookout_renew(lookout);
}

void gf_pass_dismantle(struct gf_instance *instance)
{
    struct gf_task *task = &instance->writer;
    struct gf_index *index = instance->index;

    gf_linker_await(instance, task);
    instance->index = NULL;
    garbage_count(instance, 1);
    gf_index_destroy(index, &task->pace);
    garbage_count(instance, -1);
    for (uint32_t i = 0; i < instance->worker->owned_count; i++) {
        struct gf_marks *marks = &instance->marks[i];

        if (!gf_task_visit(task, marks->partition, lookout_renew, marks->lookout))
            return;
        gf_pace_step(&task->pace, SCAN_KEYS);
        gf_marks_deinit(marks, &task->pace);
    }
    gf_backlog_end(instance);
}
