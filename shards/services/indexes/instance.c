/* Decides when an instance's writer runs, and when its readers do. See instance.h. */
#include "shards/services/indexes/instance.h"

#include "core/hash.h"
#include "shards/server.h"
#include "shards/services/indexes/indexes.h"
#include "shards/services/indexes/lookout.h"
#include "shards/services/indexes/marks.h"
#include "shards/services/indexes/pass.h"
#include "shards/worker.h"

#define DELAY_NS 1000000u    /* all writes to a key within this time are indexed as one */
#define ALERT_NS 1000000000u /* after a bulk write */
#define PROGRESS_MAX 0.99    /* of a build whose walks are over */

struct reader {
    struct gf_link link; /* gf_instance.waiting */
    struct gf_task *task;
    uint64_t passes_count; /* of the instance, when it came */
    enum gf_instance_entry result;
    bool takes_starved;
};

/* What has changed in a partition that is away cannot be known. `counts_away`: assume something. */
static bool is_behind(const struct gf_instance *instance, bool counts_away)
{
    const struct gf_worker *worker = instance->worker;

    if (!instance->index || instance->is_building || instance->is_backfilling ||
        gf_index_retired_count(instance->index) > 0 ||
        gf_index_first_expire_ms(instance->index) <= gf_core_now_ms(worker->core))
        return true;
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        uint16_t id = worker->owned[i];

        if (gf_locks_is_away(&worker->locks, id)
                ? counts_away
                : !gf_marks_are_done(&instance->marks[i], worker->partitions[id]))
            return true;
    }
    return false;
}

/* ---- readers --------------------------------------------------------------------------------- */

/* The last pass has run, and has removed all that is no document any more. */
static bool has_only_documents(const struct gf_instance *instance)
{
    for (uint32_t i = 0; i < instance->worker->owned_count; i++) {
        if (instance->marks[i].is_void || instance->marks[i].is_fresh)
            return false;
    }
    return instance->index && gf_budget_is_open(&instance->writer.budget);
}

/* Answers those that came before the pass with this number began. */
static void readers_answer(struct gf_instance *instance, uint64_t pass,
                           enum gf_instance_entry result)
{
    struct gf_link *link;

    while ((link = gf_list_peek_front(&instance->waiting))) {
        struct reader *reader = gf_container(link, struct reader, link);

        if (reader->passes_count >= pass)
            return;
        gf_list_remove(link);
        reader->result = result;
        if (result == GF_INSTANCE_STARVED && reader->takes_starved && has_only_documents(instance))
            reader->result = GF_INSTANCE_ENTERED;
        instance->readers_count += reader->result == GF_INSTANCE_ENTERED;
        gf_task_wake(reader->task);
    }
}

static bool has_swap(const struct gf_instance *instance)
{
    for (uint32_t i = 0; i < instance->worker->owned_count; i++) {
        if (instance->marks[i].swap_slots != 0)
            return true;
    }
    return false;
}

/* A reader waits for a backfill outside the line, where it would keep those behind it. */
enum gf_instance_entry gf_instance_enter(struct gf_instance *instance, struct gf_task *task,
                                         uint32_t fields_count, bool takes_starved)
{
    do {
        enum gf_instance_entry entry =
            gf_instance_enter_until(instance, task, takes_starved, UINT64_MAX);

        if (entry != GF_INSTANCE_ENTERED ||
            (fields_count <= instance->filled_count && !(takes_starved && has_swap(instance))))
            return entry;
        gf_instance_leave(instance);
        if (instance->backfill_is_starved && !takes_starved)
            return GF_INSTANCE_STARVED;
    } while (gf_task_await(task));
    return GF_INSTANCE_CANCELLED;
}

enum gf_instance_entry gf_instance_enter_until(struct gf_instance *instance, struct gf_task *task,
                                               bool takes_starved, uint64_t end_ns)
{
    struct reader reader = {.task = task,
                            .passes_count = instance->passes_count,
                            .result = GF_INSTANCE_CANCELLED,
                            .takes_starved = takes_starved};

    if (instance->is_dropped)
        return GF_INSTANCE_DROPPED;
    if (!instance->is_writing && !is_behind(instance, true)) {
        instance->is_starved = false;
        instance->readers_count++;
        readers_answer(instance, UINT64_MAX, GF_INSTANCE_ENTERED);
        return GF_INSTANCE_ENTERED;
    }
    gf_list_push_back(&instance->waiting, &reader.link);
    gf_instance_look(instance);
    while (!gf_link_is_free(&reader.link) && task->worker->core->now_ns < end_ns &&
           gf_task_await(task))
        continue;
    if (!gf_link_is_free(&reader.link))
        gf_list_remove(&reader.link);
    return reader.result;
}

