/* Makes a core's instances and names follow the setting. See indexes.h. */
#include "shards/services/indexes/indexes.h"

#include <string.h>

#include "core/hash.h"
#include "core/text.h"
#include "modules/aggregate/index_filter.h"
#include "shards/base/settings/definition.h"
#include "shards/base/settings/list_option.h"
#include "shards/base/settings/rope_diff.h"
#include "shards/server.h"
#include "shards/services/indexes/coverage.h"
#include "shards/services/indexes/lookout.h"
#include "shards/services/indexes/marks.h"
#include "shards/services/indexes/readiness.h"
#include "shards/services/indexes/synonyms_line.h"
#include "shards/storage/memory/eviction.h"
#include "shards/worker.h"

#define TICK_INSTANCES 32u /* idle ones that one tick looks at */

struct gf_index_name {
    struct gf_key_node node;      /* first */
    struct gf_instance *instance; /* NULL: it is an alias ... */
    struct gf_bytes target;       /* ... for this name; in `text` */
    struct gf_synonyms *synonyms; /* held; or NULL */
    uint64_t changes_count;       /* gf_indexes.changes_count when a query last looked for them */
    char text[];
};

/* ---- names ----------------------------------------------------------------------------------- */

static uint64_t hash_of(struct gf_bytes text)
{
    return gf_hash64(text.data, text.size, 0);
}

static struct gf_index_name *name_find(const struct gf_name_table *names, struct gf_bytes text)
{
    struct gf_key_node *node = gf_key_table_find(names, 0, hash_of(text), text);

    return node ? gf_container(node, struct gf_index_name, node) : NULL;
}

static bool needs_stamps(const struct gf_instance *instance)
{
    return instance->first_schema->skips_initial_scan && !instance->first_schema->is_json;
}

static void name_add(struct gf_indexes *indexes, struct gf_bytes text, struct gf_instance *instance,
                     struct gf_bytes target)
{
    struct gf_index_name *name = gf_alloc(GF_MEMORY_OTHER, sizeof(*name) + text.size + target.size);

    *name = (struct gf_index_name){
        .node = {.named.hash = hash_of(text), .key = {name->text, text.size}},
        .instance = instance,
        .target = {name->text + text.size, target.size}};
    memcpy(name->text, text.data, text.size);
    memcpy(name->text + text.size, target.data, target.size);
    gf_key_table_add(&indexes->names, &name->node);
    if (!instance)
        return;
    gf_coverage_add(&indexes->coverage, instance);
    indexes->skipping_count += needs_stamps(instance);
}

/* Drops its instance. NULL is fine. */
static void name_remove(struct gf_indexes *indexes, struct gf_index_name *name)
{
    if (!name)
        return;
    if (name->instance) {
        indexes->skipping_count -= needs_stamps(name->instance);
        gf_coverage_remove(&indexes->coverage, name->instance);
        gf_instance_drop(name->instance);
    }
    gf_key_table_remove(&indexes->names, &name->node);
    gf_synonyms_release(name->synonyms);
    gf_free(GF_MEMORY_OTHER, name);
}

struct gf_instance *gf_indexes_find(const struct gf_worker *worker, struct gf_bytes name)
{
    const struct gf_index_name *known = name_find(&worker->indexes->names, name);

    if (known && !known->instance)
        known = name_find(&worker->indexes->names, known->target);
    return known ? known->instance : NULL;
}

/* A new list points into the setting, which is held here until the list is complete. */
static struct gf_synonyms *synonyms_renew(struct gf_indexes *indexes, struct gf_bytes index,
                                          struct gf_pace *pace)
{
    struct gf_rope *setting = gf_rope_acquire(indexes->setting);
    struct gf_synonyms_line line = {.setting = setting, .index = index, .pace = pace};
    uint64_t changes_count = indexes->changes_count;
    struct gf_synonyms *synonyms;
    struct gf_index_name *name;

