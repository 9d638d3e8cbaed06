/* The phase of the node, kept in atomics that all cores share. */
#include "shards/base/partitions/lifecycle.h"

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

bool gf_shutdown_try_more(struct gf_worker *worker)
{
    uint32_t count;

    if (GF_LIKELY(!worker->shutdown.quiet))
        return true;
    count = atomic_load(&worker->server->quiet_count);
    do {
        GF_ASSERT(count > 0);
        if (count == worker->server->cores_count)
            return false;
    } while (!atomic_compare_exchange_weak(&worker->server->quiet_count, &count, count - 1));
    worker->shutdown.quiet = false;
    return true;
}

void gf_shutdown_more(struct gf_worker *worker)
{
    bool goes_on = gf_shutdown_try_more(worker);

    GF_ASSERT(goes_on);
}
