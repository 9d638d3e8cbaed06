/* Reading logs at the start, and changing to new ones. See loading.h. */
#include "shards/storage/log/loading.h"

#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "core/error.h"
#include "core/fiber.h"
#include "core/log.h"
#include "core/reserve.h"
#include "raft/hold.h"
#include "raft/journal.h"
#include "raft/replicas.h"
#include "shards/server.h"
#include "shards/storage/log/ahead.h"
#include "shards/storage/log/compact.h"
#include "shards/storage/log/datadir.h"
#include "shards/storage/log/move.h"
#include "shards/storage/log/move_copy.h"
#include "shards/storage/log/partial.h"
#include "shards/storage/log/progress.h"
#include "shards/storage/log/record.h"
#include "shards/storage/log/replay.h"
#include "shards/storage/log/replay_cold.h"
#include "shards/storage/log/replay_flat.h"
#include "shards/storage/log/restored.h"
#include "shards/storage/log/salvage.h"
#include "shards/worker.h"

#define MEET_NS 1000000 /* between two looks at how far the other cores are */
#define FORMAT_UNCOMPRESSED 2u
#define FORMAT_WITHOUT_PIECES 3u
#define ASYNC_INTERVAL_MS 100
#define ASYNC_CLUSTER_INTERVAL_MS 5 /* so much of the last writes may be lost with the leader */

static struct gf_worker *worker_of(struct gf_journal_owner *owner)
{
    return gf_container(gf_container(owner, struct gf_durable, owner), struct gf_worker, durable);
}

/* How many logs a move reads; 0: there is no move. */
static uint16_t former_cores(const struct gf_worker *worker)
{
    return worker->server->former.cores_count;
}

/* ---- reading ------------------------------------------------------------------------------- */

/* A module's own allocator may have failed unnoticed. */
static void give_up_replay(const struct gf_worker *worker)
{
    const char *why = worker->replay.refused;
    const char *culprit = worker->replay.culprit;
    bool lacks_memory = strstr(why, gf_message_text(GF_MSG_OOM)) != NULL;
    char reason[GF_LOG_LINE_MAX];

    gf_reserve_find_cap();
    if (lacks_memory) /* maxmemory does not hold for a replay */
        why = "there is no memory for its data; raise the limit on the process's memory";
    else if (!why[0] && gf_reserve_is_capped())
        why = "there is no memory for an entry, or it is damaged; first raise the limit on the "
              "process's memory";
    snprintf(reason, sizeof(reason), "the log of partition %u cannot be run: %s (%s)%s",
             worker->replay.partition, why[0] ? why : "an entry is damaged",
             culprit[0] ? culprit : "at an unknown entry",
             lacks_memory ? "" : "; " GF_SALVAGE_ADVICE);
    gf_durable_give_up(worker, reason);
}

static bool repartitions(const struct gf_server *server)
{
    return server->datadir.partitions != server->router.partitions_count;
}

static bool entry_run(struct gf_worker *worker, uint16_t partition, struct gf_bytes entry)
{
    if (repartitions(worker->server))
        return gf_replay_flat(worker, entry); /* each key has a new partition */
    return gf_replay_entry(worker, partition, entry);
}

/* With cold-size, entries run on a fiber, so that they can wait for values on disk (replay_cold.h).
 * The journal is held meanwhile. gf_replay.pace owns this, and never pauses. */
struct loader {
    struct gf_worker *worker;
    struct gf_replay_fiber replay;
    struct gf_fibers fibers;
    struct gf_fiber *fiber; /* NULL: no entry has begun */
    struct gf_op wake;
    uint16_t partition;
    struct gf_bytes entry;
    bool has_failed;
};

