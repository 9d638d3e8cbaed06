/* The lifetime of a connection: opened, held and released, pinned, freed. See conn.h. */
#include "shards/execution/clients/conn.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "core/error.h"
#include "shards/execution/clients/intake.h"
#include "shards/execution/clients/permit.h"
#include "shards/worker.h"

/* The Sentinel's port may be open to anybody, so its requests stay small. */
static const struct gf_parser_limits sentinel_limits = {
    .bulk_size_max = 16384,
    .words_max = 64,
    .inline_size_max = 16384,
    .words_max_unauthenticated = 10,
    .bulk_size_max_unauthenticated = 16384,
};

/* Only this core writes the count, so it needs no atomic addition. */
static void count_add(_Atomic uint32_t *count, int by)
{
    atomic_store_explicit(count, atomic_load_explicit(count, memory_order_relaxed) + (uint32_t)by,
                          memory_order_relaxed);
}

static void count_conn(const struct gf_conn *conn, int by)
{
    if (!conn->session.is_circuit)
        count_add(&conn->worker->conns_count, by);
    if (conn->session.is_stream)
        count_add(&conn->worker->streams_count, by);
}

void gf_conn_start_receiving(struct gf_conn *conn)
{
    GF_ASSERT(!conn->receiving);
    conn->receiving = true;
    conn->driver->ops->recv_start(conn->driver, conn->handle, &conn->recv);
}

struct gf_conn *gf_conn_open(struct gf_worker *worker, int handle, const struct gf_session *session)
{
    return gf_conn_open_on(worker, session->tls ? session->tls : worker->core->driver, handle,
                           session);
}

struct gf_conn *gf_conn_open_on(struct gf_worker *worker, struct gf_driver *driver, int handle,
                                const struct gf_session *session)
{
    struct gf_conn *conn = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*conn));

    gf_core_assert_here(worker->core->id);
    conn->worker = worker;
    conn->driver = driver;
    conn->handle = handle;
    conn->session = *session;
    gf_client_memory_reset_window(conn);
    gf_parser_init(&conn->parser,
                   session->on_sentinel_port ? &sentinel_limits : &worker->parser_limits);
    conn->parser.authenticated = session->authenticated;
    gf_reply_init_budgeted(&conn->reply, &conn->out, session->resp, GF_BUDGET_CLIENT);
    gf_list_init(&conn->requests);
    gf_list_init(&conn->watches);
    conn->recv.op.done = worker->conn_hooks->received;
    conn->send.op.done = worker->conn_hooks->sent;
    conn->flush.done = gf_conn_flush_done;
    conn->resume.done = worker->conn_hooks->resumed;
    if (!session->authenticated)
        conn->attention |= GF_ATTENTION_AUTH;
    if (session->reply_mode != GF_REPLY_ON)
        conn->attention |= GF_ATTENTION_REPLY;
    if (session->on_sentinel_port)
        conn->attention |= GF_ATTENTION_SENTINEL;
    if (session->is_provisional && worker->layout.needs_lease)
        conn->attention |= GF_ATTENTION_ROUTE;
    if (session->no_touch)
        conn->attention |= GF_ATTENTION_NO_TOUCH;
    gf_permit_bind(conn, session->user);

    gf_list_push_back(&worker->conns, &conn->link);
    count_conn(conn, 1);
    gf_conn_start_receiving(conn);
    return conn;
}

/* What a circuit carries has met the limit on its client's node, or is a move's. */
int gf_conn_reserve_in(struct gf_conn *conn, size_t size)
{
    if ((conn->in.size + size > conn->worker->settings.client_query_buffer_limit &&
         !conn->session.is_circuit && !conn->session.is_courier) ||
        (conn->in.size > GF_CONN_IN_HIGH &&
         !gf_maxmemory_may_receive(conn->worker, conn->in.size + size))) {
        conn->worker->counters.query_limit_disconnects++;
        return GF_EFULL;
    }
    return gf_buf_try_reserve(&conn->in, size);
}

struct gf_conn *gf_conn_adopt(struct gf_worker *worker, int handle,
                              const struct gf_session *session, struct gf_buf *in, uint32_t round)
{
    struct gf_conn *conn = gf_conn_open(worker, handle, session);

    conn->round = round;
    conn->in = *in;
    conn->in_since_ns = worker->core->now_ns;
    if (conn->in.size > 0)
        gf_core_defer(worker->core, GF_PHASE_WORK, &conn->resume);
    return conn;
}

void gf_conn_hold(struct gf_conn *conn)
{
    GF_ASSERT(!conn->held);
    conn->held = true;
}

void gf_conn_drain(struct gf_conn *conn)
{
    conn->draining = true;
    gf_conn_hold(conn);
}

