/* Dispatches received bytes, and keeps those that cannot run yet. */
#include "shards/execution/dispatch/receive.h"

#include "core/assert.h"
#include "core/core.h"
#include "core/error.h"
#include "core/reserve.h"
#include "shards/execution/batches/order.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/clients/envelope.h"
#include "shards/execution/clients/intake.h"
#include "shards/execution/dispatch/dispatch.h"
#include "shards/execution/dispatch/handover.h"
#include "shards/execution/requests/waves.h"
#include "shards/worker.h"

#define AHEAD_FACTOR 8        /* a buffer is made for so many times the bytes that have arrived */
#define WORD_TRAILER_SIZE 128 /* bytes for the options behind a value */

/* Parses and runs what is in `in`, as far as that goes now. */
static void conn_process_in(struct gf_conn *conn)
{
    size_t used;

    if (GF_UNLIKELY(conn->order.waves != NULL))
        gf_waves_turn(conn);
    if (conn->held || conn->moving || conn->state != GF_CONN_OPEN || conn->in.size == 0)
        return;
    used = gf_dispatch(conn, conn->in.data, conn->in.size);
    if (GF_UNLIKELY(used > GF_CONN_IN_LARGE)) {
        if (conn->intake)
            gf_intake_dispatched(conn);
        gf_maxmemory_arrived(conn->worker, used);
        conn->attention &= ~(uint32_t)GF_ATTENTION_LARGE;
    }
    if (GF_UNLIKELY(conn->worker->keeper != NULL)) {
        struct gf_bytes rest = {.data = conn->in.data + used, .size = conn->in.size - used};

        conn->worker->keeper = NULL;
        conn->in = (struct gf_buf){0}; /* the request's now */
        if (rest.size > 0)
            gf_buf_add(&conn->in, rest);
    } else if (used == conn->in.size || conn->state != GF_CONN_OPEN) {
        gf_buf_deinit(&conn->in);
    } else {
        gf_buf_consume(&conn->in, used);
    }
}

/* Stop reading a connection that has enough unparsed bytes, read on when it has few again. */
static void conn_balance(struct gf_conn *conn)
{
    bool waits = gf_op_is_deferred(&conn->resume); /* a ring was full; resume comes back here */
    bool stopped =
        conn->held || conn->moving || conn->ended || waits || conn->state != GF_CONN_OPEN;
    struct gf_driver *driver = conn->driver;

    if (GF_UNLIKELY(conn->in.size > 0 || conn->intake)) {
        gf_intake_follow(conn);
        stopped |= gf_intake_waits(conn);
    }
    if (conn->receiving && stopped && conn->in.size > GF_CONN_IN_HIGH && !conn->stopping_recv) {
        conn->stopping_recv = true;
        driver->ops->recv_stop(driver, &conn->recv);
    } else if (!conn->receiving && !stopped && conn->state == GF_CONN_OPEN) {
        gf_conn_start_receiving(conn);
    }
}

/* The input of a connection that waits may be many small requests, which need no room ahead. */
static __attribute__((noinline)) void conn_expect(struct gf_conn *conn)
{
    bool waits = conn->held || conn->moving || gf_op_is_deferred(&conn->resume);

    if (gf_client_memory_enforce(conn))
        return;
    gf_maxmemory_arriving(conn->worker, waits ? 0 : conn->in.size);
    if (!waits && gf_reserve_is_capped())
        conn->attention |= GF_ATTENTION_LARGE;
}

/* Room for all of the long word that begins in the first `size` bytes of a request, so that the
 * buffer does not move while the word arrives. The word's announced size alone takes no memory. */
static void conn_reserve_word(struct gf_conn *conn, size_t size)
{
    const struct gf_parser_resume *resume = &conn->parser.resume;
    size_t wanted = resume->offset + (size_t)resume->bulk_size + WORD_TRAILER_SIZE;

    if (resume->bulk_size > 0 && wanted > size && wanted / AHEAD_FACTOR <= size)
        (void)gf_buf_try_reserve(&conn->in, wanted); /* if it fails, the buffer grows later */
}

