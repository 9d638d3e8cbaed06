/* One core's part in copying a member's logs. See move_copy.h. */
#include "shards/storage/log/move_copy.h"

#include "core/alloc.h"
#include "core/core.h"
#include "core/daemon.h"
#include "core/error.h"
#include "core/log.h"
#include "raft/copy.h"
#include "shards/server.h"
#include "shards/storage/log/datadir.h"
#include "shards/storage/log/move.h"
#include "shards/worker.h"

#define MEET_NS 1000000ull   /* between two checks whether the other cores are done */
#define SAY_NS 3000000000ull /* between two lines about the progress */

struct gf_move_copy {
    struct gf_copy_owner owner;
    struct gf_worker *worker;
    struct gf_copy *copy; /* NULL: it has ended */
    uint16_t former;      /* the next former core to read */
    uint64_t said;        /* gf_copy_progress at the last line */
    struct gf_timer say;
    struct gf_timer meet;
    char dir[GF_DATADIR_PATH_MAX];
};

static struct gf_move_copy *move_of(struct gf_copy_owner *owner)
{
    return gf_container(owner, struct gf_move_copy, owner);
}

static void move_free(struct gf_move_copy *move)
{
    move->worker->loading.copy = NULL;
    gf_timer_stop(move->worker->core, &move->meet);
    gf_free(GF_MEMORY_OTHER, move);
}

static bool inherits_from(const struct gf_worker *worker, uint16_t former)
{
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        if (worker->server->former.owners[worker->owned[i]] == former)
            return true;
    }
    return false;
}

static const char *copy_next_source(struct gf_copy_owner *owner)
{
    struct gf_move_copy *move = move_of(owner);
    const struct gf_server *server = move->worker->server;

    while (move->former < server->former.cores_count && !inherits_from(move->worker, move->former))
        move->former++;
    if (move->former == server->former.cores_count)
        return NULL;
    gf_datadir_log(server->settings.dir, server->datadir.layout, move->former++, move->dir);
    return move->dir;
}

/* Records in the wrong folder could be passed over by all cores, and would be lost. */
static bool copy_wants(struct gf_copy_owner *owner, uint16_t group)
{
    const struct gf_move_copy *move = move_of(owner);
    const struct gf_server *server = move->worker->server;

    if (group >= server->former.partitions_count ||
        server->former.owners[group] != move->former - 1) {
        gf_durable_give_up(move->worker,
                           "a log is that of another core. Put the folders back as they were");
        return false;
    }
    return server->router.owners[group] == move->worker->core->id;
}

static void meet_fired(struct gf_timer *timer)
{
    struct gf_move_copy *move = gf_container(timer, struct gf_move_copy, meet);

    if (gf_move_finish(move->worker))
        move_free(move);
    else
        gf_timer_start(move->worker->core, timer, MEET_NS);
}

static void copy_done(struct gf_copy_owner *owner, int error, const char *reason)
{
    struct gf_move_copy *move = move_of(owner);

    move->copy = NULL;
    gf_timer_stop(move->worker->core, &move->say);
    if (error == GF_OK)
        meet_fired(&move->meet);
    else if (error == GF_ECANCELED)
        move_free(move);
    else if (error == GF_ENOSPACE)
        gf_move_give_up(move->worker);
    else
        gf_durable_give_up(move->worker, reason);
}

static void say_fired(struct gf_timer *timer)
{
    struct gf_move_copy *move = gf_container(timer, struct gf_move_copy, say);
    uint64_t progress = gf_copy_progress(move->copy);

    if (move->worker->core->id == 0)
        gf_log_line(GF_LOG_NOTICE, "loading: copying from %s", move->dir);
    if (progress > move->said) /* a start that hangs gets no more time */
        gf_daemon_loading(move->worker->server->daemon, "loading: copying the logs");
    move->said = progress;
    gf_timer_start(move->worker->core, timer, SAY_NS);
}

void gf_move_copy_start(struct gf_worker *worker)
{
    const struct gf_settings *settings = &worker->settings;
    struct gf_move_copy *move = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*move));
    struct gf_copy_options options = {
        .dir = move->dir,
        .node = worker->server->datadir.node,
        .segment_size =
            (uint32_t)(settings->durability_segment_size / GF_FILE_BLOCK * GF_FILE_BLOCK),
        .read_ahead_size = worker->durable.waiting_max,
    };

    move->owner = (struct gf_copy_owner){
        .next_source = copy_next_source, .wants = copy_wants, .done = copy_done};
    move->worker = worker;
    move->say.fired = say_fired;
    move->meet.fired = meet_fired;
    gf_datadir_log(settings->dir, worker->server->datadir.layout + 1, worker->core->id, move->dir);
    move->copy = gf_copy_start(worker->core, &options, &move->owner);
    gf_timer_start(worker->core, &move->say, SAY_NS);
    worker->loading.copy = move;
}

void gf_move_copy_cancel(struct gf_worker *worker)
{
    struct gf_move_copy *move = worker->loading.copy;

    if (move && move->copy)
        gf_copy_cancel(move->copy);
    else if (move)
        move_free(move);
}
