/* Finds the builds that others wait for. See readiness.h. */
#include "shards/services/indexes/readiness.h"

#include "modules/index/lookup.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/ownership/preview.h"
#include "shards/server.h"
#include "shards/services/indexes/indexes.h"
#include "shards/services/indexes/lookout.h"
#include "shards/services/indexes/marks.h"
#include "shards/worker.h"

#define FEW_MARKS 64u /* that a preview may lag behind */

bool gf_readiness_is_loading(const struct gf_worker *worker)
{
    const struct gf_view *view = &worker->view;

    return gf_loading_is_on(worker) || (worker->attention & GF_ATTENTION_REBUILD) ||
           (view->seats[view->self].status.flags & GF_NODE_LOADING);
}

static bool has_new_keyspace(const struct gf_worker *worker)
{
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        if (!gf_locks_is_away(&worker->locks, worker->owned[i]) &&
            !gf_lookout_is_current(&worker->indexes->lookouts[i]))
            return true;
    }
    return false;
}

static bool is_rebuilding(struct gf_worker *worker)
{
    const struct gf_indexes *indexes = worker->indexes;
    struct gf_instance *it = gf_indexes_next(indexes, NULL);

    if (it && has_new_keyspace(worker)) {
        gf_instance_look(it); /* its pass makes all others begin, too */
        return true;
    }
    while (it && !(it->is_building && (it->was_built || indexes->is_starting)))
        it = gf_indexes_next(indexes, it);
    return it != NULL;
}

void gf_readiness_look(struct gf_worker *worker)
{
    struct gf_indexes *indexes = worker->indexes;
    bool is_loading = gf_readiness_is_loading(worker);
    bool is_unready =
        indexes->coverage && (is_loading || (indexes->is_starting && is_rebuilding(worker)));

    indexes->is_starting =
        is_loading || is_unready || (indexes->is_starting && indexes->awaits_partitions);
    if (is_unready != indexes->is_unready)
        atomic_fetch_add(&worker->server->indexing_cores, is_unready ? 1u : -1u);
    indexes->is_unready = is_unready;
}

/* Begins or continues a preview. Returns whether it has nearly caught up. */
static bool preview_look(struct gf_worker *worker, uint32_t place)
{
    uint16_t id = worker->owned[place];
    bool is_indexed = true;

    if (!gf_preview_keys(worker, id).keyspace)
        return true;
    if (gf_locks_is_away(&worker->locks, id))
        return false;
    (void)gf_lookout_renew(&worker->indexes->lookouts[place]);
    for (struct gf_instance *it = NULL; (it = gf_indexes_next(worker->indexes, it));) {
        const struct gf_marks *marks = &it->marks[place];

        if (it->is_starved ||
            (gf_marks_are_valid(marks, worker->partitions[id]) && !marks->lacks_fields &&
             !gf_marks_are_scanning(marks) &&
             gf_dict_count(&marks->changed) + gf_dict_count(&marks->pending) <= FEW_MARKS))
            continue;
        is_indexed = false;
        gf_instance_look_soon(it);
    }
    return is_indexed;
}

/* What a preview has deferred is also owed after the hand-over, until it is indexed. */
static void preview_report(struct gf_worker *worker, uint32_t place)
{
    uint16_t id = worker->owned[place];
    struct gf_preview_report report = {.is_indexed = preview_look(worker, place)};
    struct gf_lookout *lookout = &worker->indexes->lookouts[place];
    bool may_owe = lookout->may_have_preview;

    lookout->may_have_preview = false;
    for (struct gf_instance *it = NULL; may_owe && (it = gf_indexes_next(worker->indexes, it));) {
        const struct gf_marks *marks = &it->marks[place];

        lookout->may_have_preview |= marks->is_hidden || marks->deferred_size > 0;
        report.owed_size += marks->deferred_size;
        report.has_documents |=
            marks->is_hidden && (marks->deferred_size > 0 ||
                                 (it->index && gf_index_partition_docs(it->index, id)->count > 0));
    }
    gf_preview_report(worker, id, report);
}

bool gf_readiness_is_indexing(struct gf_worker *worker)
{
    for (uint32_t i = 0; i < worker->owned_count && gf_preview_may_exist(worker); i++)
        preview_report(worker, i);
    worker->indexes->awaits_partitions = !worker->directory->is_settled;
    gf_readiness_look(worker);
    return is_rebuilding(worker);
}
