/* Tends the graphs of all instances in turn. See linker.h. */
#include "shards/services/indexes/linker.h"

#include "shards/services/indexes/indexes.h"
#include "shards/worker.h"

#define AWAIT_NS 1000000u

static struct gf_linker *linker_of(const struct gf_instance *instance)
{
    return &instance->worker->indexes->linker;
}

static struct gf_instance *first_of(const struct gf_linker *linker)
{
    struct gf_link *link = gf_list_peek_front(&linker->due);

    return link ? gf_container(link, struct gf_instance, linker_link) : NULL;
}

static void linker_main(struct gf_task *task)
{
    struct gf_linker *linker = gf_container(task, struct gf_linker, task);
    struct gf_instance *instance;

    while ((instance = linker->current = first_of(linker))) {
        if (gf_index_tend(instance->index, &task->pace) && !instance->is_dropped) {
            gf_list_remove(&instance->linker_link);
            gf_list_push_back(&linker->due, &instance->linker_link);
            gf_backlog_weigh_garbage(instance);
            gf_backlog_pay(instance, 1);
        } else {
            gf_linker_remove(instance);
        }
        gf_pace_step(&task->pace, instance->schema->fields_count);
    }
}

/* Without memory for a stack it has not run. The tick adds the instances again. */
static void linker_done(struct gf_task *task)
{
    struct gf_linker *linker = gf_container(task, struct gf_linker, task);

    linker->is_live = false;
    while (first_of(linker))
        gf_linker_remove(first_of(linker));
}

void gf_linker_add(struct gf_instance *instance)
{
    struct gf_linker *linker = linker_of(instance);
    struct gf_vectors_backlog backlog;

    if (instance->is_dropped || !instance->index)
        return;
    backlog = gf_index_backlog(instance->index);
    gf_backlog_weigh_garbage(instance);
    if (backlog.dead_count + backlog.unlinked_count == 0 ||
        !gf_link_is_free(&instance->linker_link))
        return;
    gf_list_push_back(&linker->due, &instance->linker_link);
    if (linker->is_live)
        return;
    linker->is_live = true;
    linker->task =
        (struct gf_task){.main = linker_main, .done = linker_done, .is_background = true};
    gf_task_start(instance->worker, &linker->task);
}

void gf_linker_remove(struct gf_instance *instance)
{
    if (!gf_link_is_free(&instance->linker_link))
        gf_list_remove(&instance->linker_link);
    gf_backlog_weigh_garbage(instance);
    gf_backlog_pay(instance, UINT64_MAX);
}

void gf_linker_await(const struct gf_instance *instance, struct gf_task *task)
{
    GF_ASSERT(gf_link_is_free(&instance->linker_link));
    while (linker_of(instance)->current == instance)
        gf_task_wait(task, AWAIT_NS);
}
