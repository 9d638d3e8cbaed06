/* The driver of a circuit's connection. See served.h.
 *
 * It cannot stop receiving, because the relay is shared. The caller limits what it has unanswered.
 */
#include "shards/cluster/transport/served.h"

#include <stdio.h>

#include "core/alloc.h"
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
    struct gf_recv_op *recv; /* those that are in flight; or NULL */
    struct gf_send_op *send;
    struct gf_op *close;
    struct gf_op complete; /* of `send` and `close` */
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
    if (!gf_op_is_deferred(&served->complete))
        gf_core_defer(served->core, GF_PHASE_LAST, &served->complete);
}

static void complete_done(struct gf_op *op, int result)
{
    struct gf_served *served = gf_container(op, struct gf_served, complete);
    struct gf_send_op *send = served->send;
    struct gf_op *close = served->close;

    (void)result; /* always GF_OK */
    served->send = NULL;
    if (send)
        send->op.done(&send->op, close ? GF_ECANCELED : 1);
    if (!close)
        return;
    if (served->recv)
        served->recv->op.done(&served->recv->op, GF_ECANCELED);
    close->done(close, GF_OK);
    gf_free(GF_MEMORY_OTHER, served);
}

/* The parts are used up from their front. */
static bool served_send(struct gf_relay_sender *sender, struct gf_chain *out)
{
    struct gf_served *served = gf_container(sender, struct gf_served, sender);
    struct gf_send_op *send = served->send;
    struct gf_bytes *part = send->parts;
    size_t size = part->size < GF_RELAY_PIECE_MAX ? part->size : GF_RELAY_PIECE_MAX;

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
    return send->parts_count > 0;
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
    (void)handle; /* there is none */
    served_of(driver)->recv = op;
}

static void driver_recv_stop(struct gf_driver *driver, struct gf_recv_op *op)
{
    GF_ASSERT(served_of(driver)->recv == op);
}

static void driver_send(struct gf_driver *driver, int handle, struct gf_send_op *op)
{
    struct gf_served *served = served_of(driver);

    (void)handle; /* there is none */
    served->send = op;
    gf_relay_offer(served->relay, &served->sender);
    gf_relay_pump(served->relay);
}

static void driver_close(struct gf_driver *driver, int handle, bool linger, struct gf_op *op)
{
    struct gf_served *served = served_of(driver);

    (void)handle; /* there is none */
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

static char *text_copy(const char *text)
{
    return memcpy(gf_alloc(GF_MEMORY_OTHER, strlen(text) + 1), text, strlen(text) + 1);
}

static struct gf_served *served_create(struct gf_relay *relay, uint32_t number)
{
    struct gf_worker *worker = relay->worker;
    struct gf_served *served = gf_alloc(GF_MEMORY_OTHER, sizeof(*served));
    struct gf_session session = {
        .resp = 2,
        .authenticated = true,
        .from_peer = true,
        .is_circuit = true,
        .peer = text_copy("relay:0"),
        .local = text_copy("relay:0"),
        .created_ms = gf_conn_turn_ms(worker),
        .active_ms = gf_conn_turn_ms(worker),
    };

    *served = (struct gf_served){
        .driver.ops = &driver_ops,
        .sender.send = served_send,
        .core = worker->core,
        .relay = relay,
        .number = number,
        .caller = relay->life,
        .complete.done = complete_done,
    };
    gf_relay_table_set(&relay->served, number, served);
    served->conn = gf_conn_open_on(worker, &served->driver, -1, &session);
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
    if (creates && relay->worker->shutdown.since_ms != 0)
        gf_relay_signal(relay, GF_RELAY_CLOSED, number);
    else if (creates || served)
        terms_take(creates ? served_create(relay, number) : served, terms);
    return NULL;
}

void gf_served_receive(struct gf_relay *relay, uint32_t number, struct gf_bytes bytes)
{
    struct gf_served *served = gf_relay_table_find(&relay->served, number);
    struct gf_recv_op *recv = served ? served->recv : NULL;

    if (!recv)
        return;
    if (bytes.size == 0)
        served->recv = NULL;
    recv->data = bytes.data;
    recv->op.done(&recv->op, (int)bytes.size);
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