    gf_synonyms_line_find(&line);
    name = name_find(&indexes->names, index);
    synonyms = gf_synonyms_line_acquire(name ? name->synonyms : NULL, &line);
    if (name && name->changes_count < changes_count) {
        gf_synonyms_release(name->synonyms);
        name->synonyms = gf_synonyms_acquire(synonyms);
        name->changes_count = changes_count;
    }
    gf_synonyms_line_read(synonyms, pace);
    gf_rope_release(setting);
    return synonyms;
}

struct gf_synonyms *gf_indexes_read_synonyms(const struct gf_worker *worker, struct gf_bytes name,
                                             struct gf_pace *pace)
{
    const struct gf_index_name *known = name_find(&worker->indexes->names, name);
    struct gf_synonyms *synonyms;

    if (known && known->changes_count != worker->indexes->changes_count)
        return synonyms_renew(worker->indexes, name, pace);
    synonyms = known ? gf_synonyms_acquire(known->synonyms) : NULL;
    gf_synonyms_line_read(synonyms, pace);
    return synonyms;
}

struct gf_instance *gf_indexes_next(const struct gf_indexes *indexes,
                                    const struct gf_instance *instance)
{
    const struct gf_link *end = &indexes->instances.head;

    for (struct gf_link *link = instance ? instance->link.prev : end->prev; link != end;
         link = link->prev) {
        if (!gf_container(link, struct gf_instance, link)->is_dropped)
            return gf_container(link, struct gf_instance, link);
    }
    return NULL;
}

/* ---- SKIPINITIALSCAN ------------------------------------------------------------------------- */

/* A log may bring a definition after writes that were made later. Those must not be skipped. */
static bool may_skip_scan(const struct gf_worker *worker)
{
    return worker->view.role == GF_ROLE_LEADER && !gf_readiness_is_loading(worker);
}

/* A partition that is away cannot be observed from this moment on, so it is scanned. */
static void scan_skip(struct gf_instance *instance)
{
    const struct gf_worker *worker = instance->worker;

    for (uint32_t i = 0; i < worker->owned_count; i++) {
        if (gf_locks_is_away(&worker->locks, worker->owned[i]))
            continue;
        (void)gf_lookout_renew(instance->marks[i].lookout);
        instance->marks[i].walk = 0;
    }
}

/* A hash that no walk has adopted tells of its changes only by a stamp. */
static void stamps_look(struct gf_worker *worker)
{
    bool wants = worker->heap->observers_count > 0 || worker->indexes->skipping_count > 0 ||
                 gf_eviction_is_lrm((enum gf_eviction_policy)worker->settings.maxmemory_policy);

    gf_events_stamp(&worker->events, wants);
}

/* ---- the setting ----------------------------------------------------------------------------- */

/* A definition that this release cannot use stays in the setting, for a release that can. */
static struct gf_instance *instance_for(struct gf_worker *worker, const struct gf_definition *it,
                                        struct gf_instance *old)
{
    char error[GF_SCHEMA_ERROR_SIZE] = "it is neither an index nor an alias";
    const struct gf_schema *schema = NULL;

    if (gf_bytes_is(it->kind, GF_DEFINITION_INDEX))
        schema = gf_schema_create(it->words, it->words_count, error);
    if (schema && gf_index_filter_check(schema, error)) {
        struct gf_instance *instance;

        if (old && gf_schema_extends(schema, old->schema) &&
            gf_index_filter_stays(schema, old->schema)) {
            gf_instance_extend(old, schema, hash_of(it->line));
            return old;
        }
        instance = gf_instance_create(worker, schema, hash_of(it->line));
        instance->skips_scan = schema->skips_initial_scan && !old && may_skip_scan(worker);
        return instance;
    }
    gf_schema_release(schema);
    gf_log_line(GF_LOG_WARNING, "search-indexes: `%.*s` is ignored: %s",
                (int)gf_text_head(it->line, 60).size, it->line.data, error);
    return NULL;
}

