/* A client's answers on their way out: one send per turn, limits on what waits.
 *
 * Happy path: answers collect in `out`; in the send phase `out` becomes `leaving` and is sent; when
 * the kernel has taken all of it, the next `out` follows. One send is in flight at most.
 *
 * With `--durability sync`, `leaving` is sent when the log is on the disk up to the position that
 * its answers speak of. What comes meanwhile collects in `out`, with a position of its own.
 *
 * Corked: later requests of the same pipeline are still on other cores. `out` waits for their
 * answers, for at most CORK_NS. That halves the sends and the client's wake-ups.
 * The reply to a bulk write (bulk.h) is corked again and again, until it may leave.
 *
 * Failure: after a failed send, nothing more is sent. The connection closes when the requests that
 * it has received have run.
 *
 * Too much output closes the connection: more than the hard limit at once, or more than the soft
 * limit for its number of seconds. That is looked at when output collects behind a send, between
 * the batches of a long pipeline, and at every tick. The hard limit also holds while a reply is
 * written, on any core: the reply is cut then, and the cut closes the connection when it reaches
 * `out`.
 */
#include "core/assert.h"
#include "core/core.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/clients/intake.h"
#include "shards/worker.h"

#define CORK_NS 200000      /* some ten trips to another core and back */
#define CORK_SIZE_MAX 16384 /* bytes of answers that are worth a send of their own */

size_t gf_conn_output_size(const struct gf_conn *conn)
{
    size_t sent = conn->sending ? conn->send.sent : 0;

    return gf_chain_size(&conn->out) + gf_chain_size(&conn->leaving) - sent;
}

enum gf_reply_limit gf_conn_budget(const struct gf_conn *conn)
{
    if (conn->session.is_courier)
        return GF_BUDGET_SERVER;
    return conn->subscriber ? GF_BUDGET_SUBSCRIBER : GF_BUDGET_CLIENT;
}

static const struct gf_output_limit *limit_of(const struct gf_worker *worker,
                                              enum gf_reply_limit budget)
{
    static const struct gf_output_limit none;

    if (budget == GF_BUDGET_SERVER)
        return &none;
    return &worker->output_limits[budget == GF_BUDGET_CLIENT ? GF_OUTPUT_NORMAL : GF_OUTPUT_PUBSUB];
}

bool gf_conn_may_buffer(struct gf_core *core, uint8_t budget, size_t size)
{
    struct gf_worker *worker = gf_worker_of(core);
    uint64_t hard_size = limit_of(worker, (enum gf_reply_limit)budget)->hard_size;

    return (hard_size == 0 || size <= hard_size) && gf_maxmemory_may_reply(worker, size);
}

static void close_for_output(struct gf_conn *conn, const char *reason)
{
    conn->worker->counters.output_limit_disconnects++;
    gf_conn_cut_off(conn, GF_INCIDENT_CUT_OFF, reason);
}

bool gf_conn_limit_output(struct gf_conn *conn)
{
    const struct gf_output_limit *limit = limit_of(conn->worker, gf_conn_budget(conn));
    size_t size = gf_conn_output_size(conn);
    uint64_t now_ns = conn->worker->core->now_ns;

    if (gf_chain_is_cut(&conn->out) && conn->state <= GF_CONN_DRAINING) {
        if (conn->is_in_doubt)
            gf_conn_cut_off(conn, GF_INCIDENT_CLOSED,
                            "its write over several nodes may have happened");
        else
            close_for_output(conn, "output over client-output-buffer-limit, or no memory for it");
        return true;
    }
    if (limit->soft_size == 0 || size <= limit->soft_size)
        conn->out_since_ns = 0;
    else if (conn->out_since_ns == 0)
        conn->out_since_ns = now_ns;
    if ((limit->hard_size > 0 && size > limit->hard_size) ||
        (conn->out_since_ns != 0 && now_ns - conn->out_since_ns > limit->soft_ns)) {
        close_for_output(conn, "output over client-output-buffer-limit");
        return true;
    }
    return GF_UNLIKELY(conn->worker->maxmemory.clients_limit != 0) &&
           gf_client_memory_enforce(conn);
}

