/* Brings an index up to date with its marks. See pass.h. */
#include "shards/services/indexes/pass.h"

#include "modules/aggregate/index_filter.h"
#include "shards/execution/requests/execute.h"
#include "shards/server.h"
#include "shards/services/indexes/backlog.h"
#include "shards/services/indexes/linker.h"
#include "shards/services/indexes/lookout.h"
#include "shards/services/indexes/marks.h"
#include "shards/worker.h"

#define SCAN_KEYS 64u       /* in one visit of a partition */
#define SCAN_KEYS_MIN 256u  /* of one partition in one pass */
#define DROP_DOCUMENTS 64u  /* between two looks at the budget */
#define BACKLOG_KEYS 64u    /* more marks in one partition: the writer falls behind */
#define OVERDRAFT_PART 32u  /* of maxmemory */
#define KEY_STEPS 8u        /* for a lookup */
#define EVICTION_NS 200000u /* between two looks at whether eviction has caught up */

#define NO_ROOM "The document needs more memory than maxmemory leaves"

struct pass {
    struct gf_instance *instance;
    struct gf_task *task;
    struct gf_index_filter filter;
    struct gf_extract extract;
    bool is_starved;
    bool has_backlog;

    /* Of the partition in turn. */
    struct gf_marks *marks;
    struct gf_dict keys;  /* taken from the marks */
    uint32_t steps_count; /* of the last visit, which could not pause */
    bool begins_anew;
};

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
static bool has_room(struct gf_worker *worker, size_t copied)
{
    uint64_t limit = worker->settings.maxmemory;
    bool may_evict = !(worker->attention & GF_ATTENTION_PAUSE);

    if (may_evict && gf_worker_has_room(worker, 0))
        return true;
    return !worker->headroom.is_exhausted &&
           (limit == 0 ||
            (uint64_t)gf_server_memory(worker->server) <= limit + limit / OVERDRAFT_PART + copied);
}

