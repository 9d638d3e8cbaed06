/* See outflow.h. */
#include "shards/services/to_redis/outflow.h"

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
#define UNSENT_MAX (256u << 10) /* bytes in the replica's connection; then the outflow waits */
#define SLICE_STEPS 512u

void gf_outflow_wake(struct gf_outflow *outflow)
{
    gf_core_defer_once(outflow->worker->core, GF_PHASE_WORK, &outflow->wake);
}

void gf_outflow_leave(struct gf_outflow *outflow)
{
    outflow->conn = NULL;
    gf_roster_release(outflow->entry);
    gf_outflow_wake(outflow);
}

void gf_outflow_fail(struct gf_outflow *outflow, const char *format, ...)
{
    struct gf_conn *conn = outflow->conn;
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
    if (!outflow->has_sent) {
        gf_reply_init(&reply, &conn->out, 2);
        gf_reply_error_explain(&reply, GF_MSG_PROTOCOL, why, "");
        gf_conn_flush_later(conn);
    }
    gf_conn_close(conn, !outflow->has_sent);
    GF_ASSERT(!gf_outflow_is_on(outflow));
}

static _Atomic uint64_t *bar_of(const struct gf_outflow *outflow)
{
    uint64_t hash =
        gf_hash64(outflow->status.ip, strlen(outflow->status.ip), 0) + outflow->status.port;

    return &outflow->worker->server->roster->barred_until_ns[hash % GF_BARS_COUNT];
}

void gf_outflow_bar(const struct gf_outflow *outflow)
{
    *bar_of(outflow) = outflow->worker->core->now_ns + BARRED_NS;
}

bool gf_outflow_is_barred(const struct gf_outflow *outflow)
{
    return !outflow->terms.is_file && outflow->worker->core->now_ns < *bar_of(outflow);
}

/* ---- on the fiber ---------------------------------------------------------------------------- */

static bool outflow_rest(struct gf_outflow *outflow, uint64_t rest_ns)
{
    if (!gf_outflow_is_on(outflow))
        return false;
    gf_timer_start(outflow->worker->core, &outflow->timer, rest_ns);
    gf_fiber_leave(outflow->fiber);
    return gf_outflow_is_on(outflow);
}

bool gf_outflow_wait(struct gf_outflow *outflow)
{
    return outflow_rest(outflow, WAIT_NS);
}

static bool is_long_ago(const struct gf_outflow *outflow, uint64_t time_ns)
{
    return outflow->worker->core->now_ns - time_ns > SILENCE_S * UINT64_C(1000000000);
}

bool gf_outflow_await_replica(struct gf_outflow *outflow)
{
    if (gf_outflow_wait(outflow) && is_long_ago(outflow, outflow->status.heard_ns))
        gf_outflow_fail(outflow, "it has been silent for %u seconds", SILENCE_S);
    return gf_outflow_is_on(outflow);
}

/* A replica says nothing during the snapshot, and after SYNC. Then reading is its sign of life. */
static void out_send(struct gf_outflow *outflow)
{
    gf_chain_seal(&outflow->out);
    for (const struct gf_chunk *it = outflow->out.first; it && outflow->checksum; it = it->next)
        *outflow->checksum = gf_rdb_crc64(*outflow->checksum, gf_chunk_bytes(it), NULL);
    outflow->offset += gf_chain_size(&outflow->out);
    outflow->has_sent = true;
    if (!outflow->status.is_online || !outflow->terms.is_psync)
        outflow->status.heard_ns = outflow->worker->core->now_ns;
    gf_chain_splice(&outflow->conn->out, &outflow->out);
    gf_conn_flush_later(outflow->conn);
}

void gf_outflow_flush(struct gf_outflow *outflow)
{
    uint64_t since_ns = outflow->worker->core->now_ns;

    if (gf_chain_is_cut(&outflow->out))
        gf_outflow_fail(outflow, "there is no memory to send a value");
    if (gf_outflow_is_on(outflow) && !gf_chain_empty(&outflow->out))
        out_send(outflow);
    gf_chain_clear(&outflow->out);
    while (gf_outflow_is_on(outflow) && gf_conn_output_size(outflow->conn) > UNSENT_MAX) {
        if (is_long_ago(outflow, since_ns))
            gf_outflow_fail(outflow, "it has not read for %u seconds", SILENCE_S);
        (void)outflow_rest(outflow, DRAIN_NS);
    }
}

void gf_outflow_ping(struct gf_outflow *outflow)
{
    uint64_t now_ns = outflow->worker->core->now_ns;

    if (!outflow->status.is_online || now_ns - outflow->pinged_ns < PING_NS)
        return;
    outflow->pinged_ns = now_ns;
    gf_resp_put_request(&outflow->out, &GF_BYTES("PING"), 1);
    gf_outflow_flush(outflow);
}