static void loader_main(void *context)
{
    struct loader *loader = context;

    loader->has_failed = !entry_run(loader->worker, loader->partition, loader->entry);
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
        give_up_replay(loader->worker);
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

static void loader_run(struct loader *loader, uint16_t partition, struct gf_bytes entry)
{
    GF_ASSERT(!loader->fiber);
    loader->partition = partition;
    loader->entry = entry;
    if (!gf_fiber_start(&loader->fibers, loader_main, loader, &loader->fiber))
        loader_main(loader); /* without waits */
    if (loader->fiber)
        gf_journal_hold(loader->worker->durable.journal, true);
    else if (loader->has_failed)
        give_up_replay(loader->worker);
}

static void loader_stop(struct gf_worker *worker)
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

/* In a flat log, a whole rewrite follows a cut in any case. */
static void loading_apply(struct gf_journal_owner *owner, uint16_t group, struct gf_bytes entry,
                          bool cut)
{
    struct gf_worker *worker = worker_of(owner);
    bool is_flat = repartitions(worker->server);

    if (!is_flat && worker->server->router.owners[group] != worker->core->id)
        return; /* another core reads it for itself */
    if (!is_flat && cut)
        gf_replay_cut(worker, group);
    if (worker->cold)
        loader_run(loader_of(worker), group, entry);
    else if (!entry_run(worker, group, entry))
        give_up_replay(worker);
}

static void loading_restarted(struct gf_journal_owner *owner, uint16_t group)
{
    gf_replay_restarted(worker_of(owner), group);
}

/* The partitions of a former core. Returns how many; ret_groups has room for all that there are. */
static uint32_t former_groups(const struct gf_router *former, uint16_t core, uint16_t *ret_groups)
{
    uint32_t count = 0;

    for (uint32_t p = 0; p < former->partitions_count; p++) {
        if (former->owners[p] == core)
            ret_groups[count++] = (uint16_t)p;
    }
    return count;
}

/* An older release refuses a newer format. A member is kept from it by the cluster's version
 * instead, so that the member can be rolled back until all nodes are updated. */
static uint32_t log_format(const struct gf_settings *settings, bool is_member)
{
    if (!is_member && !settings->log_compression)
        return FORMAT_UNCOMPRESSED;
    return is_member || settings->log_piece_size == 0 ? FORMAT_WITHOUT_PIECES : 0;
}

/* The logs of all former cores come first. replicas: NULL on a single node. */
static void loading_open_log(struct gf_worker *worker, const struct gf_replicas_options *replicas)
{
    const struct gf_server *server = worker->server;
    const struct gf_settings *settings = &worker->settings;
    struct gf_loading *loading = &worker->loading;
    bool own = loading->former == former_cores(worker);
    uint32_t async_ms = replicas ? ASYNC_CLUSTER_INTERVAL_MS : ASYNC_INTERVAL_MS;
    char dir[GF_DATADIR_PATH_MAX];
    uint16_t *groups = NULL;
    struct gf_journal_options options = {
        .dir = dir,
        .node = server->datadir.node,
        .groups = worker->owned,
        .groups_count = worker->owned_count,
        .interval_ms = settings->durability == GF_DURABILITY_SYNC ? 0 : async_ms,
        .segment_size =
            (uint32_t)(settings->durability_segment_size / GF_FILE_BLOCK * GF_FILE_BLOCK),
        .read_ahead_size = worker->durable.waiting_max, /* what the run had for writing */
        .format = replicas && replicas->is_spread ? 0 : log_format(settings, replicas != NULL),
        .only_read = !own,
        .replicas = replicas,
    };

    if (!own) {
        groups = gf_alloc(GF_MEMORY_OTHER, server->former.partitions_count * sizeof(*groups));
        options.groups = groups;
        options.groups_count = former_groups(&server->former, loading->former, groups);
    }
    gf_datadir_log(settings->dir, server->datadir.layout + (own && loading->former > 0),
                   own ? worker->core->id : loading->former, dir);
    loading->told = false;
    worker->durable.journal = gf_journal_open(worker->core, &options, &worker->durable.owner);
    gf_free(GF_MEMORY_OTHER, groups);
}

static void loading_next(struct gf_op *op, int result)
{
    struct gf_loading *loading = gf_container(op, struct gf_loading, next);
    struct gf_worker *worker = gf_container(loading, struct gf_worker, loading);

    (void)result; /* deferred work cannot fail */
    if (loading->left)
        return;
    gf_progress_next_log(worker);
    gf_journal_close(worker->durable.journal);
    gf_replay_next_log(&worker->replay);
    loading->former++;
    loading_open_log(worker, NULL);
}

/* ---- serving ------------------------------------------------------------------------------- */

static void serve(struct gf_worker *worker)
{
    gf_partial_tick(worker);
    atomic_store(&worker->loading.serves, true);
    if (atomic_fetch_sub(&worker->server->loading, 1) > 1)
        return;
    gf_pages_hurry(worker->server->pages, false);
    gf_restored_accept(worker);
    gf_progress_say_end(worker);
    gf_server_say_ready(worker->server);
}

/* The clock may go on from the millisecond in which a deleted tree began, or from before it. */
static void revisions_resume(struct gf_worker *worker)
{
    uint64_t floor_us = (worker->clock_watch.logged_ms + 1) * 1000;

    for (uint32_t i = 0; i < worker->owned_count; i++) {
        struct gf_strict *strict = &worker->partitions[worker->owned[i]]->strict;

        if (strict->highest < floor_us)
            strict->highest = floor_us;
    }
}

/* Everything is as it was: changes are written from now on. */
static void loading_begin(struct gf_worker *worker)
{
    worker->loading.commands = worker->replay.commands;
    gf_progress_loaded(worker);
    gf_clock_watch_resume(worker);
    revisions_resume(worker);
    worker->durable.open = true;
    gf_record_start(worker);
    if (worker->server->move != GF_MOVE_FLATTEN)
        gf_replay_conclude(worker);
    gf_salvage_conclude(worker);
    gf_compact_start(worker);
    worker->loading.moves = former_cores(worker) > 0;
    gf_durable_started(worker);
    if (worker->loading.moves)
        gf_compact_now(worker);
    if (worker->server->move != GF_MOVE_FLATTEN &&
        worker->server->router.owners[GF_LIBRARIES_PARTITION] == worker->core->id)
        worker->library_hooks->replayed(worker);
}

/* Every core has its log. If the disk does not take that now, the next start says it. */
static void directory_complete(const struct gf_worker *worker)
{
    struct gf_datadir datadir = worker->server->datadir;
    char why[512];

    if (datadir.has_logs || former_cores(worker) > 0)
        return;
    datadir.has_logs = true;
    (void)gf_datadir_change(&worker->settings, &datadir, worker->core->driver, why, sizeof(why));
}

static void loading_move(struct gf_worker *worker)
{
    if (worker->compact.asked) { /* not all of it is on the disk */
        if (gf_journal_room(worker->durable.journal) < gf_journal_waiting(worker->durable.journal))
            gf_move_give_up(worker);
        return;
    }
    worker->loading.moves = !gf_move_finish(worker);
}

/* Nothing in this core's log waits for what others have read. */
static bool is_decided(const struct gf_worker *worker)
{
    return former_cores(worker) == 0 && gf_list_empty(&worker->replay.aside) &&
           worker->replay.held_count == 0 && !gf_restored_is_at_risk(worker);
}

/* Cores wait for each other twice: until all have read, and can say what they know of commands over
 * several cores; and until none looks at the others' any more. */
static void loading_meet(struct gf_timer *timer)
{
    struct gf_loading *loading = gf_container(timer, struct gf_loading, meet);
    struct gf_worker *worker = gf_container(loading, struct gf_worker, loading);

    if (!worker->durable.open &&
        (is_decided(worker) || atomic_load(&worker->server->reading) == 0)) {
        if (!gf_replay_finish(worker))
            give_up_replay(worker);
        gf_restored_check(worker);
        loading_begin(worker);
    }
    if (loading->moves)
        loading_move(worker);
    if (worker->durable.open && !loading->moves && worker->server->move == GF_MOVE_FLATTEN)
        return;
    if (worker->durable.open && !loading->moves && !loading->shares &&
        !atomic_load(&loading->serves))
        serve(worker);
    if (worker->durable.open && !gf_loading_is_on(worker)) {
        worker->attention &= ~(uint32_t)GF_ATTENTION_LOADING;
        gf_replay_deinit(&worker->replay);
        gf_progress_stop(worker);
        loading->accept_clients(worker);
    } else {
        gf_timer_start(worker->core, timer, MEET_NS);
    }
}

/* All cores read the logs of former ones: the first one tells. */
static void tell_end(const struct gf_worker *worker, const char *end)
{
    bool own = worker->loading.former == former_cores(worker);

    if (end[0] && (own || worker->core->id == 0))
        gf_log_line(GF_LOG_NOTICE, "%s", end);
}

static void loading_opened(struct gf_journal_owner *owner, int error, const char *reason)
{
    struct gf_worker *worker = worker_of(owner);
    struct gf_loading *loading = &worker->loading;

    loader_stop(worker);
    loading->told = true;
    if (loading->left)
        return;
    if (error != GF_OK) {
        gf_durable_give_up(worker, reason);
        return;
    }
    tell_end(worker, reason);
    gf_epochs_learn(worker->server, worker->replay.safe, worker->replay.seen);
    if (loading->former < former_cores(worker)) {
        gf_core_defer(worker->core, GF_PHASE_WORK, &loading->next);
        return;
    }
    if (atomic_fetch_sub(&worker->server->reading, 1) == 1) {
        gf_epochs_start(worker->server);
        directory_complete(worker);
    }
    loading_meet(&loading->meet);
}

/* ---- a member of a cluster ----------------------------------------------------------------- */

void gf_loading_open_member(struct gf_worker *worker, const struct gf_charter *charter,
                            struct gf_op *changed)
{
    const struct gf_server *server = worker->server;
    struct gf_replicas_options replicas = {
        .id = charter->id,
        .election_timeout_ms = (uint32_t)worker->settings.cluster_election_timeout,
        .entry_size_max = server->memory_size > 0 ? server->memory_size : UINT32_MAX,
        .alone = charter->alone,
        .is_spread = worker->layout.mixes_leaders,
        .changes_data = gf_ahead_entry_changes,
        .playable = &worker->apply.playable,
        .changed = changed,
    };

    memcpy(replicas.founders, charter->founders, sizeof(replicas.founders));
    loading_open_log(worker, &replicas);
    worker->durable.replicas = gf_journal_replicas(worker->durable.journal);
    gf_progress_start(worker);
}

bool gf_loading_member_opened(struct gf_worker *worker, int error, const char *reason)
{
    worker->loading.told = true;
    gf_progress_stop(worker);
    if (worker->loading.left)
        return false;
    if (error == GF_ECORRUPT) {
        gf_log_line(GF_LOG_WARNING, "%s", reason);
        reason = GF_DATADIR_MEMBER_ADVICE;
    }
    if (error != GF_OK) {
        gf_durable_give_up(worker, reason);
        return false;
    }
    if (reason[0])
        gf_log_line(GF_LOG_NOTICE, "%s", reason);
    worker->durable.open = true;
    atomic_fetch_sub(&worker->server->reading, 1);
    return true;
}

/* A node that lost a log and began an empty one would vote as if it had promised nothing. */
void gf_loading_logs_opened(struct gf_worker *worker)
{
    struct gf_datadir datadir = worker->server->datadir;
    char why[512];

    gf_restored_accept(worker);
    if (datadir.has_logs)
        return;
    datadir.has_logs = true;
    if (gf_datadir_change(&worker->settings, &datadir, worker->core->driver, why, sizeof(why)) !=
        GF_OK)
        gf_durable_give_up(worker, why);
}

/* ---- start and end ------------------------------------------------------------------------- */

static bool is_loaded(const struct gf_server *server, uint32_t partition)
{
    return atomic_load(&server->workers[server->router.owners[partition]].loading.serves);
}

bool gf_loading_admits(const struct gf_worker *worker, const struct gf_command *command,
                       const struct gf_bytes *words, bool is_limited)
{
    const struct gf_server *server = worker->server;

    /* A crash discards the new logs of a move until the first core has switched to them. */
    if (!gf_command_has_one_key(command) || former_cores(worker) > 0)
        return false;
    /* That partition's log says which writes need hints, and who may read a feed's stream. */
    if (((command->flags & GF_WRITE) || is_limited) && !is_loaded(server, GF_LIBRARIES_PARTITION))
        return false;
    return is_loaded(server, gf_router_partition(&server->router, words[command->key_first]));
}

void gf_loading_start(struct gf_worker *worker)
{
    struct gf_loading *loading = &worker->loading;
    const struct gf_server *server = worker->server;

    worker->attention |= GF_ATTENTION_LOADING;
    if (!server->datadir.is_new)
        loading->accept_clients(worker);
    if (server->move == GF_MOVE_COPY) {
        gf_move_copy_start(worker);
        return;
    }
    worker->durable.owner.apply = loading_apply;
    worker->durable.owner.restarted = repartitions(server) ? NULL : loading_restarted;
    worker->durable.owner.opened = loading_opened;
    loading->next.done = loading_next;
    loading->meet.fired = loading_meet;
    gf_replay_init(&worker->replay, worker);
    gf_salvage_start(worker);
    loading_open_log(worker, NULL);
    gf_progress_start(worker);
}

void gf_loading_leave(struct gf_worker *worker)
{
    struct gf_loading *loading = &worker->loading;

    gf_move_copy_cancel(worker);
    if (!worker->durable.journal || worker->durable.open || loading->left)
        return;
    loading->left = true;
    gf_timer_stop(worker->core, &loading->meet);
    gf_progress_stop(worker);
    if (!loading->told)
        gf_journal_cancel(worker->durable.journal);
}

bool gf_loading_has_left(const struct gf_worker *worker)
{
    return worker->loading.left && worker->loading.told;
}

void gf_loading_stop(struct gf_worker *worker)
{
    gf_core_defer_cancel(worker->core, &worker->loading.next);
    gf_timer_stop(worker->core, &worker->loading.meet);
    gf_progress_stop(worker);
    gf_replay_deinit(&worker->replay);
}
