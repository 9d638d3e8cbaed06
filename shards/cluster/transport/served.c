/* The driver of a circuit's connection. See served.h.
 *
 * It cannot stop receiving at once, because the relay is shared. A stream stops when its caller has
 * used up its credit. The caller of any other circuit limits what it has unanswered.
 */
#include "shards/cluster/transport/served.h"

#include <stdio.h>

#include "core/alloc.h"
#include "core/text.h"
#include "shards/cluster/peers/state.h"
#include "shards/cluster/peers/wire.h"
#include "shards/cluster/transport/state.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/clients/permit.h"
#include "shards/worker.h"

struct gf_served {
    struct gf_driver driver; /* first */
    struct gf_relay_sender sender;
    struct gf_core *core;
    struct gf_relay *relay; /* NULL once it closes */
    uint32_t number;
    uint64_t caller; /* its life */
    struct gf_conn *conn;
    struct gf_circuit_terms terms;
    uint64_t bounced;
    struct gf_relay_credit credit; /* without a limit, unless it is a stream */
    bool is_stream;
    bool is_stopping;        /* `recv` is to end */
    struct gf_recv_op *recv; /* those that are in flight; or NULL */
    struct gf_send_op *send;
    struct gf_op *close;
    struct gf_op complete; /* ends `recv`, `send` and `close` */
};

/* A parcel or a list of keys is one word, so a lowered proto-max-bulk-len must not apply. Clients'
 * words have passed it on their own node. */
static const struct gf_parser_limits least_limits = GF_PARSER_LIMITS_DEFAULT;

static struct gf_served *served_of(struct gf_driver *driver)
{
    return gf_container(driver, struct gf_served, driver);
}

static void complete_soon(struct gf_served *served)
{
    gf_core_defer_once(served->core, GF_PHASE_LAST, &served->complete);
}

static void complete_done(struct gf_op *op, int result)
{
    struct gf_served *served = gf_container(op, struct gf_served, complete);
    struct gf_op *close = served->close;
    struct gf_send_op *send = served->send;
    struct gf_recv_op *recv;

    (void)result; /* always GF_OK */
    if (send && (close || send->parts_count == 0)) {
        served->send = NULL;
        send->op.done(&send->op, close ? GF_ECANCELED : 1);
    }
    recv = served->recv;
    if (recv && (close || (served->is_stopping && served->credit.peer == 0))) {
        served->recv = NULL;
        served->is_stopping = false;
        recv->op.done(&recv->op, GF_ECANCELED);
    }
    if (!close)
        return;
    close->done(close, GF_OK);
    gf_free(GF_MEMORY_OTHER, served);
}

/* The parts are used up from their front. */
static bool served_send(struct gf_relay_sender *sender, struct gf_chain *out)
{
    struct gf_served *served = gf_container(sender, struct gf_served, sender);
    struct gf_send_op *send = served->send;
    struct gf_bytes *part = send->parts;
    size_t most = served->credit.own < GF_RELAY_PIECE_MAX ? served->credit.own : GF_RELAY_PIECE_MAX;
    size_t size = part->size < most ? part->size : most;

    served->credit.own -= size;
    gf_relay_put_header(out, GF_RELAY_REPLIES, served->number, size);
    gf_chain_append(out, (struct gf_bytes){.data = part->data, .size = size});
    *part = (struct gf_bytes){.data = part->data + size, .size = part->size - size};
    send->sent += size;
    if (part->size == 0) {
        send->parts++;
        send->parts_count--;
    }
    if (send->parts_count == 0)
        complete_soon(served);
    return send->parts_count > 0 && served->credit.own > 0;
}

static void send_go_on(struct gf_served *served)
{
    if (!served->send || served->send->parts_count == 0 || served->credit.own == 0)
        return;
    gf_relay_offer(served->relay, &served->sender);
    gf_relay_pump(served->relay);
}

/* After the connection has begun to receive, has received, or wants to stop. */
static void credit_look(struct gf_served *served)
{
    if (!served->is_stream || !served->relay)
        return;
    if (!served->is_stopping)
        gf_relay_grant(served->relay, served->number, &served->credit);
    else if (served->credit.peer == 0)
        complete_soon(served);
}

static void relay_forget(struct gf_served *served)
{
    gf_relay_withdraw(&served->sender);
    gf_relay_table_set(&served->relay->served, served->number, NULL);
    served->relay = NULL;
}

