/* What waits before the commit, and what behind it. See changes.h. */
#include "shards/execution/scripts/changes.h"

#include "core/assert.h"
#include "core/core.h"
#include "shards/execution/script_store/library_change.h"
#include "shards/execution/scripts/batch.h"
#include "shards/execution/scripts/hold_parts.h"
#include "shards/execution/scripts/job.h"
#include "shards/worker.h"

static void step_await(struct gf_batch *batch, void (*start)(struct gf_hold *hold))
{
    batch->changes.is_waiting = true;
    gf_hold_await(&batch->hold, start);
    while (batch->changes.is_waiting)
        gf_hold_wait(&batch->hold);
}

static void step_end(struct gf_batch *batch)
{
    GF_ASSERT(batch->changes.is_waiting);
    batch->changes.is_waiting = false;
    gf_hold_wake(&batch->hold);
}

static void logs_on_core(struct gf_worker *worker, struct gf_fanout *logs)
{
    (void)worker;
    (void)logs;
}

static void logs_done(struct gf_worker *worker, struct gf_fanout *logs)
{
    (void)worker;
    step_end(gf_container(logs, struct gf_batch, changes.logs));
}

/* Until all that any core has logged is committed. */
static void logs_start(struct gf_hold *hold)
{
    struct gf_fanout *logs = &gf_container(hold, struct gf_batch, hold)->changes.logs;
    bool is_sync = hold->worker->durable.sync;

    *logs = (struct gf_fanout){
        .on_core = logs_on_core, .done = logs_done, .settled = !is_sync, .confirms = is_sync};
    gf_fanout_start(hold->worker, logs);
}

static void release_done(struct gf_worker *worker, struct gf_change *release)
{
    (void)worker;
    step_end(gf_container(release, struct gf_batch, changes.release));
}

static void release_start(struct gf_hold *hold)
{
    struct gf_change *release = &gf_container(hold, struct gf_batch, hold)->changes.release;

    gf_libraries_release(hold->worker, release, release_done);
}

/* A crash keeps a write only with all that was logged before it. */
static bool logs_keep_order(const struct gf_worker *worker)
{
    return !worker->durable.replicas && (worker->core->count == 1 || gf_epochs_are_on(worker));
}

bool gf_batch_only_answers(const struct gf_batch *batch)
{
    for (struct gf_link *link = gf_list_peek_front(&batch->ran); link;
         link = gf_list_next(&batch->ran, link)) {
        if (gf_container(link, struct gf_job, link)->has_published)
            return false;
    }
    return !gf_txn_has_changes(&batch->hold.txn) && !batch->hold.txn.terms.is_strict;
}

uint64_t gf_batch_changes_commit(struct gf_batch *batch)
{
    struct gf_change_scope scope = batch->changes.scope;
    struct gf_hold *hold = &batch->hold;
    uint64_t position;

    batch->changes.scope = (struct gf_change_scope){0};
    hold->keeps_token = scope.has_libraries;
    if (!hold->keeps_token)
        gf_hold_release_token(hold);
    if (scope.awaits_commit && gf_txn_has_changes(&hold->txn) && !logs_keep_order(hold->worker)) {
        step_await(batch, logs_start);
        scope.awaits_commit = false;
    }
    hold->txn.terms.is_logged = !gf_batch_only_answers(batch);
    position = gf_hold_commit(hold);
    hold->txn.terms.is_logged = true;
    if (scope.has_libraries) {
        GF_ASSERT(hold->has_token);
        if (hold->worker->durable.sync)
            step_await(batch, logs_start);
        step_await(batch, release_start);
        hold->keeps_token = false;
        gf_hold_release_token(hold);
    }
    if (scope.awaits_commit)
        step_await(batch, logs_start);
    return position;
}
