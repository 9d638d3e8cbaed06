/* The phase of the node, kept in atomics that all cores share. */
#include "shards/map/lifecycle.h"

#include "core/assert.h"
#include "core/daemon.h"
#include "core/log.h"
#include "core/thread.h"
#include "shards/server.h"
#include "shards/worker.h"

bool gf_loading_is_on(const struct gf_worker *worker)
{
    return atomic_load_explicit(&worker->server->loading, memory_order_acquire) > 0;
}

void gf_server_say_ready(const struct gf_server *server)
{
    gf_log_line(GF_LOG_NOTICE,
                "gofish " GOFISH_VERSION " ready on port %u: %u core%s, %u partitions, %s",
                gf_settings_main_port(&server->settings), server->cores_count,
                server->cores_count == 1 ? "" : "s", server->router.partitions_count,
                server->driver_name ? server->driver_name : "");
    gf_daemon_serving(server->daemon);
}

void gf_shutdown_begin(struct gf_server *server)
{
    atomic_store(&server->stopping, 1);
    gf_signals_raise(); /* also during a restart, which it overrules */
}

void gf_shutdown_restart(struct gf_server *server)
{
    if (atomic_exchange(&server->stopping, 1) != 0)
        return;
    atomic_store(&server->restarts, true);
    gf_signals_nudge();
}

void gf_shutdown_more(struct gf_worker *worker)
{
    uint32_t before;

    if (GF_LIKELY(!worker->shutdown.quiet))
        return;
    worker->shutdown.quiet = false;
    before = atomic_fetch_sub(&worker->server->quiet_count, 1);
    GF_ASSERT(before > 0);
    GF_ASSERT(before < worker->server->cores_count);
}