void gf_instance_leave(struct gf_instance *instance)
{
    GF_ASSERT(instance->readers_count > 0);
    instance->readers_count--;
    if (!gf_list_empty(&instance->waiting) || instance->is_dropped || instance->backlog.holds ||
        instance->chores_ns != 0)
        gf_instance_look(instance);
}

double gf_instance_progress(const struct gf_instance *instance)
{
    uint32_t count = instance->worker->owned_count;
    double sum = 0;

    for (uint32_t i = 0; i < count; i++)
        sum += gf_marks_progress(&instance->marks[i]);
    return (count > 0 ? sum / count : 1) *
           (instance->is_building || instance->is_backfilling ? PROGRESS_MAX : 1);
}

/* ---- the writer ------------------------------------------------------------------------------ */

static struct gf_instance *instance_of(struct gf_task *writer)
{
    return gf_container(writer, struct gf_instance, writer);
}

static void writer_resumed(struct gf_task *writer)
{
    gf_allowance_look(&instance_of(writer)->allowance, writer->worker);
    if (writer->worker->indexes->has_left)
        (void)gf_budget_close(&writer->budget, GF_BUDGET_CANCELLED);
}

/* Only the tick would find the marks of a borrowing core: too late for a series of bulk writes. */
static bool is_alert(const struct gf_instance *instance)
{
    return instance->bulk_ns != 0 && instance->worker->core->now_ns < instance->bulk_ns + ALERT_NS;
}

static void pass_main(struct gf_task *writer)
{
    struct gf_instance *instance = instance_of(writer);

    instance->passes_count++;
    instance->result = gf_pass_run(instance);
}

static void pass_done(struct gf_task *writer)
{
    struct gf_instance *instance = instance_of(writer);

    instance->is_writing = false;
    instance->is_starved =
        instance->result == GF_PASS_STARVED || writer->budget.end == GF_BUDGET_NO_MEMORY;
    if (writer->budget.end == GF_BUDGET_NO_MEMORY) { /* the pass has not run */
        instance->passes_count++;
        instance->chores_ns = 0;
    }
    if (instance->is_starved ||
        (instance->result == GF_PASS_WHOLE && instance->passes_count > instance->build_pass)) {
        instance->is_building = false;
        instance->was_built = true;
        gf_linker_add(instance);
    }
    if (instance->is_starved || instance->result == GF_PASS_WHOLE)
        readers_answer(instance, instance->passes_count,
                       instance->is_starved ? GF_INSTANCE_STARVED : GF_INSTANCE_ENTERED);
    if (is_alert(instance))
        gf_instance_look_soon(instance);
    if (!gf_list_empty(&instance->waiting) || instance->is_dropped || instance->chores_ns != 0 ||
        (!instance->is_starved && (instance->result == GF_PASS_UNFINISHED || writer->is_urgent ||
                                   instance->is_building || instance->backlog.holds)))
        gf_instance_look(instance);
}

static void dismantle_main(struct gf_task *writer)
{
    gf_pass_dismantle(instance_of(writer));
}

static void dismantle_done(struct gf_task *writer)
{
    struct gf_instance *instance = instance_of(writer);

    instance->is_writing = false;
    instance->is_dismantled = gf_budget_is_open(&writer->budget);
    if (instance->is_dismantled)
        gf_instance_release(instance);
}

/* Keys that a log is rebuilding are scanned afterwards, and not indexed change by change. */
static bool needs_writer(const struct gf_instance *instance)
{
    const struct gf_worker *worker = instance->worker;

    if (worker->indexes->has_left || gf_loading_is_on(worker))
        return false;
    if (instance->is_dropped)
        return !instance->is_dismantled;
    return !(worker->attention & GF_ATTENTION_REBUILD) &&
           (!gf_list_empty(&instance->waiting) || is_behind(instance, false));
}

