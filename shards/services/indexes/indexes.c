/* Makes a core's instances and names follow the setting. See indexes.h. */
#include "shards/services/indexes/indexes.h"

#include <string.h>

#include "core/hash.h"
#include "core/text.h"
#include "modules/aggregate/index_filter.h"
#include "shards/server.h"
#include "shards/services/indexes/definition.h"
#include "shards/worker.h"

struct gf_index_name {
    struct gf_key_node node; /* first */
    struct gf_index_name *older;
    struct gf_instance *instance;
    char text[];
};

/* ---- names ----------------------------------------------------------------------------------- */

static uint64_t hash_of(struct gf_bytes text)
{
    return gf_hash64(text.data, text.size, 0);
}

static struct gf_instance *names_find(const struct gf_index_names *names, struct gf_bytes text)
{
    struct gf_key_node *node = gf_key_table_find(&names->table, 0, hash_of(text), text);

    return node ? gf_container(node, struct gf_index_name, node)->instance : NULL;
}

static void names_add(struct gf_index_names *names, struct gf_bytes text,
                      struct gf_instance *instance)
{
    struct gf_index_name *name = gf_alloc(GF_MEMORY_OTHER, sizeof(*name) + text.size);

    *name = (struct gf_index_name){.node = {.hash = hash_of(text), .key = {name->text, text.size}},
                                   .older = names->newest,
                                   .instance = instance};
    memcpy(name->text, text.data, text.size);
    gf_key_table_add(&names->table, &name->node);
    names->newest = name;
}

struct gf_instance *gf_indexes_find(const struct gf_worker *worker, struct gf_bytes name)
{
    return names_find(&worker->indexes->names, name);
}

/* Drops the instances that the new names do not have. */
static void names_replace(struct gf_indexes *indexes, struct gf_index_names names)
{
    struct gf_index_name *old;

    while ((old = indexes->names.newest)) {
        if (names_find(&names, old->instance->schema->name) != old->instance)
            gf_instance_drop(old->instance);
        indexes->names.newest = old->older;
        gf_key_table_remove(&indexes->names.table, &old->node);
        gf_free(GF_MEMORY_OTHER, old);
    }
    indexes->names = names;
}

/* ---- the setting ----------------------------------------------------------------------------- */

/* A definition that this release cannot use stays in the setting, for a release that can. */
static struct gf_instance *instance_for(struct gf_worker *worker, const struct gf_definition *it)
{
    struct gf_instance *old = gf_indexes_find(worker, it->words[0]);
    char error[GF_SCHEMA_ERROR_SIZE] = "it is neither an index nor an alias";
    const struct gf_schema *schema = NULL;

    if (old && old->id == hash_of(it->line))
        return old;
    if (gf_bytes_is(it->kind, GF_DEFINITION_INDEX))
        schema = gf_schema_create(it->words, it->words_count, error);
    if (schema && gf_index_filter_check(schema, error))
        return gf_instance_create(worker, schema, hash_of(it->line));
    gf_schema_release(schema);
    gf_log_line(GF_LOG_WARNING, "search-indexes: `%.*s` is ignored: %s",
                (int)gf_text_head(it->line, 60).size, it->line.data, error);
    return NULL;
}

void gf_indexes_apply_settings(struct gf_worker *worker)
{
    struct gf_bytes rest = gf_bytes_of(worker->settings.search_indexes);
    struct gf_indexes *indexes = worker->indexes;
    struct gf_index_names names = {0};
    struct gf_definition it = {0};

    if (indexes->has_left || indexes->setting_hash == hash_of(rest))
        return;
    indexes->setting_hash = hash_of(rest);
    while (gf_definition_next(&rest, &it)) {
        struct gf_instance *instance;

        if (names_find(&names, it.words[0]))
            continue;
        instance = gf_bytes_is(it.kind, GF_DEFINITION_ALIAS) ? names_find(&names, it.words[1])
                                                             : instance_for(worker, &it);
        if (instance)
            names_add(&names, it.words[0], instance);
    }
    names_replace(indexes, names);
}

/* ---- start and end --------------------------------------------------------------------------- */

void gf_indexes_tick(struct gf_worker *worker)
{
    const struct gf_list *instances = &worker->indexes->instances;

    for (struct gf_link *link = gf_list_peek_front(instances); link;
         link = gf_list_next(instances, link))
        gf_instance_look(gf_container(link, struct gf_instance, link));
}

void gf_indexes_leave(struct gf_worker *worker)
{
    worker->indexes->has_left = true;
    names_replace(worker->indexes, (struct gf_index_names){0});
}

bool gf_indexes_are_quiet(const struct gf_worker *worker)
{
    return worker->indexes->tasks.live_count == 0;
}

void gf_indexes_init(struct gf_worker *worker)
{
    worker->indexes = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*worker->indexes));
    gf_tasks_init(&worker->indexes->tasks, worker);
    gf_list_init(&worker->indexes->instances);
}

void gf_indexes_deinit(struct gf_worker *worker)
{
    struct gf_link *link;

    gf_indexes_leave(worker);
    while ((link = gf_list_peek_front(&worker->indexes->instances)))
        gf_instance_destroy(gf_container(link, struct gf_instance, link));
    gf_tasks_deinit(&worker->indexes->tasks);
    gf_free(GF_MEMORY_OTHER, worker->indexes->stamps);
    gf_free(GF_MEMORY_OTHER, worker->indexes);
}