/* ---- the driver ------------------------------------------------------------------------------ */

static void driver_recv_start(struct gf_driver *driver, int handle, struct gf_recv_op *op)
{
    (void)handle; /* none, or the relay's */
    served_of(driver)->recv = op;
    credit_look(served_of(driver));
}

static void driver_recv_stop(struct gf_driver *driver, struct gf_recv_op *op)
{
    struct gf_served *served = served_of(driver);

    GF_ASSERT(served->recv == op);
    served->is_stopping = served->is_stream;
    credit_look(served);
}

static void driver_send(struct gf_driver *driver, int handle, struct gf_send_op *op)
{
    struct gf_served *served = served_of(driver);

    (void)handle; /* none, or the relay's */
    served->send = op;
    send_go_on(served);
}

static void driver_close(struct gf_driver *driver, int handle, bool linger, struct gf_op *op)
{
    struct gf_served *served = served_of(driver);

    (void)handle; /* none, or the relay's */
    served->close = op;
    complete_soon(served);
    if (!served->relay)
        return;
    gf_relay_signal(served->relay, linger ? GF_RELAY_CLOSED : GF_RELAY_RESET, served->number);
    relay_forget(served);
}

static const struct gf_driver_ops driver_ops = {
    .name = "circuit",
    .recv_start = driver_recv_start,
    .recv_stop = driver_recv_stop,
    .send = driver_send,
    .close = driver_close,
};

/* ---- what arrives ---------------------------------------------------------------------------- */

static struct gf_session circuit_session(struct gf_worker *worker)
{
    return (struct gf_session){
        .resp = 2,
        .is_circuit = true,
        .peer = gf_text_copy("relay:0"),
        .local = gf_text_copy("relay:0"),
        .created_ms = gf_conn_turn_ms(worker),
        .active_ms = gf_conn_turn_ms(worker),
    };
}

/* It counts as a client, with the relay's addresses. */
static struct gf_session stream_session(const struct gf_relay *relay)
{
    struct gf_driver *driver = relay->worker->core->driver;
    struct gf_session session = gf_session_begin(relay->worker);
    struct gf_address local, peer;

    driver->ops->addresses(driver, relay->wire->socket.handle, &local, &peer);
    session.local = gf_text_copy(local.text);
    session.peer = gf_text_copy(peer.text);
    session.is_stream = true;
    return session;
}

static struct gf_served *served_create(struct gf_relay *relay, uint32_t number)
{
    struct gf_worker *worker = relay->worker;
    struct gf_served *served = gf_alloc(GF_MEMORY_OTHER, sizeof(*served));
    bool is_stream = gf_relay_has_streams(relay);
    struct gf_session session = is_stream ? stream_session(relay) : circuit_session(worker);

    session.authenticated = session.from_peer = true;
    *served = (struct gf_served){
        .driver.ops = &driver_ops,
        .sender.send = served_send,
        .core = worker->core,
        .relay = relay,
        .number = number,
        .caller = relay->life,
        .credit.own = is_stream ? GF_RELAY_GRANT_SIZE : UINT64_MAX,
        .is_stream = is_stream,
        .complete.done = complete_done,
    };
    gf_relay_table_set(&relay->served, number, served);
    /* By a stream's handle, a blocked command sees in time that the other node has gone. */
    served->conn = gf_conn_open_on(worker, &served->driver,
                                   is_stream ? relay->wire->socket.handle : -1, &session);
    return served;
}

static void terms_take(struct gf_served *served, const struct gf_circuit_terms *terms)
{
    struct gf_conn *conn = served->conn;
    const struct gf_parser_limits *limits = &conn->worker->parser_limits;

    conn->parser.limits =
        limits->bulk_size_max > least_limits.bulk_size_max ? limits : &least_limits;
    served->terms = *terms;
    served->bounced = 0;
    conn->session.id = terms->client;
    gf_permit_bind(conn, terms->user);
    conn->session.db = terms->db;
    conn->session.waited_ms = terms->waited_ms;
    conn->session.waited_since_us = terms->waited_since_us;
    conn->session.no_touch = terms->flags & GF_CIRCUIT_NO_TOUCH;
    conn->session.imports = terms->flags & GF_CIRCUIT_IMPORTS;
    conn->tracks = terms->flags & GF_CIRCUIT_TRACKS;
    conn->attention &= ~(uint32_t)(GF_ATTENTION_NO_TOUCH | GF_ATTENTION_ROUTE);
    if (conn->session.no_touch)
        conn->attention |= GF_ATTENTION_NO_TOUCH;
    gf_conn_set_resp(conn, terms->flags & GF_CIRCUIT_RESP3 ? 3 : 2);
}

