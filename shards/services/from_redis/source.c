/* The routine that takes orders, starts copies, and publishes their state as settings. */
#include "shards/services/from_redis/source.h"

#include <inttypes.h>
#include <stdio.h>

#include "shards/base/placement/local_map.h"
#include "shards/base/placement/losses.h"
#include "shards/cluster/routing/blocked.h"
#include "shards/execution/blocking/waiter.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/server.h"
#include "shards/services/from_redis/copy.h"
#include "shards/services/from_redis/writer.h"

#define REST_MIN_NS (GF_SECOND_NS / 4)  /* between two copies */
#define REST_MAX_NS (32 * GF_SECOND_NS) /* ... if each makes the source save, and fails */
#define REPORT_NS (10 * GF_SECOND_NS)
#define LAG_NOTABLE (16u << 20) /* bytes */
#define RESULTS_MAX 64u

struct gf_source {
    struct gf_routines routines;
    struct gf_routine routine;
    struct gf_source_order order; /* the latest */
    uint64_t done_ticket;
    const char *refusals[RESULTS_MAX]; /* of the last orders, by ticket */
    bool has_left;
    bool has_compared; /* the option of the start with the logged one */
    uint64_t full_count;

    /* While the routine runs. */
    struct gf_source_address address;
    struct gf_source_status status;
    bool is_published;           /* these two */
    struct gf_source_copy *copy; /* owned */
    bool is_copying;
    uint64_t map_version; /* at the last look */
    uint64_t next_ns;     /* of the next try */
    uint64_t rest_ns;
    uint64_t report_ns;
};

/* Whether this node is the one that talks to the source. */
static bool is_in_charge(const struct gf_worker *worker)
{
    return !worker->source->has_left && atomic_load(&worker->server->stopping) == 0 &&
           worker->view.role == GF_ROLE_LEADER && gf_local_leads_map(worker);
}

/* Whether its settings are the latest ones. */
static bool is_current(struct gf_worker *worker)
{
    return !gf_loading_is_on(worker) && gf_local_has_lease(worker) &&
           !atomic_load(&worker->server->is_adopting);
}

/* Whether another node of a spread cluster has failed, and may have taken writes with it. */
static bool has_lost_writes(const struct gf_source *source)
{
    const struct gf_cluster_map *map = gf_local_map(source->routines.worker);

    if (!source->copy->may_flush || map->version == source->map_version)
        return false;
    return gf_losses_any_after(map, source->map_version);
}

static uint64_t now_ns(const struct gf_source *source)
{
    return source->routines.worker->core->now_ns;
}

/* ---- the state ------------------------------------------------------------------------------- */

static bool is_whole(enum gf_source_state state)
{
    return state == GF_SOURCE_FOLLOWING || state == GF_SOURCE_RECONNECTING;
}

static void state_enter(struct gf_source *source, enum gf_source_state state, const char *why)
{
    struct gf_source_status *status = &source->status;

    if (status->state == state && strcmp(status->why, why) == 0)
        return;
    status->state = state;
    status->has_replaced |= state == GF_SOURCE_LOADING;
    status->is_partial = state == GF_SOURCE_LOADING || (status->is_partial && !is_whole(state));
    snprintf(status->why, sizeof(status->why), "%s", why);
    source->is_published = false;
    gf_log_line(why[0] ? GF_LOG_WARNING : GF_LOG_NOTICE, "replicaof %s:%u: %s%s%s",
                source->address.host, source->address.port, gf_source_state_name(state),
                why[0] ? ": " : "", why);
}

/* A restart or a failover must not send the password in plain text. */
static void tls_remember(struct gf_source *source)
{
    if (!source->address.host[0] || source->status.needs_tls ||
        !source->routines.worker->settings.tls_replication)
        return;
    source->status.needs_tls = true;
    source->is_published = false;
}

/* Returns whether all cores and nodes have the address and the status. */
static bool state_publish(struct gf_source *source)
{
    struct gf_attempt attempt = {.worker = source->routines.worker, .routines = &source->routines};
    char address[GF_SOURCE_HOST_MAX + sizeof(" 65535")] = "";
    char status[GF_SOURCE_STATUS_MAX] = "";
    struct gf_source_writer writer;

    if (source->is_published || !is_in_charge(attempt.worker) ||
        !gf_local_has_lease(attempt.worker))
        return source->is_published;
    if (source->address.host[0]) {
        snprintf(address, sizeof(address), "%s %u", source->address.host, source->address.port);
        gf_source_status_format(&source->status, status);
    }
    gf_source_writer_open(&writer, &attempt);
    GF_SINK_COMMAND(&writer.sink, GF_BYTES("CONFIG"), GF_BYTES("SET"), GF_BYTES("replicaof"),
                    gf_bytes_of(address), GF_BYTES("replicaof-status"), gf_bytes_of(status));
    source->is_published = gf_source_writer_flush(&writer);
    gf_source_writer_close(&writer);
    if (!source->is_published) {
        gf_log_line(GF_LOG_WARNING, "replicaof: cannot store its state: %s", attempt.why);
        source->next_ns = now_ns(source) + GF_SECOND_NS;
    }
    return source->is_published;
}