/* Returns whether the line defines its name, which then has replaced `old`. */
static bool definition_apply(struct gf_worker *worker, struct gf_bytes line,
                             struct gf_index_name *old)
{
    struct gf_instance *known = old ? old->instance : NULL;
    struct gf_definition it = {0};
    bool is_usable = false;

    if (known && known->id == hash_of(line))
        return true;
    while (gf_definition_next(&line, &it)) {
        bool is_alias = gf_bytes_is(it.kind, GF_DEFINITION_ALIAS);
        struct gf_instance *instance = is_alias ? NULL : instance_for(worker, &it, known);

        is_usable = is_alias || instance;
        if (is_alias || (instance && instance != known)) {
            name_remove(worker->indexes, old);
            name_add(worker->indexes, it.words[0], instance, is_alias ? it.words[1] : GF_BYTES(""));
        }
    }
    return is_usable;
}

/* The first usable line with a name defines it. */
static void name_follow(struct gf_worker *worker, struct gf_bytes name)
{
    struct gf_indexes *indexes = worker->indexes;
    struct gf_index_name *old = name_find(&indexes->names, name);

    for (struct gf_rope_line line = {0}; gf_rope_find(indexes->setting, 1, name, &line);) {
        if (!gf_synonyms_line_is_next(line.text) && definition_apply(worker, line.text, old))
            return;
    }
    name_remove(indexes, old);
}

static void line_follow(void *worker, struct gf_bytes line)
{
    struct gf_definition it = {.wants_names_only = true};

    if (gf_synonyms_line_is_next(line))
        return;
    while (gf_definition_next(&line, &it))
        name_follow(worker, it.words[0]);
}

/* Takes over the caller's hold. */
static void setting_take(struct gf_worker *worker, struct gf_rope *setting)
{
    struct gf_rope *old = worker->indexes->setting;

    worker->indexes->setting = setting;
    worker->indexes->changes_count++;
    gf_rope_diff_visit(old, setting, line_follow, worker);
    gf_rope_release(old);
}

void gf_indexes_apply_settings(struct gf_worker *worker)
{
    struct gf_rope *setting = gf_settings_indexes(&worker->settings);
    struct gf_indexes *indexes = worker->indexes;
    uint64_t serial = indexes->serial;

    if (!indexes->has_left && indexes->setting != setting) {
        gf_readiness_look(worker); /* a start that is over does not wait for a new index */
        setting_take(worker, gf_rope_acquire(setting));
        gf_readiness_look(worker);
        gf_events_want(&worker->events, &indexes->sink, indexes->coverage ? GF_EVENT_CHANGED : 0);
    }
    for (struct gf_instance *it = NULL;
         (it = gf_indexes_next(indexes, it)) && it->serial > serial;) {
        if (it->skips_scan)
            scan_skip(it);
    }
    stamps_look(worker);
}

struct gf_indexes_figures gf_indexes_figures(const struct gf_worker *worker)
{
    struct gf_indexes_figures sum = {0};

    for (struct gf_instance *it = NULL; (it = gf_indexes_next(worker->indexes, it));) {
        sum.building_count += it->is_building || it->is_backfilling;
        sum.pending_count += gf_backlog_pending_count(&it->backlog);
        sum.unlinked_count += it->backlog.unlinked_count;
    }
    return sum;
}

/* ---- SWAPDB ---------------------------------------------------------------------------------- */

static const struct gf_server *server_of(struct gf_event_sink *sink)
{
    return gf_container(sink, struct gf_indexes, sink)->tasks.worker->server;
}

static void databases_swapped(struct gf_event_sink *sink, struct gf_partition *partition,
                              uint32_t a, uint32_t b)
{
    if (a == 0 || b == 0)
        gf_lookout_swap(gf_lookout_of(server_of(sink), (uint16_t)partition->id),
                        partition->databases[a + b]);
}

