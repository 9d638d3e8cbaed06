/* Adds up the loading progress of all cores. See progress.h. */
#include "shards/storage/log/progress.h"

#include <stdio.h>

#include "core/core.h"
#include "core/daemon.h"
#include "core/log.h"
#include "modules/keyspace/keyspace.h"
#include "shards/base/stats/bounds.h"
#include "shards/server.h"
#include "shards/worker.h"

#define LOOK_NS 100000000ull /* between two looks of a core at its own log */
#define SAY_NS 3000000000ull /* ... between two lines */

#define SIZE_TEXT 32

/* "2.1 GiB". */
static const char *size_text(uint64_t size, char text[SIZE_TEXT])
{
    static const char *const units[] = {"KiB", "MiB", "GiB", "TiB"};
    double value = (double)size / 1024;
    uint32_t unit = 0;

    for (; value >= 1024 && unit + 1 < GF_COUNT(units); unit++)
        value /= 1024;
    snprintf(text, SIZE_TEXT, "%.1f %s", value, units[unit]);
    return text;
}

void gf_progress_sum(const struct gf_worker *worker, struct gf_progress_sum *ret_sum)
{
    const struct gf_server *server = worker->server;
    struct gf_progress_sum sum = {0};

    for (uint16_t core = 0; core < server->cores_count; core++) {
        const struct gf_progress *progress = &server->workers[core].progress;

        sum.read += gf_figure_load(&progress->read);
        sum.total += gf_figure_load(&progress->total);
        sum.moved += gf_figure_load(&progress->moved);
        sum.keys += gf_figure_load(&progress->keys);
    }
    sum.elapsed_ms = (worker->core->now_ns - server->started_ns) / 1000000u;
    if (sum.read > 0 && sum.total > sum.read)
        sum.left_s = (uint64_t)((double)(sum.total - sum.read) / (double)sum.read *
                                (double)sum.elapsed_ms / 1000);
    *ret_sum = sum;
}

/* ---- lines --------------------------------------------------------------------------------- */

static void say(struct gf_worker *worker)
{
    const struct gf_server *server = worker->server;
    struct gf_progress *progress = &worker->progress;
    struct gf_progress_sum sum;
    char size[SIZE_TEXT];
    char text[128];

    gf_progress_sum(worker, &sum);
    if (sum.total == 0)
        return;
    if (atomic_load(&server->reading) > 0)
        snprintf(text, sizeof(text), "loading: %u %% of %s, %llu s left",
                 (unsigned)(100 * (double)sum.read / (double)sum.total), size_text(sum.total, size),
                 (unsigned long long)sum.left_s);
    else if (server->former.cores_count > 0)
        snprintf(text, sizeof(text), "loading: %llu of %u partitions have moved",
                 (unsigned long long)sum.moved, server->router.partitions_count);
    else
        return;
    gf_log_line(GF_LOG_NOTICE, "%s", text);
    if (sum.read + sum.moved > progress->said) /* a start that hangs gets no more time */
        gf_daemon_loading(server->daemon, text);
    progress->said = sum.read + sum.moved;
}

void gf_progress_say_end(const struct gf_worker *worker)
{
    struct gf_progress_sum sum;
    char size[SIZE_TEXT];

    gf_progress_sum(worker, &sum);
    if (sum.total > 0)
        gf_log_line(GF_LOG_NOTICE, "loading: %llu keys from %s in %.1f s",
                    (unsigned long long)sum.keys, size_text(sum.total, size),
                    (double)sum.elapsed_ms / 1000);
}

/* ---- one core ------------------------------------------------------------------------------ */

/* How far this core is. Logs of former cores that were not opened yet are taken to be as large as
 * the others. */
static void look(struct gf_worker *worker)
{
    struct gf_progress *progress = &worker->progress;
    uint32_t logs = worker->server->former.cores_count;
    uint32_t known = worker->loading.former;
    uint64_t read;
    uint64_t total;

    gf_journal_progress(worker->durable.journal, &read, &total);
    read += progress->before;
    total += progress->before;
    if (known < logs && total > progress->before)
        known++;
    if (known > 0 && known < logs)
        total = total / known * logs;
    gf_figure_store(&progress->total, total);
    gf_figure_store(&progress->read, read < total ? read : total);
}

static void progress_fired(struct gf_timer *timer)
{
    struct gf_progress *progress = gf_container(timer, struct gf_progress, timer);
    struct gf_worker *worker = gf_container(progress, struct gf_worker, progress);

    if (!worker->durable.open)
        look(worker);
    else if (worker->loading.moves)
        gf_figure_store(&progress->moved, worker->owned_count - worker->compact.wanted);
    if (worker->core->id == 0 && worker->core->now_ns - progress->said_ns >= SAY_NS) {
        progress->said_ns = worker->core->now_ns;
        say(worker);
    }
    gf_timer_start(worker->core, timer, LOOK_NS);
}

void gf_progress_start(struct gf_worker *worker)
{
    struct gf_progress *progress = &worker->progress;

    progress->said_ns = worker->core->now_ns;
    progress->timer.fired = progress_fired;
    gf_timer_start(worker->core, &progress->timer, LOOK_NS);
}

void gf_progress_stop(struct gf_worker *worker)
{
    gf_timer_stop(worker->core, &worker->progress.timer);
}

void gf_progress_next_log(struct gf_worker *worker)
{
    uint64_t read;
    uint64_t total;

    gf_journal_progress(worker->durable.journal, &read, &total);
    worker->progress.before += total;
}

void gf_progress_loaded(struct gf_worker *worker)
{
    uint64_t keys = 0;

    look(worker);
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        const struct gf_partition *partition = worker->partitions[worker->owned[i]];

        for (uint32_t db = 0; db < worker->settings.databases; db++)
            keys += partition->databases[db] ? gf_keyspace_count(partition->databases[db]) : 0;
    }
    gf_figure_store(&worker->progress.keys, keys);
}
