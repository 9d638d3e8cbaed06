/* Planning a move, and switching to its logs. See move.h. */
#include "shards/storage/log/move.h"

#include <stdio.h>

#include "core/core.h"
#include "core/error.h"
#include "core/log.h"
#include "shards/base/partitions/lifecycle.h"
#include "shards/server.h"
#include "shards/storage/log/datadir.h"
#include "shards/storage/log/salvage_folder.h"
#include "shards/worker.h"

/* The option that a move changes, for messages. */
struct change {
    const char *option;
    unsigned from;
    unsigned to;
};

static struct change change_of(const struct gf_server *server)
{
    const struct gf_datadir *datadir = &server->datadir;

    if (datadir->partitions != server->settings.partitions)
        return (struct change){.option = "partitions",
                               .from = (unsigned)datadir->partitions,
                               .to = (unsigned)server->settings.partitions};
    return (struct change){
        .option = "cores", .from = (unsigned)datadir->cores, .to = server->cores_count};
}

/* ---- planning ------------------------------------------------------------------------------ */

/* This run uses the partitions of the directory. Each core needs one. */
static void keep_partitions(struct gf_server *server)
{
    server->settings.partitions = server->datadir.partitions;
    if (server->cores_count > server->datadir.partitions)
        server->cores_count = (uint16_t)server->datadir.partitions;
}

static enum gf_move plan_single(struct gf_server *server, bool grows)
{
    const struct gf_datadir *datadir = &server->datadir;
    bool repartitions = datadir->partitions != server->settings.partitions;
    bool is_flat = datadir->is_flat && !server->salvage; /* that needs the log's own partitions */

    if (!grows && !repartitions && datadir->cores == server->cores_count && !server->salvage)
        return GF_MOVE_NONE;
    if (!grows && (!repartitions || is_flat))
        return GF_MOVE_REWRITE;
    gf_log_line(GF_LOG_NOTICE, "dir: the data in %s is rewritten for %s first",
                server->settings.dir, repartitions ? "other partitions" : "the cluster");
    if (!is_flat)
        keep_partitions(server);
    return GF_MOVE_FLATTEN;
}

void gf_move_plan(struct gf_server *server, enum gf_move_role role)
{
    const struct gf_datadir *datadir = &server->datadir;
    struct change change;

    if (role != GF_MOVE_MEMBER)
        server->move = plan_single(server, role == GF_MOVE_GROWING);
    else if (datadir->cores != server->cores_count)
        server->move = GF_MOVE_COPY;
    change = change_of(server);
    if (change.from != change.to)
        gf_log_line(GF_LOG_NOTICE, "%s: the data in %s moves from %u to %u first", change.option,
                    server->settings.dir, change.from, change.to);
}

/* ---- ending -------------------------------------------------------------------------------- */

static void directory_switch(const struct gf_worker *worker)
{
    const struct gf_server *server = worker->server;
    struct gf_datadir datadir = server->datadir;
    struct change change = change_of(server);
    char why[512];

    datadir.partitions = server->router.partitions_count;
    datadir.cores = server->cores_count;
    datadir.layout++;
    datadir.has_logs = true;
    datadir.is_flat = server->move == GF_MOVE_FLATTEN;
    if (gf_datadir_change(&worker->settings, &datadir, worker->core->driver, why, sizeof(why)) !=
        GF_OK)
        gf_durable_give_up(worker, why);
    if (server->salvage && server->move != GF_MOVE_COPY &&
        !gf_salvage_folder_finish(server->salvage, worker->core->driver) && datadir.is_flat)
        gf_durable_give_up(worker, "salvage: start again without --salvage");
    if (change.from != change.to)
        gf_log_line(GF_LOG_NOTICE, "%s: the data has moved from %u to %u", change.option,
                    change.from, change.to);
}

/* In a run that restarts, the first core never stops loading. So the node never serves. */
bool gf_move_finish(struct gf_worker *worker)
{
    struct gf_server *server = worker->server;

    if (worker->core->id != 0) {
        if (gf_move_restarts(server->move))
            atomic_fetch_sub(&server->loading, 1);
        return true;
    }
    if (atomic_load(&server->loading) > 1)
        return false;
    directory_switch(worker);
    if (gf_move_restarts(server->move))
        gf_shutdown_restart(server);
    return true;
}

void gf_move_give_up(const struct gf_worker *worker)
{
    struct change change = change_of(worker->server);
    const char *full = gf_error_text(GF_ENOSPACE);
    char reason[256];

    if (worker->server->move == GF_MOVE_FLATTEN || change.from == change.to)
        snprintf(reason, sizeof(reason),
                 "dir: the data cannot be rewritten (%s): make room, or start with the previous "
                 "options",
                 full);
    else
        snprintf(reason, sizeof(reason),
                 "%s: the data cannot move from %u to %u (%s): make room, or start with --%s %u",
                 change.option, change.from, change.to, full, change.option, change.from);
    gf_durable_give_up(worker, reason);
}