/* It may evict, so no key is open. */
static bool room_await(struct pass *pass)
{
    struct gf_worker *worker = pass->task->worker;

    if (pass->extract.is_rejected && pass->extract.expire_ms == 0)
        return true; /* the index keeps nothing of it */
    while (worker->maxmemory.is_waiting && pass_step(pass, 1))
        gf_task_wait(pass->task, EVICTION_NS);
    return has_room(worker, pass->extract.values.capacity);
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

/* Returns whether the key is a document. Then it has been read, unless the pass is starved. */
static bool key_read(struct pass *pass, struct gf_bytes name)
{
    const struct gf_schema *schema = pass->instance->schema;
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
    if (is_document && !pass->is_starved)
        document_read(pass, &key);
    gf_task_close(pass->task);
    return is_document;
}

static void key_index(struct pass *pass, struct gf_bytes key)
{
    struct gf_index *index = pass->instance->index;
    struct gf_pace *pace = &pass->task->pace;

    gf_backlog_note(pass->instance);
    (void)gf_dict_remove(&pass->marks->pending, key);
    if (key_read(pass, key)) {
        if (!pass->is_starved && room_await(pass) && document_put(pass, key))
            return;
        pass->is_starved = true;
        gf_marks_add_pending(pass->marks, key);
    }
    gf_index_remove(index, key, pace);
}

/* ---- one partition --------------------------------------------------------------------------- */

static void keys_take(struct pass *pass, struct gf_dict *keys)
{
    pass->keys = *keys;
    pass->marks->taken = &pass->keys;
    gf_dict_init(keys, GF_DICT_KEYS, keys->hash_seed);
}

static void keys_index(struct pass *pass, bool are_changes)
{
    struct gf_instance *instance = pass->instance;
    char text[GF_PACKED_TEXT_MAX];
    struct gf_dict_entry entry;
    struct gf_dict_walk walk;

    instance->backlog.taken_count = gf_dict_count(&pass->keys);
    instance->backlog.takes_changes = are_changes;
    gf_dict_walk_init(&walk, &pass->keys);
    while (gf_dict_walk_next(&walk, &entry)) {
        if (!pass_step(pass, KEY_STEPS + gf_packed_steps(&entry.key)))
            pass->marks->is_void = true;
        if (!marks_hold(pass->marks))
            break;
        instance->backlog.taken_count--;
        key_index(pass, gf_packed_text(&entry.key, text));
        gf_backlog_count_vectors(instance);
    }
    instance->backlog.taken_count = 0;
    pass->marks->taken = NULL;
    gf_dict_free_paced(&pass->keys, &pass->task->pace);
}

static void changes_take(void *context, struct gf_partition *partition)
{
    struct pass *pass = context;
    struct gf_marks *marks = pass->marks;

    pass->steps_count = gf_lookout_renew(marks->lookout);
    if (pass->instance->is_dropped)
        return;
    if (marks->is_void || marks->has_overflowed)
        gf_marks_begin(marks);
    pass->begins_anew = marks->is_fresh;
    marks->is_fresh = false;
    GF_ASSERT(gf_marks_are_valid(marks, partition));
    keys_take(pass, &marks->changed);
}

static void partition_forget(struct pass *pass)
{
    struct gf_marks *marks = pass->marks;
    struct gf_pace *pace = &pass->task->pace;
    bool is_empty;

    garbage_count(pass->instance, 1);
    do {
        is_empty =
            gf_index_drop_partition(pass->instance->index, marks->partition, DROP_DOCUMENTS, pace);
    } while (!is_empty && pass_step(pass, DROP_DOCUMENTS));
    marks->is_void |= !is_empty;
    gf_backlog_count_vectors(pass->instance);
    garbage_count(pass->instance, -1);
}

static void scan_go_on(void *context, struct gf_partition *partition)
{
    struct pass *pass = context;
    struct gf_marks *marks = pass->marks;

    if (!gf_marks_are_valid(marks, partition))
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

/* A scan gets as many keys as the writes, so it ends in a storm of them, too. Returns whether the
 * index has all that the partition had before. */
static bool partition_index(struct pass *pass, struct gf_marks *marks)
{
    const struct gf_worker *worker = pass->task->worker;
    uint64_t changes_count;

    if (!gf_locks_is_away(&worker->locks, marks->partition) &&
        gf_marks_are_done(marks, worker->partitions[marks->partition]))
        return true;
    pass->marks = marks;
    if (!partition_visit(pass, changes_take) || !marks->taken)
        return false;
    changes_count = gf_dict_count(&pass->keys);
    pass->has_backlog |= changes_count > BACKLOG_KEYS;
    pass->task->is_urgent |= pass->has_backlog;
    if (pass->begins_anew)
        partition_forget(pass);
    keys_index(pass, true);
    if (!pass->is_starved)
        partition_scan(pass, SCAN_KEYS_MIN + changes_count);
    if (!pass->is_starved && marks_hold(marks)) {
        keys_take(pass, &marks->pending);
        keys_index(pass, false);
    }
    return marks_hold(marks) && !gf_marks_are_scanning(marks) &&
           gf_dict_count(&marks->pending) == 0;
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

        gf_marks_add_pending(marks, gf_index_key(instance->index, doc));
    }
}

enum gf_pass_result gf_pass_run(struct gf_instance *instance)
{
    struct gf_worker *worker = instance->worker;
    struct pass pass = {.instance = instance,
                        .task = &instance->writer,
                        .is_starved = instance->is_starved && !has_room(worker, 0)};
    bool is_whole = true;

    if (!instance->index)
        instance->index = gf_index_create(instance->schema, worker->server->hash_seed);
    if (!instance->index || !gf_index_filter_init(&pass.filter, instance->schema, &pass.task->pace))
        return GF_PASS_STARVED;
    gf_allowance_look(&instance->allowance, worker);
    expired_mark(&pass);
    for (uint32_t i = 0; i < worker->owned_count; i++)
        is_whole &= partition_index(&pass, &instance->marks[i]);
    gf_backlog_end(instance);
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