static void progress_log(struct gf_source *source)
{
    struct gf_source_progress progress = {0};
    uint64_t lag;

    source->report_ns = now_ns(source) + REPORT_NS;
    gf_source_copy_measure(source->copy, &progress);
    lag = progress.received_offset - progress.applied_offset;
    if (source->status.state == GF_SOURCE_RECEIVING || source->status.state == GF_SOURCE_LOADING ||
        lag > LAG_NOTABLE)
        gf_log_line(GF_LOG_NOTICE,
                    "replicaof: %" PRIu64 " bytes of snapshot, %" PRIu64 " of %" PRIu64
                    " keys loaded, %" PRIu64 " bytes behind",
                    progress.snapshot_size, progress.keys_loaded, progress.keys_checked, lag);
}

/* ---- copies ---------------------------------------------------------------------------------- */

static void copy_stop(struct gf_source *source)
{
    gf_source_copy_stop(source->copy);
    source->is_copying = false;
}

static void copy_ended(struct gf_source *source)
{
    const struct gf_attempt *attempt = &source->copy->attempt;
    enum gf_source_state reached = gf_source_copy_state(source->copy);

    source->status.is_partial &= !is_whole(reached);
    if (attempt->outcome == GF_ATTEMPT_STOP) {
        state_enter(source, GF_SOURCE_STOPPED, attempt->why);
    } else if (attempt->outcome == GF_ATTEMPT_DONE) {
        state_enter(source, GF_SOURCE_ENDING, "");
    } else {
        state_enter(source, GF_SOURCE_CONNECTING, attempt->why);
        if (reached != GF_SOURCE_RECEIVING && reached != GF_SOURCE_LOADING)
            source->rest_ns = REST_MIN_NS;
        else if (source->rest_ns < REST_MAX_NS)
            source->rest_ns *= 2;
        source->next_ns = now_ns(source) + source->rest_ns;
    }
    copy_stop(source);
    (void)state_publish(source); /* or at the next try */
}

static void copy_watch(struct gf_source *source)
{
    struct gf_source_copy *copy = source->copy;
    enum gf_source_state state = gf_source_copy_state(copy);

    if (has_lost_writes(source)) {
        if (copy->attempt.outcome == GF_ATTEMPT_DONE)
            copy->attempt.outcome = GF_ATTEMPT_OPEN;
        (void)gf_attempt_end(&copy->attempt, GF_ATTEMPT_RETRY, "a node has failed here");
    }
    if (!gf_attempt_is_open(&copy->attempt)) {
        copy_ended(source);
        return;
    }
    if (state != GF_SOURCE_CONNECTING)
        state_enter(source, state, "");
    if (state == GF_SOURCE_LOADING && source->is_published && !copy->may_flush) {
        copy->may_flush = true;
        source->full_count++;
        gf_routines_wake(&source->routines);
    }
    source->map_version = gf_local_map(source->routines.worker)->version;
    if (now_ns(source) >= source->report_ns)
        progress_log(source);
}

/* No client may write before all cores have the true clock. So ENDING is a step of its own. */
static void source_advance(struct gf_source *source)
{
    tls_remember(source);
    if (source->is_copying)
        copy_watch(source);
    if (now_ns(source) < source->next_ns)
        return;
    if (!source->is_published) {
        if (state_publish(source))
            gf_routines_wake(&source->routines);
    } else if (source->status.state == GF_SOURCE_ENDING) {
        source->address = (struct gf_source_address){0};
        source->status = (struct gf_source_status){0};
        source->is_published = false;
        gf_log_line(GF_LOG_NOTICE, "replicaof: it follows no more, and takes writes");
        gf_routines_wake(&source->routines);
    } else if (source->address.host[0] && source->status.state == GF_SOURCE_CONNECTING &&
               !source->is_copying) {
        source->is_copying = true;
        source->report_ns = now_ns(source) + REPORT_NS;
        gf_source_copy_start(source->copy, &source->routines, &source->address);
    }
}

