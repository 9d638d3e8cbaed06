/* Estimates the memory that the marked keys will take. See backlog.h. */
#include "shards/services/indexes/backlog.h"

#include "modules/index/statistics.h"
#include "shards/services/indexes/indexes.h"
#include "shards/services/indexes/marks.h"
#include "shards/storage/memory/background.h"
#include "shards/worker.h"

#define FREE_PART 8u       /* of the free memory: the backlog of all cores may be so large ... */
#define LIMIT_PART 128u    /* ... and this part of maxmemory larger */
#define HOLD_NS 100000000u /* that writes wait after the last progress */

static uint64_t document_size(const struct gf_index *index)
{
    struct gf_index_statistics sum = {0};

    gf_index_add_statistics(index, &sum);
    return (sum.figures[GF_INDEX_DOCS_SIZE] + sum.figures[GF_INDEX_INVERTED_SIZE] +
            sum.figures[GF_INDEX_VECTORS_SIZE]) /
           (sum.figures[GF_INDEX_DOCS] + 1);
}

static uint64_t marks_count(const struct gf_instance *instance)
{
    const struct gf_worker *worker = instance->worker;
    uint64_t count = 0;

    for (uint32_t i = 0; i < worker->owned_count; i++) {
        if (!gf_locks_is_away(&worker->locks, worker->owned[i]))
            count += gf_dict_count(&instance->marks[i].changed);
    }
    return count;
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

    worker->indexes->backlog_size += size - instance->backlog_size;
    instance->backlog_size = size;
    if (!is_too_large(worker->indexes))
        worker->background->writes_wait_until_ns = 0;
}

void gf_backlog_add(struct gf_instance *instance)
{
    struct gf_worker *worker = instance->worker;

    if (worker->settings.maxmemory == 0 || is_too_large(worker->indexes))
        return;
    size_set(instance, instance->backlog_size + instance->document_size);
    if (is_too_large(worker->indexes))
        writes_hold(worker);
}

void gf_backlog_note(struct gf_instance *instance, uint64_t taken_count)
{
    struct gf_worker *worker = instance->worker;
    uint64_t limit = worker->settings.maxmemory;

    if (limit == 0 || instance->backlog_ns == worker->core->now_ns)
        return;
    instance->backlog_ns = worker->core->now_ns;
    instance->document_size = document_size(instance->index);
    worker->indexes->backlog_size_max =
        (limit / LIMIT_PART + gf_maxmemory_free_size(worker) / FREE_PART) / worker->core->count;
    size_set(instance, (taken_count + marks_count(instance)) * instance->document_size);
    if (instance->backlog_size > 0 && is_too_large(worker->indexes))
        writes_hold(worker);
}

void gf_backlog_end(struct gf_instance *instance)
{
    size_set(instance, 0);
}
