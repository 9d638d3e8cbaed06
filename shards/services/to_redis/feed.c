/* See feed.h. */
#include "shards/services/to_redis/feed.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "core/hash.h"
#include "protocol/rdb/crc64.h"
#include "shards/base/settings/replicaof.h"
#include "shards/base/users/rights.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/server.h"
#include "shards/worker.h"

#define WAIT_NS 10000000u
#define DRAIN_NS 500000u
#define PING_NS 1000000000u
#define BARRED_NS UINT64_C(30000000000)
#define SILENCE_S 60u
#define UNSENT_MAX (256u << 10) /* bytes in the replica's connection; then the feed waits */
#define SLICE_STEPS 512u

void gf_feed_wake(struct gf_feed *feed)
{
    if (!gf_op_is_deferred(&feed->wake))
        gf_core_defer(feed->worker->core, GF_PHASE_WORK, &feed->wake);
}

void gf_feed_leave(struct gf_feed *feed)
{
    feed->conn = NULL;
    gf_roster_release(feed->entry);
    gf_feed_wake(feed);
}

void gf_feed_fail(struct gf_feed *feed, const char *format, ...)
{
    struct gf_conn *conn = feed->conn;
    struct gf_reply reply;
    char why[320];
    va_list args;

    if (!conn)
        return;
    va_start(args, format);
    vsnprintf(why, sizeof(why), format, args);
    va_end(args);
    for (char *at = why; *at; at++) /* it may quote a key */
        *at = (char)(*at >= ' ' && *at <= '~' ? *at : '?');
    gf_conn_log(conn, GF_INCIDENT_REPLICA_LOST, "is dropped as a replica: %s", why);
    if (!feed->has_sent) {
        gf_reply_init(&reply, &conn->out, 2);
        gf_reply_error_explain(&reply, GF_MSG_PROTOCOL, why, "");
        gf_conn_flush_later(conn);
    }
    gf_conn_close(conn, !feed->has_sent);
    GF_ASSERT(!gf_feed_is_on(feed));
}

static _Atomic uint64_t *bar_of(const struct gf_feed *feed)
{
    uint64_t hash = gf_hash64(feed->status.ip, strlen(feed->status.ip), 0) + feed->status.port;

    return &feed->worker->server->roster->barred_until_ns[hash % GF_BARS_COUNT];
}

void gf_feed_bar(const struct gf_feed *feed)
{
    *bar_of(feed) = feed->worker->core->now_ns + BARRED_NS;
}

bool gf_feed_is_barred(const struct gf_feed *feed)
{
    return !feed->terms.is_file && feed->worker->core->now_ns < *bar_of(feed);
}

/* ---- on the fiber ---------------------------------------------------------------------------- */

static bool feed_rest(struct gf_feed *feed, uint64_t rest_ns)
{
    if (!gf_feed_is_on(feed))
        return false;
    gf_timer_start(feed->worker->core, &feed->timer, rest_ns);
    gf_fiber_leave(feed->fiber);
    return gf_feed_is_on(feed);
}

bool gf_feed_wait(struct gf_feed *feed)
{
    return feed_rest(feed, WAIT_NS);
}

static bool is_long_ago(const struct gf_feed *feed, uint64_t time_ns)
{
    return feed->worker->core->now_ns - time_ns > SILENCE_S * UINT64_C(1000000000);
}

bool gf_feed_await_replica(struct gf_feed *feed)
{
    if (gf_feed_wait(feed) && is_long_ago(feed, feed->status.heard_ns))
        gf_feed_fail(feed, "it has been silent for %u seconds", SILENCE_S);
    return gf_feed_is_on(feed);
}

/* A replica says nothing during the snapshot, and after SYNC. Then reading is its sign of life. */
static void out_send(struct gf_feed *feed)
{
    gf_chain_seal(&feed->out);
    for (const struct gf_chunk *it = feed->out.first; it && feed->checksum; it = it->next)
        *feed->checksum = gf_rdb_crc64(*feed->checksum, gf_chunk_bytes(it), NULL);
    feed->offset += gf_chain_size(&feed->out);
    feed->has_sent = true;
    if (!feed->status.is_online || !feed->terms.is_psync)
        feed->status.heard_ns = feed->worker->core->now_ns;
    gf_chain_splice(&feed->conn->out, &feed->out);
    gf_conn_flush_later(feed->conn);
}

void gf_feed_flush(struct gf_feed *feed)
{
    uint64_t since_ns = feed->worker->core->now_ns;

    if (gf_chain_is_cut(&feed->out))
        gf_feed_fail(feed, "there is no memory to send a value");
    if (gf_feed_is_on(feed) && !gf_chain_empty(&feed->out))
        out_send(feed);
    gf_chain_clear(&feed->out);
    while (gf_feed_is_on(feed) && gf_conn_output_size(feed->conn) > UNSENT_MAX) {
        if (is_long_ago(feed, since_ns))
            gf_feed_fail(feed, "it has not read for %u seconds", SILENCE_S);
        (void)feed_rest(feed, DRAIN_NS);
    }
}

void gf_feed_ping(struct gf_feed *feed)
{
    uint64_t now_ns = feed->worker->core->now_ns;

    if (!feed->status.is_online || now_ns - feed->pinged_ns < PING_NS)
        return;
    feed->pinged_ns = now_ns;
    gf_resp_put_request(&feed->out, &GF_BYTES("PING"), 1);
    gf_feed_flush(feed);
}

static void pace_pause(struct gf_pace *pace)
{
    struct gf_feed *feed = gf_container(pace, struct gf_feed, pace);

    gf_feed_wake(feed);
    gf_fiber_leave(feed->fiber);
    gf_feed_flush(feed);
    pace->left = SLICE_STEPS;
}