/* false: the node is in charge no more. */
static bool source_step(struct gf_source *source)
{
    gf_routines_wait(&source->routines);
    if (is_in_charge(source->routines.worker))
        source_advance(source);
    return is_in_charge(source->routines.worker);
}

/* ---- orders ---------------------------------------------------------------------------------- */

#define IN_DOUBT "The leader is changing, or the server stops. See INFO replication, and try again."

/* These return why the order has failed; or NULL. */
static const char *follow(struct gf_source *source, const struct gf_source_address *address)
{
    bool is_same = gf_source_address_equal(&source->address, address);

    if (!is_same || !source->is_copying) {
        copy_stop(source);
        source->address = *address;
        source->status =
            (struct gf_source_status){.has_replaced = source->status.has_replaced,
                                      .is_partial = source->status.is_partial,
                                      .needs_tls = is_same && source->status.needs_tls};
        source->is_published = false;
        source->next_ns = 0;
    }
    tls_remember(source);
    return state_publish(source) ? NULL : IN_DOUBT;
}

static const char *cut_over(struct gf_source *source)
{
    const struct gf_source_status *status = &source->status;

    source->copy->cuts_over = is_whole(status->state);
    while (source->copy->cuts_over) {
        if (!source_step(source))
            return IN_DOUBT;
    }
    if (status->state == GF_SOURCE_ENDING || !source->address.host[0])
        return NULL;
    if (status->state == GF_SOURCE_STOPPED)
        return "Following has stopped, so data is missing: see INFO replication.";
    if (is_whole(status->state) && source->copy->refusal)
        return source->copy->refusal;
    return "The copy is not complete. Wait for source_state:following in INFO.";
}

static const char *unfollow(struct gf_source *source, bool is_forced)
{
    const char *why = is_forced || !source->address.host[0] ? NULL : cut_over(source);

    if (why)
        return why;
    copy_stop(source);
    if (source->address.host[0] && source->status.state != GF_SOURCE_ENDING)
        state_enter(source, GF_SOURCE_ENDING,
                    source->status.has_replaced ? "data may be missing" : "nothing was copied");
    source->next_ns = 0;
    while (source->address.host[0] || !source->is_published) {
        if (!source_step(source) || !state_publish(source))
            return IN_DOUBT;
    }
    return NULL;
}

static bool has_order(const struct gf_source *source)
{
    return source->order.ticket > source->done_ticket;
}

static void order_end(struct gf_source *source, const char *refusal)
{
    GF_ASSERT(has_order(source));
    source->refusals[++source->done_ticket % RESULTS_MAX] = refusal;
}

static void order_serve(struct gf_source *source)
{
    const struct gf_source_order *order = &source->order;

    gf_routines_wake(&source->routines);
    order_end(source, order->address.host[0] ? follow(source, &order->address)
                                             : unfollow(source, order->is_forced));
    gf_routines_wake(&source->routines);
}

/* Partitions commit on their own, so no offset is known to fit the data that it finds. */
static void source_run(struct gf_routine *routine)
{
    struct gf_source *source = gf_container(routine, struct gf_source, routine);
    const struct gf_settings *settings = &source->routines.worker->settings;

    source->address = gf_source_address_parse(settings->replicaof);
    source->status =
        gf_source_status_parse(settings->replicaof[0] ? settings->replicaof_status : "");
    source->is_published = true;
    source->next_ns = 0;
    source->rest_ns = REST_MIN_NS;
    source->copy = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*source->copy));
    if (source->status.state < GF_SOURCE_STOPPED)
        state_enter(source, GF_SOURCE_CONNECTING, "");
    do {
        if (has_order(source))
            order_serve(source);
    } while ((source->address.host[0] || !source->is_published) && source_step(source));
    copy_stop(source);
    gf_free(GF_MEMORY_OTHER, source->copy);
    source->copy = NULL;
    if (has_order(source))
        order_end(source, IN_DOUBT);
}

/* REPLICAOF NO WAIT also ends a cut-over that waits. */
bool gf_source_order(struct gf_worker *worker, struct gf_source_order *order)
{
    struct gf_source *source = worker->source;

    order->refusal = IN_DOUBT;
    if (order->ticket != 0) {
        if (order->ticket + RESULTS_MAX > source->done_ticket)
            order->refusal = source->refusals[order->ticket % RESULTS_MAX];
        return order->ticket <= source->done_ticket;
    }
    if (!is_in_charge(worker) || !gf_local_has_lease(worker))
        return true;
    if (!has_order(source) && is_current(worker)) {
        order->ticket = source->done_ticket + 1;
        source->order = *order;
        gf_source_tick(worker);
    } else if (order->is_forced && source->is_copying) {
        (void)gf_attempt_end(&source->copy->attempt, GF_ATTEMPT_STOP, "REPLICAOF NO WAIT");
    }
    return false;
}

