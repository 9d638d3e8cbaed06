/* Shutdown, one tick at a time. */
#include "shards/shutdown.h"

#include <signal.h>

#include "core/assert.h"
#include "core/core.h"
#include "core/daemon.h"
#include "core/log.h"
#include "core/text.h"
#include "core/thread.h"
#include "shards/cluster/one_leader/gate.h"
#include "shards/engine.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/listener.h"
#include "shards/execution/pubsub/publish.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/execution/scripts/scripts.h"
#include "shards/server.h"
#include "shards/services/courier/couriers.h"
#include "shards/services/from_redis/source.h"
#include "shards/services/indexes/indexes.h"
#include "shards/services/search/search.h"
#include "shards/storage/cold/cold.h"
#include "shards/storage/log/upkeep.h"
#include "shards/worker.h"

#define LOG_FOLLOW_MS 500 /* between two checks whether the log file was moved */

bool gf_shutdown_is_signaled(uint32_t timeout_ms)
{
    int signal_number = gf_signals_wait(timeout_ms);

    if (signal_number == SIGHUP) /* it comes first if both are pending */
        signal_number = gf_signals_wait(0);
    return signal_number != 0 && signal_number != SIGHUP;
}

/* The first look comes after an election timeout, by when the node has heard of others that were
 * signaled at the same moment. A further signal, SHUTDOWN or a restart ends the wait. */
static void wait_until_spared(struct gf_server *server)
{
    uint32_t rest_ms = (uint32_t)server->settings.cluster_election_timeout;
    bool has_told = false;

    atomic_store(&server->is_leaving, true);
    while (atomic_load(&server->stopping) == 0 && !gf_shutdown_is_signaled(rest_ms) &&
           atomic_load(&server->is_needed)) {
        if (!has_told)
            gf_log_line(GF_LOG_WARNING, "cluster: this node stops when the others have a majority "
                                        "without it; SHUTDOWN or another signal stops it now");
        has_told = true;
        gf_log_follow(server->log);
    }
}

bool gf_shutdown_wait(struct gf_server *server)
{
    while (!gf_shutdown_is_signaled(LOG_FOLLOW_MS)) {
        if (atomic_load(&server->restarts))
            return false;
        gf_log_follow(server->log);
    }
    if (server->settings.sigterm_keeps_majority && server->layout.has_peers)
        wait_until_spared(server);
    atomic_store(&server->stopping, 1);
    gf_log_line(GF_LOG_NOTICE, "stopping: finishing what clients asked");
    gf_daemon_stopping(server->daemon);
    gf_signals_let_interrupt(); /* somebody at a terminal who does not want to wait for that */
    return true;
}

static void close_clients(struct gf_worker *worker, bool after_reply)
{
    struct gf_link *link = gf_list_peek_front(&worker->conns);

    while (link) {
        struct gf_conn *conn = gf_container(link, struct gf_conn, link);

        link = gf_list_next(&worker->conns, link);
        if (!after_reply || !conn->order.waves) /* or its pipeline would have holes */
            gf_conn_close(conn, after_reply);
    }
}

/* In this order: the log lends the entry that is being applied. */
static bool log_is_quiet(const struct gf_worker *worker)
{
    return worker->engine->is_quiet(worker) && gf_durable_is_quiet(worker);
}

bool gf_shutdown_is_quiet(const struct gf_worker *worker)
{
    return gf_list_empty(&worker->conns) && gf_gate_is_quiet(worker) &&
           gf_searches_are_quiet(worker) && worker->requests_live == 0 &&
           gf_list_empty(&worker->scripts->batches) && worker->partition_tasks_live == 0 &&
           worker->waiting.alive == 0 && worker->handovers_live == 0 && !worker->pressure.out &&
           gf_deliveries_quiet(worker) && gf_mesh_is_flushed(worker->core) &&
           gf_catalog_is_quiet(worker) && gf_locks_idle(&worker->locks) &&
           gf_source_is_quiet(worker) && gf_couriers_are_quiet(worker) && log_is_quiet(worker);
}

