/* The list of jobs that run at every tick. */
#include "shards/tick.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/log.h"
#include "shards/base/stats/usage.h"
#include "shards/execution/batches/batching.h"
#include "shards/execution/clients/access.h"
#include "shards/execution/clients/encryption.h"
#include "shards/execution/clients/slow_event.h"
#include "shards/execution/pubsub/monitor.h"
#include "shards/execution/pubsub/tracking.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/server.h"
#include "shards/services/courier/couriers.h"
#include "shards/services/from_redis/source.h"
#include "shards/services/indexes/indexes.h"
#include "shards/services/search/cursor.h"
#include "shards/services/to_redis/tap.h"
#include "shards/shutdown.h"
#include "shards/storage/cold/cold.h"
#include "shards/storage/hints/survey.h"
#include "shards/storage/log/disk_room.h"
#include "shards/storage/log/dispute.h"
#include "shards/storage/log/partial.h"
#include "shards/storage/log/repair.h"
#include "shards/storage/log/salvage.h"
#include "shards/storage/log/scrub.h"
#include "shards/storage/log/upkeep.h"
#include "shards/storage/memory/background.h"
#include "shards/storage/memory/footprint.h"
#include "shards/storage/memory/reclaim.h"
#include "shards/worker.h"

static void tell_locks_time(struct gf_worker *worker)
{
    worker->locks.now_ms = gf_core_now_ms(worker->core);
    gf_locks_tick(&worker->locks);
}

static void trim_requests(struct gf_worker *worker)
{
    gf_requests_trim(worker, gf_footprint_requests_size(worker));
}

static void tell_allocator_time(struct gf_worker *worker)
{
    (void)worker;
    gf_memory_tick();
}

/* The main thread has no clock of its own for its lines. */
static void tell_log_time(struct gf_worker *worker)
{
    struct gf_log *log = worker->server->log;

    if (log && worker->core->id == 0)
        atomic_store_explicit(&log->wall_us, worker->core->wall_us, memory_order_relaxed);
}

static void log_status(struct gf_worker *worker)
{
    if (gf_incident_is_enabled(GF_INCIDENT_STATUS))
        gf_incident_log(worker, GF_INCIDENT_STATUS,
                        "status: %u clients and %llu commands on this core, %lld bytes on all",
                        atomic_load_explicit(&worker->conns_count, memory_order_relaxed),
                        (unsigned long long)worker->counters.commands_processed,
                        (long long)gf_server_memory(worker->server));
}

/* clang-format off */
static void (*const jobs[])(struct gf_worker *worker) = {
    tell_locks_time,
    trim_requests,
    tell_allocator_time,
    gf_reclaim_visited,
    gf_cold_tick,
    gf_maxmemory_tick,
    gf_headroom_tick,
    gf_tracking_tick,
    gf_monitor_tick,
    gf_taps_tick,
    gf_cursors_tick,
    gf_heat_tick,
    gf_stamps_tick,
    gf_upkeep_tick,
    gf_disputes_tick,
    gf_repair_tick,
    gf_salvage_tick,
    gf_scrub_tick,
    gf_durable_tick,
    gf_disk_room_tick,
    gf_partial_tick,
    gf_access_tick,
    gf_catalog_tick,
    gf_indexes_tick,
    gf_stats_sample,
    gf_usage_tick,
    gf_balance_tick,
    gf_batching_tick,
    gf_slow_event_turns,
    tell_log_time,
    gf_incidents_tick,
    log_status,
    gf_clock_watch_tick,
    gf_source_tick,
    gf_survey_tick,
    gf_couriers_tick,
    gf_shutdown_poll,
    gf_conns_tick,
    gf_encryption_tick,
    gf_background_tick,
};
/* clang-format on */

static void tick_fired(struct gf_timer *timer)
{
    struct gf_worker *worker = gf_container(timer, struct gf_worker, tick);

    for (size_t i = 0; i < GF_COUNT(jobs); i++)
        jobs[i](worker);
    gf_tick_start(worker);
}

void gf_tick_start(struct gf_worker *worker)
{
    worker->tick.fired = tick_fired;
    gf_timer_start(worker->core, &worker->tick, GF_BACKGROUND_TICK_NS);
}

void gf_tick_stop(struct gf_worker *worker)
{
    gf_timer_stop(worker->core, &worker->tick);
}