/* ---- the core -------------------------------------------------------------------------------- */

struct gf_source_progress gf_source_progress(const struct gf_worker *worker)
{
    const struct gf_source *source = worker->source;
    struct gf_source_progress progress = {
        .address = gf_source_address_parse(worker->settings.replicaof),
        .status = gf_source_status_parse(worker->settings.replicaof_status),
        .is_here = source && source->copy && source->address.host[0],
    };

    if (progress.is_here) {
        bool is_early = progress.status.is_partial && is_whole(source->status.state);

        progress.status = source->status;
        if (is_early) /* HEALTH and backups go by the stored state */
            progress.status.state = GF_SOURCE_LOADING;
        progress.full_count = source->full_count;
        gf_source_copy_measure(source->copy, &progress);
    } else if (source && is_in_charge(worker) && progress.status.state < GF_SOURCE_STOPPED) {
        progress.status.state = GF_SOURCE_CONNECTING; /* the stored state is a predecessor's */
    }
    return progress;
}

/* A blocked client would pop what the source pushes, and a replica may be the source. */
static void clients_interrupt(struct gf_worker *worker)
{
    for (struct gf_link *link = gf_list_peek_front(&worker->conns); link;
         link = gf_list_next(&worker->conns, link)) {
        struct gf_conn *conn = gf_container(link, struct gf_conn, link);

        if (conn->session.is_replica && gf_conn_is_open(conn))
            gf_conn_cut_off(conn, GF_INCIDENT_REPLICA_LOST, "this server now follows another");
        else if (conn->waiter && !conn->waiter->is_scout)
            (void)gf_waiters_unblock(conn, GF_WAIT_UNBLOCKED);
        else
            (void)gf_blocked_end(conn, GF_WAIT_UNBLOCKED);
    }
}

void gf_source_apply_settings(struct gf_worker *worker)
{
    struct gf_source_status status = gf_source_status_parse(worker->settings.replicaof_status);
    bool follows = worker->settings.replicaof[0] != '\0';
    bool lags = follows && status.has_replaced && status.state != GF_SOURCE_ENDING;

    if ((follows && !(worker->attention & GF_ATTENTION_SOURCE)) ||
        (lags && worker->source_clock.lag_ms == 0))
        clients_interrupt(worker);
    worker->attention &= ~(uint32_t)GF_ATTENTION_SOURCE;
    worker->attention |= follows ? GF_ATTENTION_SOURCE : 0;
    worker->source_clock.lag_ms = lags ? GF_SOURCE_CLOCK_LAG_MS : 0;
    if (!lags || status.state < GF_SOURCE_LOADING || status.state == GF_SOURCE_STOPPED)
        worker->source_clock.refusal = GF_MSG_NONE; /* no copy writes */
}

void gf_source_tick(struct gf_worker *worker)
{
    struct gf_source *source = worker->source;
    const char *own = worker->server->settings.replicaof;

    if (!source)
        return;
    if (own[0] && !source->has_compared && strcmp(own, worker->settings.replicaof) != 0) {
        gf_log_line(GF_LOG_WARNING,
                    "replicaof %s of the options no longer counts, because a "
                    "REPLICAOF has changed it. Remove the option",
                    own);
        source->has_compared = true;
    }
    if (gf_routine_runs(&source->routine))
        gf_routines_wake(&source->routines);
    else if (has_order(source) ||
             (worker->settings.replicaof[0] && is_in_charge(worker) && is_current(worker)))
        gf_routines_start(&source->routines, &source->routine, source_run);
}

void gf_source_leave(struct gf_worker *worker)
{
    if (worker->source)
        worker->source->has_left = true;
}

bool gf_source_is_quiet(const struct gf_worker *worker)
{
    return !worker->source || !gf_routine_runs(&worker->source->routine);
}

void gf_source_init(struct gf_worker *worker)
{
    if (worker->core->id != 0)
        return;
    worker->source = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*worker->source));
    gf_routines_init(&worker->source->routines, worker);
}

void gf_source_deinit(struct gf_worker *worker)
{
    if (worker->source)
        gf_routines_deinit(&worker->source->routines);
    gf_free(GF_MEMORY_OTHER, worker->source);
    worker->source = NULL;
}