const char *gf_served_open(struct gf_relay *relay, uint32_t number,
                           const struct gf_circuit_terms *terms, bool creates)
{
    struct gf_served *served = gf_relay_table_find(&relay->served, number);

    if (terms->db >= relay->worker->settings.databases || (creates && served) ||
        (served && served->conn->tracking))
        return "it has sent terms that cannot be";
    if (creates && (relay->worker->shutdown.since_ms != 0 || relay->worker->peers->has_left))
        gf_relay_signal(relay, GF_RELAY_CLOSED, number);
    else if (gf_relay_has_streams(relay))
        (void)served_create(relay, number);
    else if (creates || served)
        terms_take(creates ? served_create(relay, number) : served, terms);
    return NULL;
}

const char *gf_served_receive(struct gf_relay *relay, uint32_t number, struct gf_bytes bytes)
{
    struct gf_served *served = gf_relay_table_find(&relay->served, number);
    struct gf_recv_op *recv = served ? served->recv : NULL;

    if (served && served->is_stream) {
        if (bytes.size > served->credit.peer)
            return "it sends without credit";
        served->credit.peer -= bytes.size;
    }
    if (!recv)
        return NULL;
    if (bytes.size == 0)
        served->recv = NULL;
    recv->data = bytes.data;
    recv->op.done(&recv->op, (int)bytes.size);
    credit_look(served);
    return NULL;
}

void gf_served_granted(struct gf_relay *relay, uint32_t number)
{
    struct gf_served *served = gf_relay_table_find(&relay->served, number);

    if (!served)
        return;
    served->credit.own += GF_RELAY_GRANT_SIZE;
    send_go_on(served);
}

void gf_served_close(struct gf_relay *relay, uint32_t number)
{
    struct gf_served *served = gf_relay_table_find(&relay->served, number);

    if (served)
        gf_conn_close(served->conn, false);
}

void gf_served_cut(struct gf_relay *relay, uint32_t number)
{
    struct gf_served *served = gf_relay_table_find(&relay->served, number);

    if (!served)
        return;
    relay_forget(served);
    gf_conn_close(served->conn, false);
}

/* ---- for the rooms above; of a connection that is open or drains ----------------------------- */

const struct gf_circuit_terms *gf_served_terms(const struct gf_conn *conn)
{
    GF_ASSERT(conn->session.is_circuit);
    return &served_of(conn->driver)->terms;
}

struct gf_conn *gf_served_sibling(const struct gf_conn *conn, uint64_t number)
{
    const struct gf_served *sibling =
        gf_relay_table_find(&served_of(conn->driver)->relay->served, number);

    return sibling && gf_conn_is_open(sibling->conn) ? sibling->conn : NULL;
}

uint64_t gf_served_caller(const struct gf_conn *conn)
{
    return served_of(conn->driver)->caller;
}

void gf_served_bounce(struct gf_conn *conn, uint64_t version)
{
    struct gf_served *served = served_of(conn->driver);

    if (version > served->bounced)
        served->bounced = version;
    conn->attention |= GF_ATTENTION_ROUTE;
}

uint64_t gf_served_bounced(const struct gf_conn *conn)
{
    return served_of(conn->driver)->bounced;
}

void gf_served_defer(struct gf_conn *conn)
{
    gf_conn_hold(conn);
    gf_conn_pin(conn);
}

void gf_served_answer(struct gf_conn *conn, struct gf_bytes reply)
{
    if (conn->state <= GF_CONN_DRAINING)
        gf_chain_append(&conn->out, reply);
    gf_conn_flush_later(conn);
    gf_conn_release(conn);
    gf_conn_unpin(conn);
}

void gf_served_refuse(struct gf_conn *conn)
{
    gf_conn_cut_off(conn, GF_INCIDENT_CUT_OFF, "another node has sent a malformed request");
}