/* Output of several chunks. The client may be slow to take so much. */
static __attribute__((noinline)) void conn_add_parts(struct gf_conn *conn, const struct gf_chunk *c)
{
    for (; c && conn->send.parts_count < GF_CONN_SEND_PARTS; c = c->next)
        conn->parts[conn->send.parts_count++] = gf_chunk_bytes(c);
    gf_client_memory_count(conn);
}

/* It reads no clock: the last reading is from the start of the turn, or the end of a batch. */
static void reply_time_end(struct gf_conn *conn)
{
    struct gf_worker *worker = conn->worker;
    uint64_t asked_ns = conn->session.asked_ns;
    uint64_t now_ns = worker->timing.since_ns > worker->core->now_ns ? worker->timing.since_ns
                                                                     : worker->core->now_ns;
    uint64_t time_us = now_ns > asked_ns ? (now_ns - asked_ns) / GF_NS_PER_US : 0;

    worker->counters.reply_times[gf_reply_time_bucket(time_us)]++;
    conn->session.asked_ns = 0;
}

static void conn_send_leaving(struct gf_conn *conn)
{
    struct gf_driver *driver = conn->driver;
    const struct gf_chunk *first = conn->leaving.first;

    GF_ASSERT(gf_link_is_free(&conn->settle.link));
    if (conn->session.asked_ns != 0)
        reply_time_end(conn);
    conn->parts[0] = gf_chunk_bytes(first);
    conn->send.parts = conn->parts;
    conn->send.parts_count = 1;
    if (GF_UNLIKELY(first->next != NULL))
        conn_add_parts(conn, first->next);
    conn->send.sent = 0;
    conn->sending = true;
    driver->ops->send(driver, conn->handle, &conn->send);
}

static void leaving_settled(struct gf_worker *worker, struct gf_settle *settle)
{
    (void)worker;
    conn_send_leaving(gf_container(settle, struct gf_conn, settle));
}

/* Later answers leave behind these, and need not wait for later epochs. */
static bool leaving_waits(struct gf_conn *conn)
{
    if (gf_epochs_are_on(conn->worker))
        conn->position = 0;
    return gf_epochs_wait(conn->worker, &conn->settle);
}

static void shared_size_set(struct gf_conn *conn, size_t size)
{
    gf_passing_add_sending(conn->worker, (int64_t)size - (int64_t)conn->shared_size);
    conn->shared_size = size;
}

static size_t shared_size_of(const struct gf_chain *chain)
{
    size_t size = 0;

    for (const struct gf_chunk *chunk = chain->first; chunk; chunk = chunk->next)
        size += gf_chunk_is_shared(chunk) ? chunk->used : 0;
    return size;
}

/* What has collected begins its way. */
static void conn_leave(struct gf_conn *conn)
{
    if (GF_UNLIKELY(conn->intake != NULL))
        gf_intake_answered(conn);
    if (gf_conn_is_tunnel(conn))
        gf_tunnel_wrap(conn);
    conn->leaving = conn->out;
    conn->out = (struct gf_chain){0};
    gf_chain_seal(&conn->leaving);
    if (GF_UNLIKELY(conn->worker->cold != NULL))
        shared_size_set(conn, shared_size_of(&conn->leaving));
    conn->sending = true;
    conn->send.sent = 0;
    conn->settle.position = conn->position;
    conn->settle.done = leaving_settled;
    if (GF_LIKELY(conn->position == 0) || !leaving_waits(conn))
        conn_send_leaving(conn);
}

/* Everything that is corked waited long enough. */
void gf_conn_uncork_fired(struct gf_timer *timer)
{
    struct gf_worker *worker = gf_container(timer, struct gf_worker, cork_timer);
    struct gf_link *link;

    while ((link = gf_list_pop_front(&worker->corked))) {
        struct gf_conn *conn = gf_container(link, struct gf_conn, cork_link);

        conn->uncorked = true;
        gf_conn_flush_later(conn);
    }
}

