/* Closes clients that stall, stay idle, or remain over their output limit for too long. */
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/clients/encryption.h"
#include "shards/execution/clients/envelope.h"
#include "shards/worker.h"

#define STALLED_CONNS_PER_TICK 1000 /* connections looked at in one tick */
#define STILL_TICKS 15u             /* without a byte sent */
#define HELD_SIZE_MIN (128u << 10)

/* The reply to a bulk write is so for long. Between two corks, it waits for its flush. */
static bool is_corked(const struct gf_conn *conn)
{
    return !gf_link_is_free(&conn->cork_link) ||
           (conn->uncorked && !conn->sending && gf_op_is_deferred(&conn->flush));
}

/* Whether an unfinished request, or the last answers before a close, made no progress. */
static bool is_stalled(struct gf_conn *conn, uint64_t timeout_ns)
{
    uint64_t now_ns = conn->worker->core->now_ns;

    if (conn->state == GF_CONN_DRAINING) {
        size_t size = gf_conn_output_size(conn);

        if (size != conn->draining_size || is_corked(conn))
            conn->in_since_ns = now_ns;
        conn->draining_size = size;
    } else if (conn->held || conn->in.size == 0) {
        return false;
    }
    return now_ns - conn->in_since_ns > timeout_ns;
}

/* Its reply points at a long string from disk, for whose memory other clients wait. */
static bool holds_others_up(struct gf_conn *conn)
{
    size_t size =
        conn->sending && gf_link_is_free(&conn->settle.link) ? gf_conn_output_size(conn) : 0;

    if (conn->state != GF_CONN_OPEN)
        return false;
    conn->still_ticks =
        size == conn->draining_size ? conn->still_ticks + (conn->still_ticks < STILL_TICKS) : 0;
    conn->draining_size = size;
    return size >= HELD_SIZE_MIN && conn->still_ticks == STILL_TICKS && conn->shared_size > 0 &&
           gf_passing_awaits_replies(conn->worker);
}

/* For a tunnel, the client's own node decides. */
static bool may_time_out(const struct gf_conn *conn)
{
    return !conn->held && conn->requests_count == 0 && !conn->session.from_peer &&
           !conn->session.is_internal && !is_corked(conn) &&
           !(gf_client_state(conn) & (GF_STATE_MONITORS | GF_STATE_SUBSCRIBED));
}

void gf_conns_tick(struct gf_worker *worker)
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
        if (conn->sending ? gf_conn_limit_output(conn) : gf_client_memory_enforce(conn))
            continue;
        if (half_ns > 0 && is_stalled(conn, half_ns))
            gf_conn_cut_off(conn, GF_INCIDENT_CUT_OFF, "stalled for client-request-timeout");
        else if (worker->cold && holds_others_up(conn))
            gf_conn_cut_off(conn, GF_INCIDENT_CUT_OFF,
                            "it reads no more of a large reply, while others wait for memory");
        else if (gf_encryption_is_overdue(conn))
            gf_conn_cut_off(conn, GF_INCIDENT_TLS, "it does not begin its TLS handshake");
        else if (idle_ms > 0 && gf_conn_idle_ms(conn) > idle_ms && may_time_out(conn))
            gf_conn_cut_off(conn, GF_INCIDENT_CLOSED, "idle for longer than timeout");
        if (left > atomic_load_explicit(&worker->conns_count, memory_order_relaxed))
            left = atomic_load_explicit(&worker->conns_count, memory_order_relaxed);
    }
}