static bool is_busy(const struct gf_instance *instance)
{
    return instance->is_writing || instance->readers_count > 0;
}

void gf_instance_look(struct gf_instance *instance)
{
    if (is_busy(instance) || !needs_writer(instance))
        return;
    gf_timer_stop(instance->worker->core, &instance->delay);
    instance->is_writing = true;
    instance->writer.main = instance->is_dropped ? dismantle_main : pass_main;
    instance->writer.done = instance->is_dropped ? dismantle_done : pass_done;
    gf_task_start(instance->worker, &instance->writer);
}

void gf_instance_look_soon(struct gf_instance *instance)
{
    if (gf_timer_is_idle(&instance->delay))
        gf_timer_start(instance->worker->core, &instance->delay, DELAY_NS);
}

void gf_instance_begin_build(struct gf_instance *instance)
{
    GF_ASSERT(!instance->is_dropped);
    instance->is_building = true;
    instance->build_pass = instance->passes_count;
    gf_instance_look_soon(instance);
}

static void delay_fired(struct gf_timer *timer)
{
    struct gf_instance *instance = gf_container(timer, struct gf_instance, delay);

    if (is_busy(instance) || is_alert(instance))
        gf_instance_look_soon(instance);
    gf_instance_look(instance);
}

/* ---- start and end --------------------------------------------------------------------------- */

struct gf_instance *gf_instance_create(struct gf_worker *worker, const struct gf_schema *schema,
                                       uint64_t id)
{
    struct gf_instance *instance = gf_alloc(GF_MEMORY_OTHER, sizeof(*instance));

    *instance = (struct gf_instance){
        .schema = schema,
        .first_schema = gf_schema_acquire(schema),
        .id = id,
        .name_hash = gf_hash64(schema->name.data, schema->name.size, 0),
        .filled_count = schema->fields_count,
        .worker = worker,
        .serial = ++worker->indexes->serial,
        .marks = gf_alloc(GF_MEMORY_OTHER, worker->owned_count * sizeof(struct gf_marks)),
        .writer.resumed = writer_resumed,
        .delay.fired = delay_fired,
        .holders_count = 1,
    };
    for (uint32_t i = 0; i < worker->owned_count; i++)
        gf_marks_init(&instance->marks[i], instance, &worker->indexes->lookouts[i]);
    gf_list_init(&instance->waiting);
    gf_list_push_back(&worker->indexes->instances, &instance->link);
    gf_instance_begin_build(instance);
    return instance;
}

/* The next pass extends the index. */
void gf_instance_extend(struct gf_instance *instance, const struct gf_schema *schema, uint64_t id)
{
    GF_ASSERT(!instance->is_dropped);
    gf_schema_release(instance->schema);
    instance->schema = schema;
    instance->id = id;
    instance->is_backfilling = true;
    gf_instance_look_soon(instance);
}

void gf_instance_drop(struct gf_instance *instance)
{
    instance->is_dropped = true;
    gf_linker_remove(instance);
    readers_answer(instance, UINT64_MAX, GF_INSTANCE_DROPPED);
    gf_instance_look(instance);
}

void gf_instance_destroy(struct gf_instance *instance)
{
    struct gf_server *server = instance->worker->server;

    GF_ASSERT(!is_busy(instance));
    for (uint32_t i = 0; i < instance->worker->owned_count; i++)
        gf_marks_deinit(&instance->marks[i], NULL);
    if (!server->leaves_data || atomic_load(&server->restarts))
        gf_index_destroy(instance->index, NULL);
    gf_timer_stop(instance->worker->core, &instance->delay);
    gf_list_remove(&instance->link);
    gf_schema_release(instance->schema);
    gf_schema_release(instance->first_schema);
    gf_free(GF_MEMORY_OTHER, instance->marks);
    gf_free(GF_MEMORY_OTHER, instance);
}

struct gf_instance *gf_instance_acquire(struct gf_instance *instance)
{
    instance->holders_count++;
    return instance;
}

void gf_instance_release(struct gf_instance *instance)
{
    if (instance && --instance->holders_count == 0)
        gf_instance_destroy(instance);
}
