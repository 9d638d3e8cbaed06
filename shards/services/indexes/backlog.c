/* Measures what waits for an index, and makes writes wait. See backlog.h. */
#include "shards/services/indexes/backlog.h"

#include <string.h>

#include "modules/index/statistics.h"
#include "shards/base/partitions/keys.h"
#include "shards/base/stats/bounds.h"
#include "shards/execution/dispatch/admission.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/transactions/transaction.h"
#include "shards/server.h"
#include "shards/services/indexes/coverage.h"
#include "shards/services/indexes/indexes.h"
#include "shards/services/indexes/linker.h"
#include "shards/services/indexes/marks.h"
#include "shards/storage/memory/background.h"
#include "shards/worker.h"

#define FREE_PART 8u       /* of the free memory: the backlog of all cores may be so large ... */
#define LIMIT_PART 128u    /* ... and this part of maxmemory larger */
#define HOLD_NS 100000000u /* that writes wait after the last progress */
#define GARBAGE_MIN 64u    /* fewer are freed in a moment */
#define GARBAGE_PART 16u   /* of maxmemory: so far writes may pass it while there is garbage */

#define CHANGES_SIZE_MAX (1u << 20) /* bytes in the index: large documents take long */
#define CHANGES_MIN 8u              /* the lowest limit; that of writers in debt */
#define BUILDING_FACTOR 32u         /* of the limit: queries wait for the build anyway */
#define DEBT_FREE 16u               /* holds nobody */
#define DEBT_MAX 1024u           /* so that a huge transaction holds others for seconds at most */
#define UNDER_WAY_MAX 32u        /* requests of a connection, soon after a hold */
#define PATIENCE_NS 500000000u   /* between two writes of a connection, in a hold that lasts */
#define ATTENTION_NS 1000000000u /* that a core checks its writes after it has seen a hold */

/* ---- holds ----------------------------------------------------------------------------------- */

/* No core tells another of a hold. Each looks when it marks a key, and at each tick. */
static void attention_look(struct gf_worker *worker)
{
    if (atomic_load_explicit(&worker->server->index_holds_count, memory_order_relaxed) == 0)
        return;
    worker->attention |= GF_ATTENTION_BACKLOG;
    worker->indexes->hold_seen_ns = worker->core->now_ns;
}

static bool must_hold(const struct gf_instance *instance)
{
    const struct gf_backlog *backlog = &instance->backlog;
    uint64_t max = backlog->changes_max;

    if (max < CHANGES_MIN || backlog->debt > 0)
        max = CHANGES_MIN;
    if (instance->is_building)
        max *= BUILDING_FACTOR;
    return backlog->debt > DEBT_FREE || (backlog->changes_count >= max && !backlog->is_stalled);
}

static void hold_look(struct gf_instance *instance)
{
    struct gf_worker *worker = instance->worker;
    struct gf_server *server = worker->server;
    uint64_t place = instance->name_hash % GF_INDEX_HOLDS;
    bool holds = !instance->is_dropped && must_hold(instance);

    if (holds == instance->backlog.holds)
        return;
    instance->backlog.holds = holds;
    if (!holds)
        atomic_store(&server->index_released_ns[place], worker->core->now_ns);
    atomic_fetch_add(&server->index_holds[place], holds ? 1u : -1u);
    atomic_fetch_add(&server->index_holds_count, holds ? 1u : -1u);
    attention_look(worker);
    if (holds)
        gf_instance_look(instance);
}

/* A writer that is ready to run is busy with a large document. */
void gf_backlog_tick(struct gf_worker *worker)
{
    uint64_t now_ns = worker->core->now_ns;

    attention_look(worker);
    if (now_ns > worker->indexes->hold_seen_ns + ATTENTION_NS) {
        worker->attention &= ~(uint32_t)GF_ATTENTION_BACKLOG;
        return;
    }
    for (struct gf_instance *it = NULL; (it = gf_indexes_next(worker->indexes, it));) {
        it->backlog.is_stalled = it->backlog.changes_count > 0 &&
                                 now_ns > it->backlog.progress_ns + HOLD_NS &&
                                 gf_link_is_free(&it->writer.link);
        hold_look(it);
    }
}

/* ---- admission ------------------------------------------------------------------------------- */

struct verdict {
    const struct gf_conn *conn;
    bool is_covered;
    bool is_held;
};

/* The types of documents that a command may change, as bits. */
static uint32_t types_of(const struct gf_command *command)
{
    const uint32_t hash = 1u << GF_TYPE_HASH, json = 1u << GF_TYPE_JSON;

    if (!(command->flags & (GF_WRITE | GF_MAY_REPLICATE)))
        return 0;
    if ((command->traits & GF_RUNS_SCRIPT) || strcmp(command->group, "generic") == 0)
        return hash | json;
    if (strcmp(command->group, "hash") == 0)
        return hash;
    return strcmp(command->group, "json") == 0 ? json : 0;
}