/* Clients have had their time. A log that has no place on the disk may never get one. */
static void give_up_waiting(struct gf_worker *worker)
{
    struct gf_shutdown *shutdown = &worker->shutdown;
    struct gf_server *server = worker->server;
    bool has_no_place = gf_durable_has_no_place(worker);
    bool has_endless_script = gf_scripts_stop(worker);
    bool written = has_no_place || log_is_quiet(worker);

    if (written && !shutdown->written)
        atomic_fetch_add(&server->written_count, 1);
    else if (!written && shutdown->written)
        atomic_fetch_sub(&server->written_count, 1);
    shutdown->written = written;
    if (has_endless_script && atomic_load(&server->written_count) == server->cores_count &&
        gf_epochs_are_safe(worker, gf_epochs_last(worker)))
        gf_durable_give_up(worker,
                           "stopping: a script does not end. Nothing is lost but its writes");
    if (has_no_place && atomic_load(&server->written_count) == server->cores_count)
        gf_durable_give_up(worker, worker->durable.sync
                                       ? "stopping: the disk is full. Nothing is lost but writes "
                                         "that were never acknowledged"
                                       : "stopping: the disk is full. The last writes are lost, "
                                         "some of which were acknowledged");
}

/* Release 0.2.0 knows no `access-changes`, and would load its log with outdated users. */
static void access_fold(struct gf_worker *worker)
{
    gf_access_file_fold(&worker->access.file, worker->core->driver, worker->settings.dir);
}

void gf_shutdown_poll(struct gf_worker *worker)
{
    struct gf_shutdown *shutdown = &worker->shutdown;
    struct gf_server *server = worker->server;
    uint64_t now_ms = worker->core->now_ns / 1000000u;

    if (GF_LIKELY(atomic_load_explicit(&server->stopping, memory_order_relaxed) == 0))
        return;
    if (!worker->engine->may_stop(worker))
        return;
    if (shutdown->since_ms == 0) {
        gf_upkeep_log_time(worker);
        shutdown->since_ms = now_ms;
        gf_listeners_stop(worker);
        gf_loading_leave(worker);
    }
    shutdown->is_overdue = now_ms - shutdown->since_ms >= GF_SHUTDOWN_GRACE_MS;
    close_clients(worker, !shutdown->is_overdue);
    if (gf_list_empty(&worker->conns) || shutdown->is_overdue)
        worker->engine->leave(worker, shutdown->is_overdue);
    if (shutdown->is_overdue)
        give_up_waiting(worker);
    if (!shutdown->quiet && gf_listeners_stopped(worker) && gf_shutdown_is_quiet(worker)) {
        shutdown->quiet = true;
        atomic_fetch_add(&server->quiet_count, 1);
    }
    if (atomic_load(&server->quiet_count) < server->cores_count)
        return;
    access_fold(worker);
    gf_indexes_leave(worker);
    gf_cold_leave(worker);
    /* Nobody writes any more: what they wrote last has to count at the next start. */
    if (gf_indexes_are_quiet(worker) && gf_cold_is_quiet(worker) &&
        gf_epochs_are_safe(worker, gf_epochs_last(worker)))
        gf_core_stop(worker->core);
}

void gf_shutdown_now(struct gf_worker *worker)
{
    gf_source_leave(worker);
    gf_couriers_leave(worker);
    gf_indexes_leave(worker);
    gf_cold_leave(worker);
    worker->engine->leave(worker, true);
    gf_listeners_stop(worker);
    gf_loading_leave(worker);
    while (!gf_listeners_stopped(worker) || !gf_list_empty(&worker->conns) ||
           !gf_gate_is_quiet(worker) || !gf_source_is_quiet(worker) || !log_is_quiet(worker) ||
           !gf_indexes_are_quiet(worker) || !gf_couriers_are_quiet(worker)) {
        close_clients(worker, false);
        gf_core_turn(worker->core, true);
    }
    /* What was written since it was quiet: some keys anew. */
    gf_durable_end(worker);
    while (!gf_durable_is_quiet(worker) || !gf_cold_is_quiet(worker))
        gf_core_turn(worker->core, true);
}
