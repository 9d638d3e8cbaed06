/* The fiber of a start. gf_replay.pace owns it, and never pauses. See loading_fiber.h. */
#include "shards/storage/log/loading_fiber.h"

#include "core/alloc.h"
#include "core/fiber.h"
#include "raft/hold.h"
#include "shards/storage/log/replay_cold.h"
#include "shards/worker.h"

struct loader {
    struct gf_worker *worker;
    struct gf_replay_fiber replay;
    struct gf_fibers fibers;
    struct gf_fiber *fiber; /* NULL: no entry has begun */
    struct gf_op wake;
    struct gf_loading_entry entry;
    bool has_failed;
};

static void loader_main(void *context)
{
    struct loader *loader = context;
    const struct gf_loading_entry *entry = &loader->entry;

    loader->has_failed = !entry->run(loader->worker, entry->partition, entry->bytes);
}

static void loader_woken(struct gf_op *op, int result)
{
    struct loader *loader = gf_container(op, struct loader, wake);

    (void)result; /* always GF_OK */
    if (!gf_fiber_enter(&loader->fibers, loader->fiber))
        return;
    loader->fiber = NULL;
    gf_journal_hold(loader->worker->durable.journal, false);
    if (loader->has_failed)
        loader->entry.failed(loader->worker);
}

static struct loader *loader_of(struct gf_worker *worker)
{
    struct loader *loader;

    if (worker->replay.pace)
        return gf_container(worker->replay.pace, struct loader, replay.pace);
    loader = gf_alloc(GF_MEMORY_OTHER, sizeof(*loader));
    *loader = (struct loader){.worker = worker,
                              .replay = {.stack = &loader->fiber, .wake = &loader->wake},
                              .wake.done = loader_woken};
    gf_fibers_init(&loader->fibers);
    worker->replay.pace = &loader->replay.pace;
    return loader;
}

void gf_loading_fiber_run(struct gf_worker *worker, struct gf_loading_entry entry)
{
    struct loader *loader;

    if (!worker->cold) {
        if (!entry.run(worker, entry.partition, entry.bytes))
            entry.failed(worker);
        return;
    }
    loader = loader_of(worker);
    GF_ASSERT(!loader->fiber);
    loader->entry = entry;
    if (!gf_fiber_start(&loader->fibers, loader_main, loader, &loader->fiber))
        loader_main(loader); /* without waits */
    if (loader->fiber)
        gf_journal_hold(worker->durable.journal, true);
    else if (loader->has_failed)
        entry.failed(worker);
}

void gf_loading_fiber_stop(struct gf_worker *worker)
{
    struct loader *loader;

    if (!worker->replay.pace)
        return;
    loader = loader_of(worker);
    GF_ASSERT(!loader->fiber);
    gf_fibers_deinit(&loader->fibers);
    gf_free(GF_MEMORY_OTHER, loader);
    worker->replay.pace = NULL;
}