static void pace_pause(struct gf_pace *pace)
{
    struct gf_outflow *outflow = gf_container(pace, struct gf_outflow, pace);

    gf_outflow_wake(outflow);
    gf_fiber_leave(outflow->fiber);
    gf_outflow_flush(outflow);
    pace->left = SLICE_STEPS;
}

static void fiber_main(void *context)
{
    struct gf_outflow *outflow = context;

    outflow->run(outflow);
    if (gf_outflow_is_on(outflow))
        gf_conn_close(outflow->conn, true);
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

static void replica_look(struct gf_outflow *outflow)
{
    struct gf_conn *conn = outflow->conn;

    if (conn->session.bytes_in != outflow->heard_size)
        outflow->status.heard_ns = outflow->worker->core->now_ns;
    outflow->heard_size = conn->session.bytes_in;
    conn->session.active_ms = gf_conn_turn_ms(outflow->worker); /* `timeout` is not for replicas */
    if (conn->limits && !gf_rights_allow_reading_all(conn->limits))
        gf_outflow_fail(outflow, "its user may no longer read all keys");
    if (may_lack_keys(outflow->worker))
        gf_outflow_fail(outflow, "this server's copy of its source is not complete");
}

/* A large reply gets its room at once, so that it is not copied while it grows. */
static void replies_collect(struct gf_outflow *outflow)
{
    struct gf_bridge *bridge = &outflow->bridge;

    gf_bridge_collect(bridge, SIZE_MAX);
    gf_bridge_confirm(bridge);
    if (bridge->has_overflowed ||
        (bridge->scanner.bytes_left > UNSENT_MAX &&
         gf_buf_try_reserve(&bridge->replies, bridge->scanner.bytes_left + UNSENT_MAX) != GF_OK))
        gf_outflow_fail(outflow, "there is no memory to read a value");
}

static void fiber_run(struct gf_outflow *outflow)
{
    if (outflow->fiber) {
        if (gf_fiber_enter(&outflow->fibers, outflow->fiber))
            outflow->fiber = NULL;
    } else if (gf_outflow_is_on(outflow) &&
               !gf_fiber_start(&outflow->fibers, fiber_main, outflow, &outflow->fiber)) {
        gf_outflow_fail(outflow, "there is no memory for a stack");
    }
}

static void outflow_destroy(struct gf_outflow *outflow)
{
    gf_bridge_deinit(&outflow->bridge);
    gf_timer_stop(outflow->worker->core, &outflow->timer);
    gf_core_defer_cancel(outflow->worker->core, &outflow->wake);
    (void)gf_key_queue_drop(&outflow->trees, UINT64_MAX);
    (void)gf_key_queue_drop(&outflow->marked_streams, UINT64_MAX);
    gf_fibers_deinit(&outflow->fibers);
    gf_chain_clear(&outflow->out);
    gf_free(GF_MEMORY_OTHER, outflow);
}

static void wake_done(struct gf_op *op, int result)
{
    struct gf_outflow *outflow = gf_container(op, struct gf_outflow, wake);

    (void)result; /* always GF_OK */
    if (outflow->bridge.close)
        gf_outflow_fail(outflow, "the connection that reads its keys was closed");
    else
        replies_collect(outflow);
    if (gf_outflow_is_on(outflow))
        replica_look(outflow);
    fiber_run(outflow);
    if (gf_outflow_is_on(outflow)) {
        if (!outflow->terms.is_file)
            gf_roster_write(outflow->entry, &outflow->status);
        gf_bridge_deliver(&outflow->bridge, false);
    } else if (!outflow->bridge.close) {
        gf_conn_close(outflow->bridge.conn, false);
    } else if (!outflow->fiber) {
        outflow_destroy(outflow);
    }
}

static void timer_fired(struct gf_timer *timer)
{
    gf_outflow_wake(gf_container(timer, struct gf_outflow, timer));
}

static struct gf_replica status_at_first(struct gf_conn *conn, const struct gf_outflow_terms *terms)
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

struct gf_outflow *gf_outflow_create(struct gf_conn *conn, const struct gf_outflow_terms *terms,
                                     void (*run)(struct gf_outflow *outflow))
{
    struct gf_roster_entry *entry = gf_roster_acquire(conn->worker->server->roster);
    struct gf_outflow *outflow;

    if (!entry)
        return NULL;
    outflow = gf_alloc(GF_MEMORY_OTHER, sizeof(*outflow));
    *outflow = (struct gf_outflow){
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
    gf_key_queue_init(&outflow->trees, outflow->worker->server->hash_seed);
    gf_key_queue_init(&outflow->marked_streams, outflow->worker->server->hash_seed);
    gf_fibers_init(&outflow->fibers);
    gf_bridge_open(&outflow->bridge, outflow->worker, &outflow->wake);
    gf_outflow_wake(outflow);
    return outflow;
}