void gf_conn_release(struct gf_conn *conn)
{
    GF_ASSERT(conn->held);
    if (GF_UNLIKELY(conn->executing != NULL)) {
        gf_core_defer(conn->worker->core, GF_PHASE_WORK, conn->executing);
        return;
    }
    conn->held = false;
    if (gf_conn_is_tunnel(conn))
        gf_conn_flush_later(conn); /* its requests may all be answered now */
    /* The time until now was not the client's. */
    if (conn->state == GF_CONN_OPEN)
        conn->in_since_ns = conn->worker->core->now_ns;
    if (conn->state == GF_CONN_OPEN && !gf_op_is_deferred(&conn->resume))
        gf_core_defer(conn->worker->core, GF_PHASE_WORK, &conn->resume);
}

void gf_conn_wake(struct gf_conn *conn)
{
    if (gf_link_is_free(&conn->wait_link))
        return;
    gf_list_remove(&conn->wait_link);
    gf_conn_release(conn);
}

void gf_conn_wake_all(struct gf_list *waiting)
{
    struct gf_link *link;

    while ((link = gf_list_peek_front(waiting)))
        gf_conn_wake(gf_container(link, struct gf_conn, wait_link));
}

static void conn_free(struct gf_conn *conn)
{
    GF_ASSERT(conn->state == GF_CONN_CLOSED);
    GF_ASSERT(conn->pins == 0);
    GF_ASSERT(conn->subscriber == NULL);
    gf_list_remove(&conn->link);
    gf_parser_deinit(&conn->parser);
    gf_session_deinit(&conn->session);
    gf_buf_deinit(&conn->in);
    gf_chain_clear(&conn->out);
    gf_chain_clear(&conn->leaving);
    gf_free(GF_MEMORY_OTHER, conn);
}

/* Takes the connection off this core's books; the driver no longer knows its handle. */
void gf_conn_forget(struct gf_conn *conn)
{
    struct gf_worker *worker = conn->worker;

    conn->state = GF_CONN_CLOSED;
    gf_conn_uncork(conn);
    gf_core_defer_cancel(worker->core, &conn->flush);
    gf_core_defer_cancel(worker->core, &conn->resume);
    gf_intake_end(conn);
    gf_passing_add_sending(worker, -(int64_t)conn->shared_size);
    conn->shared_size = 0;
    gf_lobby_remove(conn);
    gf_client_memory_forget(conn);
    count_conn(conn, -1);
    if (conn->pins == 0)
        conn_free(conn);
}

void gf_conn_pin(struct gf_conn *conn)
{
    conn->pins++;
}

void gf_conn_unpin(struct gf_conn *conn)
{
    GF_ASSERT(conn->pins > 0);
    conn->pins--;
    if (conn->pins > 0)
        return;
    if (conn->state == GF_CONN_CLOSED)
        conn_free(conn);
    else
        gf_conn_close_if_drained(conn);
}

void gf_conn_set_resp(struct gf_conn *conn, uint8_t resp)
{
    GF_ASSERT(resp == 2 || resp == 3);
    conn->session.resp = resp;
    conn->reply.resp = resp;
}

void gf_conn_check(const struct gf_conn *conn)
{
    bool may_send = conn->state == GF_CONN_OPEN || conn->state == GF_CONN_DRAINING;

    gf_core_assert_here(conn->worker->core->id);
    GF_ASSERT(conn->full + conn->draining + conn->paused <= (int)conn->held);
    conn->worker->conn_hooks->check(conn);
    GF_ASSERT(may_send || conn->requests_count == 0);
    GF_ASSERT(conn->state == GF_CONN_OPEN || !conn->transaction);
    GF_ASSERT(conn->state == GF_CONN_OPEN || gf_list_empty(&conn->watches));
    GF_ASSERT(!conn->moving || (!conn->transaction && gf_list_empty(&conn->watches)));
    GF_ASSERT(!conn->moving || !conn->held);
    GF_ASSERT(!conn->moving || conn->requests_count == 0);
    gf_chain_check(&conn->out);
    gf_chain_check(&conn->leaving);
    GF_ASSERT(conn->sending == !gf_chain_empty(&conn->leaving));
    if (!may_send)
        GF_ASSERT(!gf_op_is_deferred(&conn->flush));
}

void gf_conn_note_owner(struct gf_conn *conn, uint16_t owner)
{
    if (owner == conn->worker->core->id) {
        conn->away_count = 0;
    } else if (owner == conn->away_core) {
        conn->away_count += conn->away_count < UINT16_MAX;
    } else {
        conn->away_core = owner;
        conn->away_count = 1;
    }
}