/* Requests that are under way have marked nothing yet, so they could flood each gap in a hold. */
static bool is_held_by(const struct gf_conn *conn, const struct gf_instance *instance)
{
    const struct gf_server *server = conn->worker->server;
    uint64_t place = instance->name_hash % GF_INDEX_HOLDS;
    uint64_t released_ns = atomic_load(&server->index_released_ns[place]);

    if (gf_bulk_is_pending(server, conn->session.id))
        return true;
    if (atomic_load(&server->index_holds[place]) > 0)
        return conn->indexed_write_ns != 0 && conn->indexed_write_ns >= released_ns &&
               conn->worker->core->now_ns < conn->indexed_write_ns + PATIENCE_NS;
    return conn->requests_count >= UNDER_WAY_MAX &&
           conn->worker->core->now_ns < released_ns + ATTENTION_NS;
}

static void command_judge(struct verdict *verdict, const struct gf_command *command,
                          const struct gf_bytes *words, uint32_t count)
{
    uint32_t types = types_of(command);
    struct gf_keys keys;

    if (types == 0)
        return;
    gf_keys_init(&keys, command, words, count);
    for (uint32_t i = 0; i < keys.count && !verdict->is_held; i++) {
        struct gf_coverage_walk walk = {.coverage = verdict->conn->worker->indexes->coverage,
                                        .key = words[keys.indexes[i]],
                                        .types = types};

        for (struct gf_instance *it; (it = gf_coverage_next(&walk)); verdict->is_covered = true)
            verdict->is_held |= is_held_by(verdict->conn, it);
    }
    gf_keys_deinit(&keys);
}

bool gf_backlog_delays(const struct gf_admission *a)
{
    const struct gf_transaction *queue =
        gf_command_is_exec(a->command) ? a->conn->transaction : NULL;
    struct verdict verdict = {.conn = a->conn};

    if (!a->worker->indexes->coverage || a->conn->session.db != 0)
        return false;
    command_judge(&verdict, a->command, a->words, a->words_count);
    for (uint32_t i = 0; queue && i < queue->commands_count && !verdict.is_held; i++) {
        const struct gf_queued *it = &queue->commands[i];

        command_judge(&verdict, it->command, it->words, it->words_count);
    }
    if (verdict.is_covered && !verdict.is_held) {
        a->conn->indexed_write_ns = a->worker->core->now_ns;
        a->worker->throttle.since_ns = a->worker->core->now_ns; /* so its rests stay short */
    }
    return verdict.is_held;
}

/* ---- measuring ------------------------------------------------------------------------------- */

static uint64_t document_size(const struct gf_index *index)
{
    struct gf_index_statistics sum = {0};

    gf_index_add_statistics(index, &sum);
    return (sum.figures[GF_INDEX_DOCS_SIZE] + sum.figures[GF_INDEX_INVERTED_SIZE] +
            sum.figures[GF_INDEX_VECTORS_SIZE]) /
           ((uint64_t)gf_index_stored_count(index) + 1);
}

static void backlog_measure(struct gf_instance *instance)
{
    const struct gf_worker *worker = instance->worker;
    struct gf_backlog *backlog = &instance->backlog;

    backlog->changes_count = backlog->takes_changes ? backlog->taken_count : 0;
    backlog->scanned_count = backlog->taken_count - backlog->changes_count;
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        if (instance->marks[i].is_hidden)
            continue;
        if (!gf_locks_is_away(&worker->locks, worker->owned[i]))
            backlog->changes_count += gf_dict_count(&instance->marks[i].changed) +
                                      gf_dict_count(&instance->marks[i].bulk);
        backlog->changes_count += gf_dict_count(&instance->marks[i].postponed);
        backlog->scanned_count += gf_dict_count(&instance->marks[i].pending);
    }
    backlog->document_size = document_size(instance->index);
    backlog->changes_max = gf_lesser(CHANGES_SIZE_MAX / (backlog->document_size + 1),
                                     worker->settings.search_max_pending);
    backlog->progress_ns = worker->core->now_ns;
    backlog->is_stalled = false;
    hold_look(instance);
}

static bool is_too_large(const struct gf_indexes *indexes)
{
    return indexes->backlog_size > indexes->backlog_size_max;
}

static void writes_hold(struct gf_worker *worker)
{
    worker->background->writes_wait_until_ns = worker->core->now_ns + HOLD_NS;
    worker->attention |= GF_ATTENTION_MEMORY;
}

