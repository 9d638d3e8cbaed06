/* Lets probes in above maxclients, and refuses everybody else. See lobby.h. */
#include "shards/execution/clients/lobby.h"

#include <strings.h>

#include "core/core.h"
#include "shards/base/stats/stats.h"
#include "shards/execution/clients/auth.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/clients/encryption.h"
#include "shards/server.h"
#include "shards/worker.h"

#define PATIENCE_NS 100000000u      /* a client that waits for a greeting is refused this late */
#define TLS_PATIENCE_NS 2000000000u /* ... if it may need a handshake first */

static struct gf_lobby *lobby_of(const struct gf_conn *conn)
{
    return &conn->worker->listeners.lobby;
}

static struct gf_conn *queue_oldest(const struct gf_lobby_queue *queue)
{
    return gf_container(gf_list_peek_front(&queue->conns), struct gf_conn, lobby_link);
}

static void conn_move(struct gf_conn *conn, enum gf_lobby_state state)
{
    struct gf_lobby *lobby = lobby_of(conn);

    if (conn->lobby_state == GF_LOBBY_NONE) {
        atomic_fetch_add(&lobby->count, 1);
    } else {
        gf_list_remove(&conn->lobby_link);
        lobby->queues[conn->lobby_state].count--;
    }
    conn->lobby_state = (uint8_t)state;
    if (state == GF_LOBBY_NONE) {
        atomic_fetch_sub(&lobby->count, 1);
    } else {
        gf_list_push_back(&lobby->queues[state].conns, &conn->lobby_link);
        lobby->queues[state].count++;
    }
}

static void conn_refuse(struct gf_conn *conn)
{
    bool is_probe = conn->lobby_state == GF_LOBBY_PROBE;
    bool is_kept_out;
    enum gf_message_id why;

    conn_move(conn, GF_LOBBY_REFUSED);
    if (is_probe) /* it gets the answers that are under way, and no error between them */
        gf_conn_close(conn, true);
    if (!gf_conn_is_open(conn))
        return;
    is_kept_out = gf_auth_keeps_out(conn);
    why = is_kept_out ? GF_MSG_PROTECTED : GF_MSG_MAX_CLIENTS;
    gf_conn_log(conn, GF_INCIDENT_REFUSED, "refused: %s",
                is_kept_out ? "protected-mode admits only local clients" : "maxclients is reached");
    conn->worker->counters.connections_rejected++;
    gf_reply_error(&conn->reply, why);
    gf_reply_end(&conn->reply);
    conn->reply.failed = false;
    gf_stats_count_error(conn->worker, why);
    gf_conn_close(conn, !gf_encryption_is_in_handshake(conn)); /* or it would keep its file */
}

/* The oldest makes room, so idle connections cannot keep a new probe out. */
static void conn_enqueue(struct gf_conn *conn, enum gf_lobby_state state)
{
    const struct gf_lobby_queue *queue = &lobby_of(conn)->queues[state];
    uint32_t count_max = conn->worker->server->files.waiting_max;

    if (count_max == 0)
        count_max = GF_LOBBY_WAITING_MAX;
    if (queue->count >= (state == GF_LOBBY_PROBE ? count_max / 2 : count_max))
        conn_refuse(queue_oldest(queue));
    conn_move(conn, state);
}

static bool begins_with_health(struct gf_bytes bytes)
{
    static const char *const forms[] = {"*1\r\n$6\r\nHEALTH\r\n", "HEALTH\r\n", "HEALTH\n"};

    for (size_t i = 0; i < GF_COUNT(forms); i++) {
        if (bytes.size >= strlen(forms[i]) &&
            strncasecmp(bytes.data, forms[i], strlen(forms[i])) == 0)
            return true;
    }
    return false;
}

void gf_lobby_decide(struct gf_conn *conn, bool is_probe)
{
    GF_ASSERT(conn->lobby_state == GF_LOBBY_WAITING);
    if (is_probe && !gf_auth_keeps_out(conn))
        conn_enqueue(conn, GF_LOBBY_PROBE);
    else
        conn_refuse(conn);
}

void gf_lobby_recv_done(struct gf_op *op, int result)
{
    struct gf_conn *conn = gf_container(op, struct gf_conn, recv.op);

    if (conn->lobby_state == GF_LOBBY_WAITING) {
        struct gf_bytes bytes = {.data = conn->recv.data, .size = result > 0 ? (size_t)result : 0};

        gf_lobby_decide(conn, conn->in.size == 0 && begins_with_health(bytes));
    }
    op->done = conn->worker->conn_hooks->received;
    op->done(op, result);
}

void gf_lobby_expire(struct gf_worker *worker, uint64_t patience_ns)
{
    const struct gf_lobby_queue *queue = &worker->listeners.lobby.queues[GF_LOBBY_WAITING];

    while (queue->count > 0 &&
           worker->core->now_ns - queue_oldest(queue)->in_since_ns >= patience_ns)
        conn_refuse(queue_oldest(queue));
}

static void timer_renew(struct gf_worker *worker)
{
    struct gf_lobby *lobby = &worker->listeners.lobby;
    const struct gf_lobby_queue *queue = &lobby->queues[GF_LOBBY_WAITING];

    if (queue->count > 0 && gf_timer_is_idle(&lobby->timer))
        gf_timer_start(worker->core, &lobby->timer, PATIENCE_NS / 4);
}

static void timer_fired(struct gf_timer *timer)
{
    struct gf_worker *worker = gf_container(timer, struct gf_worker, listeners.lobby.timer);

    gf_lobby_expire(worker, worker->settings.tls_port != 0 ? TLS_PATIENCE_NS : PATIENCE_NS);
    timer_renew(worker);
}

void gf_lobby_init(struct gf_lobby *lobby)
{
    for (size_t i = 0; i < GF_COUNT(lobby->queues); i++)
        gf_list_init(&lobby->queues[i].conns);
    lobby->timer.fired = timer_fired;
}

void gf_lobby_add(struct gf_conn *conn, bool speaks_first)
{
    struct gf_worker *worker = conn->worker;

    GF_ASSERT(conn->lobby_state == GF_LOBBY_NONE);
    if (worker->listeners.stopping || (!speaks_first && gf_auth_keeps_out(conn))) {
        conn_refuse(conn);
        return;
    }
    conn->in_since_ns = worker->core->now_ns;
    conn->recv.op.done = gf_lobby_recv_done;
    conn_enqueue(conn, GF_LOBBY_WAITING);
    if (!worker->listeners.screen)
        timer_renew(worker);
}

void gf_lobby_remove(struct gf_conn *conn)
{
    if (conn->lobby_state != GF_LOBBY_NONE)
        conn_move(conn, GF_LOBBY_NONE);
}