static void conn_take_bytes(struct gf_conn *conn, const char *data, size_t size)
{
    size_t used = 0;

    if (conn->in.size == 0 && !conn->held && !conn->moving && !conn->order.waves)
        used = gf_dispatch(conn, data, size);
    if (used < size && conn->state == GF_CONN_OPEN) {
        struct gf_bytes rest = {.data = data + used, .size = size - used};
        bool more_of_old = conn->in.size > 0;

        if (!more_of_old)
            conn_reserve_word(conn, rest.size);
        if (gf_conn_reserve_in(conn, rest.size) != GF_OK) {
            gf_conn_cut_off(conn, GF_INCIDENT_CUT_OFF,
                            "input over client-query-buffer-limit, or no memory for it");
            return;
        }
        GF_ASSERT(gf_buf_append(&conn->in, rest) == GF_OK);
        conn->in_since_ns = conn->worker->core->now_ns;
        if (conn->in.size > GF_CONN_IN_LARGE)
            conn_expect(conn);
        if (more_of_old &&
            !(gf_op_is_deferred(&conn->resume) && gf_dispatch_is_overdue(conn->worker)))
            conn_process_in(conn);
    }
}

/* Closes a connection whose client has sent its last request, once that has run. */
static void conn_close_if_ended(struct gf_conn *conn)
{
    if (conn->ended && conn->state == GF_CONN_OPEN && !conn->held &&
        !gf_op_is_deferred(&conn->resume))
        gf_conn_close(conn, true);
}

/* The client will send no more. */
static void conn_end(struct gf_conn *conn)
{
    conn->ended = true;
    if (conn->blocked || (conn->upstream_state & GF_STATE_BLOCKED)) {
        gf_conn_close(conn, true); /* nobody is there to take what it waits for */
        return;
    }
    if (conn->moving) {
        conn->moving = false; /* not worth it any more */
        conn_process_in(conn);
    }
    conn_close_if_ended(conn);
}

/* The requests that were received still run: a client may send a pipeline and hang up. */
static void receive_broken(struct gf_conn *conn)
{
    bool has_more_to_run = conn->in.size > 0 || conn->order.waves || conn->upstream;

    conn->broken = true;
    /* The other end of a tunnel has given up its requests, and its client may have retried them. */
    if (!has_more_to_run || conn->blocked || gf_conn_is_tunnel(conn))
        gf_conn_close(conn, false);
    else
        conn_end(conn);
}

void gf_receive_done(struct gf_op *op, int result)
{
    struct gf_recv_op *recv = gf_container(op, struct gf_recv_op, op);
    struct gf_conn *conn = gf_container(recv, struct gf_conn, recv);
    struct gf_worker *worker = conn->worker;

    GF_ASSERT(conn->receiving);
    if (result > 0) {
        conn->session.bytes_in += (uint64_t)result;
        worker->counters.bytes_in += (uint64_t)result;
        worker->counters.receives++;
        if (conn->state != GF_CONN_OPEN)
            return;
        conn_take_bytes(conn, recv->data, (size_t)result);
        conn_balance(conn);
        return;
    }

    conn->receiving = false;
    if (conn->stopping_recv && result == GF_ECANCELED) {
        conn->stopping_recv = false;
        if (conn->moving)
            gf_handover_try(conn);
        else
            conn_balance(conn);
        return;
    }
    conn->stopping_recv = false;
    if (conn->state != GF_CONN_OPEN)
        return;
    if (result == 0)
        conn_end(conn);
    else
        receive_broken(conn);
}

void gf_receive_resume(struct gf_op *op, int result)
{
    struct gf_conn *conn = gf_container(op, struct gf_conn, resume);

    (void)result; /* always GF_OK */
#ifdef GF_VERIFY_ENABLED
    gf_conn_check(conn);
#endif
    conn_process_in(conn);
    if (conn->state == GF_CONN_OPEN)
        conn_balance(conn);
    conn_close_if_ended(conn);
}

void gf_receive_sent(struct gf_op *op, int result)
{
    struct gf_send_op *send = gf_container(op, struct gf_send_op, op);
    struct gf_conn *conn = gf_container(send, struct gf_conn, send);

    if (gf_conn_send_done(conn, result))
        gf_handover_consider(conn);
    else if (result <= 0 && conn->state == GF_CONN_OPEN)
        receive_broken(conn);
}