static void size_set(struct gf_instance *instance, uint64_t size)
{
    struct gf_worker *worker = instance->worker;

    worker->indexes->backlog_size += size - instance->backlog.size;
    instance->backlog.size = size;
    if (!is_too_large(worker->indexes))
        worker->background->writes_wait_until_ns = 0;
}

void gf_backlog_add(struct gf_instance *instance)
{
    struct gf_worker *worker = instance->worker;

    if (instance->backlog.changes_count++ == 0)
        instance->backlog.progress_ns = worker->core->now_ns;
    hold_look(instance);
    attention_look(worker);
    if (worker->settings.maxmemory == 0 || is_too_large(worker->indexes))
        return;
    size_set(instance, instance->backlog.size + instance->backlog.document_size);
    if (is_too_large(worker->indexes))
        writes_hold(worker);
}

void gf_backlog_note(struct gf_instance *instance)
{
    struct gf_worker *worker = instance->worker;
    uint64_t limit = worker->settings.maxmemory;

    if (instance->backlog.noted_ns == worker->core->now_ns)
        return;
    instance->backlog.noted_ns = worker->core->now_ns;
    backlog_measure(instance);
    if (limit == 0)
        return;
    worker->indexes->backlog_size_max =
        (limit / LIMIT_PART + gf_maxmemory_free_size(worker) / FREE_PART) / worker->core->count;
    size_set(instance, instance->backlog.changes_count * instance->backlog.document_size);
    if (instance->backlog.size > 0 && is_too_large(worker->indexes))
        writes_hold(worker);
}

void gf_backlog_end(struct gf_instance *instance)
{
    if (instance->index)
        backlog_measure(instance);
    size_set(instance, 0);
}

/* Far above the limit, as after a start, a vector counts twice. So that backlog shrinks. */
void gf_backlog_count_vectors(struct gf_instance *instance)
{
    struct gf_backlog *backlog = &instance->backlog;
    struct gf_vectors_backlog now = gf_index_backlog(instance->index);
    uint64_t limit = instance->worker->settings.search_max_unlinked;

    if (backlog->takes_changes && now.unlinked_count > backlog->unlinked_count)
        backlog->written_count += now.unlinked_count - backlog->unlinked_count;
    backlog->unlinked_count = now.unlinked_count;
    backlog->written_count = gf_lesser(backlog->written_count, now.unlinked_count);
    if (backlog->written_count > limit) {
        uint64_t price = now.unlinked_count > 2 * limit ? 2 : 1;

        backlog->debt =
            gf_lesser(backlog->debt + price * (backlog->written_count - limit), DEBT_MAX);
        backlog->written_count = limit;
        hold_look(instance);
    }
    gf_backlog_weigh_garbage(instance);
    if (now.dead_count > 0 || backlog->debt > 0)
        gf_linker_add(instance);
}

void gf_backlog_pay(struct gf_instance *instance, uint64_t count)
{
    struct gf_backlog *backlog = &instance->backlog;
    uint64_t before = backlog->unlinked_count;

    if (instance->index) /* only the writer raises it, because that may be a debt */
        backlog->unlinked_count =
            gf_lesser(gf_index_backlog(instance->index).unlinked_count, before);
    if (backlog->debt == 0)
        backlog->written_count -=
            gf_lesser(before - backlog->unlinked_count, backlog->written_count);
    backlog->debt -= gf_lesser(count, backlog->debt);
    hold_look(instance);
}

/* ---- garbage --------------------------------------------------------------------------------- */

/* An index frees slowly, and writes may pass maxmemory meanwhile. So garbage counts only if it will
 * make up for that and no key can go instead, or if a lowered limit would evict far too much. */
static bool garbage_counts(const struct gf_instance *instance)
{
    const struct gf_worker *worker = instance->worker;
    uint64_t count;

    if (worker->settings.maxmemory == 0 || instance->is_dropped || !instance->index)
        return false;
    count = gf_index_backlog(instance->index).dead_count + gf_index_retired_count(instance->index);
    if (count < GARBAGE_MIN)
        return false;
    return worker->maxmemory.excess > 0 ||
           (gf_maxmemory_is_binding(worker) &&
            count * instance->backlog.document_size >= worker->settings.maxmemory / GARBAGE_PART);
}

void gf_backlog_weigh_garbage(struct gf_instance *instance)
{
    bool has_garbage = garbage_counts(instance);

    if (instance->has_garbage != has_garbage)
        atomic_fetch_add(&instance->worker->server->garbage_count, has_garbage ? 1u : -1u);
    instance->has_garbage = has_garbage;
}