void gf_conn_uncork(struct gf_conn *conn)
{
    if (!gf_link_is_free(&conn->cork_link))
        gf_list_remove(&conn->cork_link);
}

static bool awaits_answers(const struct gf_conn *conn)
{
    return conn->requests_count > 0 && !conn->uncorked && !conn->blocked &&
           conn->state == GF_CONN_OPEN && gf_chain_size(&conn->out) <= CORK_SIZE_MAX;
}

/* Leaves `out` where it is until the answers behind it are back, or it is time. */
static bool conn_cork(struct gf_conn *conn)
{
    struct gf_worker *worker = conn->worker;

    if (!awaits_answers(conn) && !gf_bulk_holds(conn))
        return false;
    if (!gf_link_is_free(&conn->cork_link))
        return true;
    gf_list_push_back(&worker->corked, &conn->cork_link);
    if (gf_timer_is_idle(&worker->cork_timer))
        gf_timer_start(worker->core, &worker->cork_timer, CORK_NS);
    return true;
}

static bool awaits_invalidations(struct gf_conn *conn)
{
    return GF_UNLIKELY(conn->tracking || conn->session.is_circuit) &&
           conn->worker->conn_hooks->holds_output(conn);
}

void gf_conn_flush_done(struct gf_op *op, int result)
{
    struct gf_conn *conn = gf_container(op, struct gf_conn, flush);

    (void)result; /* always GF_OK */
    GF_ASSERT(conn->state == GF_CONN_OPEN || conn->state == GF_CONN_DRAINING);
#ifdef GF_VERIFY_ENABLED
    gf_conn_check(conn);
#endif
    if (GF_UNLIKELY(gf_chain_is_cut(&conn->out)) && gf_conn_limit_output(conn))
        return;
    if (GF_UNLIKELY(conn->broken)) {
        gf_chain_clear(&conn->out);
    } else if (gf_conn_has_output(conn) && !conn->sending && !conn_cork(conn) &&
               !awaits_invalidations(conn)) {
        gf_conn_uncork(conn);
        conn->uncorked = false;
        conn_leave(conn);
        return;
    }
    if (conn->sending && gf_chain_size(&conn->out) > 0 && gf_conn_limit_output(conn))
        return;
    gf_conn_close_if_drained(conn);
}

bool gf_conn_send_done(struct gf_conn *conn, int result)
{
    const struct gf_send_op *send = &conn->send;

    GF_ASSERT(conn->sending);
    conn->sending = false;
    if (result <= 0 || conn->state == GF_CONN_CLOSING) {
        gf_chain_clear(&conn->leaving);
        shared_size_set(conn, 0);
        if (conn->state != GF_CONN_OPEN)
            gf_conn_close(conn, false);
        return false;
    }
    /* Not `result`: it is an int, and several big answers can be more. */
    conn->session.bytes_out += send->sent;
    conn->worker->counters.bytes_out += send->sent;
    conn->worker->counters.sends++;
    gf_chain_consume(&conn->leaving, send->sent);
    if (GF_UNLIKELY(conn->shared_size > 0) && gf_chain_empty(&conn->leaving))
        shared_size_set(conn, 0);
    if (!gf_chain_empty(&conn->leaving))
        conn_send_leaving(conn);
    else if (gf_conn_has_output(conn))
        gf_conn_flush_later(conn);
    else if (conn->state == GF_CONN_DRAINING)
        gf_conn_close_if_drained(conn);
    else
        return true;
    return false;
}

void gf_conn_flush_later(struct gf_conn *conn)
{
    if (conn->state != GF_CONN_OPEN && conn->state != GF_CONN_DRAINING)
        return;
    gf_core_defer_once(conn->worker->core, GF_PHASE_SEND, &conn->flush);
}