static void fiber_main(void *context)
{
    struct gf_feed *feed = context;

    feed->run(feed);
    if (gf_feed_is_on(feed))
        gf_conn_close(feed->conn, true);
}

/* ---- on the core's stack --------------------------------------------------------------------- */

/* Whether REPLICAOF may have loaded only some of the keys, or is about to flush them. */
static bool may_lack_keys(const struct gf_worker *worker)
{
    struct gf_source_status status;

    if (!worker->settings.replicaof[0])
        return false;
    status = gf_source_status_parse(worker->settings.replicaof_status);
    return status.has_replaced && status.state != GF_SOURCE_FOLLOWING &&
           status.state != GF_SOURCE_RECONNECTING;
}

static void replica_look(struct gf_feed *feed)
{
    struct gf_conn *conn = feed->conn;

    if (conn->session.bytes_in != feed->heard_size)
        feed->status.heard_ns = feed->worker->core->now_ns;
    feed->heard_size = conn->session.bytes_in;
    conn->session.active_ms = gf_conn_turn_ms(feed->worker); /* `timeout` is not for replicas */
    if (conn->limits && !gf_rights_allow_reading_all(conn->limits))
        gf_feed_fail(feed, "its user may no longer read all keys");
    if (may_lack_keys(feed->worker))
        gf_feed_fail(feed, "this server's copy of its source is not complete");
}

/* A large reply gets its room at once, so that it is not copied while it grows. */
static void replies_collect(struct gf_feed *feed)
{
    struct gf_bridge *bridge = &feed->bridge;

    gf_bridge_collect(bridge, SIZE_MAX);
    gf_bridge_confirm(bridge);
    if (bridge->has_overflowed ||
        (bridge->scanner.bytes_left > UNSENT_MAX &&
         gf_buf_try_reserve(&bridge->replies, bridge->scanner.bytes_left + UNSENT_MAX) != GF_OK))
        gf_feed_fail(feed, "there is no memory to read a value");
}

static void fiber_run(struct gf_feed *feed)
{
    if (feed->fiber) {
        if (gf_fiber_enter(&feed->fibers, feed->fiber))
            feed->fiber = NULL;
    } else if (gf_feed_is_on(feed) &&
               !gf_fiber_start(&feed->fibers, fiber_main, feed, &feed->fiber)) {
        gf_feed_fail(feed, "there is no memory for a stack");
    }
}

static void feed_destroy(struct gf_feed *feed)
{
    gf_bridge_deinit(&feed->bridge);
    gf_timer_stop(feed->worker->core, &feed->timer);
    gf_core_defer_cancel(feed->worker->core, &feed->wake);
    (void)gf_key_queue_drop(&feed->trees, UINT64_MAX);
    (void)gf_key_queue_drop(&feed->marked_streams, UINT64_MAX);
    gf_fibers_deinit(&feed->fibers);
    gf_chain_clear(&feed->out);
    gf_free(GF_MEMORY_OTHER, feed);
}

static void wake_done(struct gf_op *op, int result)
{
    struct gf_feed *feed = gf_container(op, struct gf_feed, wake);

    (void)result; /* always GF_OK */
    if (feed->bridge.close)
        gf_feed_fail(feed, "the connection that reads its keys was closed");
    else
        replies_collect(feed);
    if (gf_feed_is_on(feed))
        replica_look(feed);
    fiber_run(feed);
    if (gf_feed_is_on(feed)) {
        if (!feed->terms.is_file)
            gf_roster_write(feed->entry, &feed->status);
        gf_bridge_deliver(&feed->bridge, false);
    } else if (!feed->bridge.close) {
        gf_conn_close(feed->bridge.conn, false);
    } else if (!feed->fiber) {
        feed_destroy(feed);
    }
}

static void timer_fired(struct gf_timer *timer)
{
    gf_feed_wake(gf_container(timer, struct gf_feed, timer));
}

static struct gf_replica status_at_first(struct gf_conn *conn, const struct gf_feed_terms *terms)
{
    uint64_t now_ns = conn->worker->core->now_ns;
    struct gf_replica status = {
        .port = terms->port, .offset = 1, .lacking = 1, .heard_ns = now_ns, .synced_ns = now_ns};
    const char *peer = gf_conn_peer(conn);

    if (terms->ip[0])
        memcpy(status.ip, terms->ip, sizeof(status.ip));
    else if (peer[0] == '[')
        snprintf(status.ip, sizeof(status.ip), "%.*s", (int)strcspn(peer + 1, "]"), peer + 1);
    else
        snprintf(status.ip, sizeof(status.ip), "%.*s", (int)strcspn(peer, ":"), peer);
    return status;
}

struct gf_feed *gf_feed_create(struct gf_conn *conn, const struct gf_feed_terms *terms,
                               void (*run)(struct gf_feed *feed))
{
    struct gf_roster_entry *entry = gf_roster_acquire(conn->worker->server->roster);
    struct gf_feed *feed;

    if (!entry)
        return NULL;
    feed = gf_alloc(GF_MEMORY_OTHER, sizeof(*feed));
    *feed = (struct gf_feed){
        .worker = conn->worker,
        .conn = conn,
        .terms = *terms,
        .pace = {.left = SLICE_STEPS, .pause = pace_pause},
        .status = status_at_first(conn, terms),
        .entry = entry,
        .run = run,
        .wake.done = wake_done,
        .timer.fired = timer_fired,
    };
    gf_key_queue_init(&feed->trees, feed->worker->server->hash_seed);
    gf_key_queue_init(&feed->marked_streams, feed->worker->server->hash_seed);
    gf_fibers_init(&feed->fibers);
    gf_bridge_open(&feed->bridge, feed->worker, &feed->wake);
    gf_feed_wake(feed);
    return feed;
}
