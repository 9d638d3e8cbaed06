/* Background work of a core: one slice per turn, one look around per tick. */
#include "shards/memory/background.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "core/extent.h"
#include "core/log.h"
#include "modules/keyspace/keyspace.h"
#include "shards/clients/conn.h"
#include "shards/clients/conn_log.h"
#include "shards/figures/slow_event.h"
#include "shards/figures/stats.h"
#include "shards/memory/expiry.h"
#include "shards/memory/reclaim.h"
#include "shards/server.h"
#include "shards/worker.h"

#define PARTITION_BUDGET 64         /* buckets or objects between two looks at the clock */
#define ROUND_TICKS 4               /* ticks between rounds of a core that is not pushed */
#define STALLED_CONNS_PER_TICK 1000 /* connections looked at in one tick */

/* The next partition that is this core's to touch now; NULL when the one in turn is lent or
 * locked as a whole. */
static struct gf_partition *partition_next(struct gf_worker *worker)
{
    struct gf_background *background = worker->background;
    uint16_t id;

    if (background->next_partition >= worker->owned_count)
        background->next_partition = 0;
    id = worker->owned[background->next_partition++];
    return gf_locks_let_tidy(&worker->locks, id) ? worker->partitions[id] : NULL;
}

/* One slice: goes round the partitions until its time is over or a whole round found nothing to
 * do. */
static void background_work_done(struct gf_op *op, int result)
{
    struct gf_background *background = gf_container(op, struct gf_background, work);
    struct gf_worker *worker = background->worker;
    uint64_t end_ns = gf_core_clock_ns(worker->core) + GF_BACKGROUND_SLICE_NS;
    uint64_t expired = worker->counters.keys_expired;
    bool paused = (worker->attention & GF_ATTENTION_PAUSE) != 0; /* the data must not change */
    bool pressed;

    (void)result; /* always GF_OK */
    if (worker->durable.journal && !worker->durable.open)
        return; /* its partitions are not what they will be */
    /* A core that serves early must not evict its keys for those that others still read. */
    pressed = !paused && !gf_loading_is_on(worker) && gf_maxmemory_make_room_ahead(worker, end_ns);
    if (pressed)
        background->round_idle = 0;
    while (background->round_idle < worker->owned_count) {
        struct gf_partition *partition = partition_next(worker);
        bool more = gf_extent_settle() || gf_reclaim_garbage(worker);

        if (partition) {
            more |= gf_partition_work(partition, PARTITION_BUDGET);
            more |= !paused && !background->expire_paused && gf_expiry_slice(worker, partition);
        }
        background->round_idle = more ? 0 : background->round_idle + 1;
        if (gf_core_clock_ns(worker->core) >= end_ns) {
            worker->counters.expiry_cut_short += worker->counters.keys_expired > expired;
            gf_core_defer(worker->core, GF_PHASE_WORK, op);
            break;
        }
    }
    if (pressed && !gf_op_is_deferred(op))
        gf_core_defer(worker->core, GF_PHASE_WORK, op);
    gf_waiters_after(worker);
}

void gf_background_poke(struct gf_worker *worker)
{
    struct gf_background *background = worker->background;

    background->round_idle = 0;
    if (!gf_op_is_deferred(&background->work))
        gf_core_defer(worker->core, GF_PHASE_WORK, &background->work);
}

/* Clients that keep half a request, their answers, or nothing, for too long. */
static void close_stalled(struct gf_worker *worker)
{
    uint64_t half_ns = worker->settings.client_request_timeout * 1000000000u;
    uint64_t idle_ms = worker->settings.timeout * 1000u;
    uint32_t left = STALLED_CONNS_PER_TICK;

    while (left-- > 0 && !gf_list_empty(&worker->conns)) {
        /* The list is a round: what was looked at goes to the end. */
        struct gf_link *link = gf_list_pop_front(&worker->conns);
        struct gf_conn *conn = gf_container(link, struct gf_conn, link);

        gf_list_push_back(&worker->conns, link);
        if (conn->state != GF_CONN_OPEN && conn->state != GF_CONN_DRAINING)
            continue;
        if (conn->sending && gf_conn_limit_output(conn))
            continue;
        if (half_ns > 0 && gf_conn_stalled(conn, half_ns))
            gf_conn_cut_off(conn, GF_INCIDENT_CUT_OFF, "stalled for client-request-timeout");
        else if (idle_ms > 0 && !conn->held && gf_conn_idle_ms(conn) > idle_ms &&
                 conn->requests_count == 0 && !conn->session.monitor && !conn->subscriber)
            gf_conn_cut_off(conn, GF_INCIDENT_CLOSED, "idle for longer than timeout");
        if (left > atomic_load_explicit(&worker->conns_count, memory_order_relaxed))
            left = atomic_load_explicit(&worker->conns_count, memory_order_relaxed);
    }
}

static bool anything_volatile(const struct gf_worker *worker)
{
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        const struct gf_partition *partition = worker->partitions[worker->owned[i]];

        if (partition->owner != worker->core->id)
            continue;
        for (uint32_t db = 0; db < partition->databases_count; db++) {
            if (partition->databases[db] && gf_keyspace_count(partition->databases[db]) > 0)
                return true;
        }
    }
    return false;
}

/* The main thread has no clock of its own for its lines. */
static void tell_log_time(const struct gf_worker *worker)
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

static void background_tick(struct gf_timer *timer)
{
    struct gf_background *background = gf_container(timer, struct gf_background, tick);
    struct gf_worker *worker = background->worker;

    worker->locks.now_ms = gf_core_now_ms(worker->core);
    gf_maxmemory_tick(worker);
    gf_tracking_tick(worker);
    gf_durable_tick(worker);
    gf_tracking_settle(worker);
    gf_stats_sample(worker);
    gf_slow_event_turns(worker);
    tell_log_time(worker);
    gf_incidents_tick(worker);
    log_status(worker);
    gf_clock_watch_tick(worker);
    gf_shutdown_poll(worker);
    close_stalled(worker);
    if ((++worker->background->ticks % ROUND_TICKS == 0 && anything_volatile(worker)) ||
        gf_reclaim_is_pending(worker->server) || gf_extent_settle())
        gf_background_poke(worker);
    gf_timer_start(worker->core, timer, GF_BACKGROUND_TICK_NS);
}

struct gf_background *gf_background_create(struct gf_worker *worker)
{
    struct gf_background *background = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*background));

    background->worker = worker;
    background->tick.fired = background_tick;
    background->work.done = background_work_done;
    gf_timer_start(worker->core, &background->tick, GF_BACKGROUND_TICK_NS);
    return background;
}

void gf_background_destroy(struct gf_background *background)
{
    if (!background)
        return;
    gf_timer_stop(background->worker->core, &background->tick);
    gf_core_defer_cancel(background->worker->core, &background->work);
    gf_free(GF_MEMORY_OTHER, background);
}