static void key_changed(struct gf_event_sink *sink, const struct gf_event *event)
{
    const struct gf_server *server = server_of(sink);

    if (GF_LIKELY(atomic_load_explicit(&server->index_swaps_count, memory_order_relaxed) == 0) ||
        event->db != 0 || !event->x)
        return;
    gf_lookout_hear(
        gf_lookout_of(server, (uint16_t)gf_router_partition(&server->router, event->key)),
        event->key);
}

void gf_indexes_foresee_write(struct gf_worker *worker, uint16_t partition, struct gf_bytes key)
{
    gf_lookout_foresee(gf_lookout_of(worker->server, partition), key);
}

static void swaps_look(struct gf_worker *worker)
{
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        if (!gf_locks_is_away(&worker->locks, worker->owned[i]))
            gf_lookout_tick(&worker->indexes->lookouts[i]);
    }
}

/* ---- start and end --------------------------------------------------------------------------- */

/* Many instances take turns. That delays no query, because a reader looks for itself. */
void gf_indexes_tick(struct gf_worker *worker)
{
    struct gf_indexes *indexes = worker->indexes;
    uint32_t period = 1 + indexes->names.count / TICK_INSTANCES;
    uint64_t turn = indexes->ticks_count++;

    if (atomic_load(&worker->server->index_swaps_count) > 0)
        swaps_look(worker);
    for (struct gf_link *link = gf_list_peek_front(&indexes->instances); link;
         link = gf_list_next(&indexes->instances, link)) {
        struct gf_instance *it = gf_container(link, struct gf_instance, link);

        if (turn++ % period != 0 && !it->is_building && gf_list_empty(&it->waiting) &&
            !atomic_load(&it->has_news))
            continue;
        atomic_store(&it->has_news, false);
        gf_instance_look(it);
        if (!it->is_building)
            gf_linker_add(it);
    }
    gf_backlog_tick(worker);
    gf_readiness_look(worker);
}

void gf_indexes_leave(struct gf_worker *worker)
{
    worker->indexes->has_left = true;
    setting_take(worker, gf_rope_create(GF_ROPE_DEFINITIONS));
    GF_ASSERT(worker->indexes->names.count == 0);
}

bool gf_indexes_are_quiet(const struct gf_worker *worker)
{
    return worker->indexes->tasks.live_count == 0;
}

void gf_indexes_init(struct gf_worker *worker)
{
    worker->indexes = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*worker->indexes));
    gf_tasks_init(&worker->indexes->tasks, worker);
    gf_list_init(&worker->indexes->edits);
    gf_list_init(&worker->indexes->instances);
    gf_list_init(&worker->indexes->linker.due);
    worker->indexes->sink =
        (struct gf_event_sink){.take = key_changed, .swapped = databases_swapped};
    gf_events_add(&worker->events, &worker->indexes->sink);
    worker->indexes->lookouts =
        gf_alloc(GF_MEMORY_OTHER, worker->owned_count * sizeof(struct gf_lookout));
    for (uint32_t i = 0; i < worker->owned_count; i++)
        worker->indexes->lookouts[i] =
            (struct gf_lookout){.worker = worker, .place = (uint16_t)i, .walk = 1};
}

void gf_indexes_deinit(struct gf_worker *worker)
{
    struct gf_link *link;

    gf_indexes_leave(worker);
    gf_events_remove(&worker->events, &worker->indexes->sink);
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        gf_bulk_leave(worker->server, &worker->indexes->lookouts[i].swap_slots);
        gf_lookout_deinit(&worker->indexes->lookouts[i]);
    }
    while ((link = gf_list_peek_front(&worker->indexes->instances)))
        gf_instance_destroy(gf_container(link, struct gf_instance, link));
    gf_tasks_deinit(&worker->indexes->tasks);
    gf_free(GF_MEMORY_OTHER, worker->indexes->lookouts);
    gf_free(GF_MEMORY_OTHER, worker->indexes->stamps);
    gf_rope_release(worker->indexes->setting);
    gf_free(GF_MEMORY_OTHER, worker->indexes);
}
