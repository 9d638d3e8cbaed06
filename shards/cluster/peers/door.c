/* The first half of the answerer's handshake; welcome.c has the second.
 *
 * The door sees the first bytes of every connection before the parser does. At the first byte that
 * is not part of a hello it steps aside for good. So a peer gets in whatever the node does with
 * commands: asking for a password, loading, pausing, forwarding, or refusing clients.
 *
 * A guest is a connection that the door watches over, for a limited time:
 *
 *     STOPPING   it has sent a hello; its gf_conn stops receiving
 *     PROVING    it is a wire now, and has been challenged
 */
#include "shards/cluster/peers/door.h"

#include "shards/cluster/peers/host.h"
#include "shards/cluster/peers/peers.h"
#include "shards/cluster/peers/state.h"
#include "shards/cluster/peers/welcome.h"
#include "shards/cluster/peers/wire.h"
#include "shards/execution/clients/encryption.h"
#include "shards/worker.h"

#define GUESTS_MAX 256u /* on one core; then the oldest goes */

struct guest {
    struct gf_peers *peers;
    struct gf_link link;
    uint64_t deadline_ns;
    struct gf_conn *conn; /* until it is PROVING */
    struct gf_wire *wire; /* from then on */
    struct gf_visit visit;
};

/* ---- guests -------------------------------------------------------------------------------- */

static void guest_free(struct guest *guest)
{
    gf_list_remove(&guest->link);
    guest->peers->guests_count--;
    guest->peers->busy_count--;
    gf_free(GF_MEMORY_OTHER, guest);
}

static void step_aside(struct gf_conn *conn)
{
    conn->recv.op.done = gf_encryption_recv_done;
}

static void guest_dismiss(struct guest *guest)
{
    struct gf_conn *conn = guest->conn;

    if (conn) {
        step_aside(conn);
        gf_conn_close(conn, false);
    }
    gf_wire_close(guest->wire);
    guest_free(guest);
}

static struct guest *guest_oldest(const struct gf_peers *peers)
{
    return gf_container(gf_list_peek_front(&peers->guests), struct guest, link);
}

static struct guest *guest_find(const struct gf_conn *conn)
{
    const struct gf_list *guests = &conn->worker->peers->guests;

    for (struct gf_link *at = gf_list_peek_front(guests); at; at = gf_list_next(guests, at)) {
        struct guest *guest = gf_container(at, struct guest, link);

        if (guest->conn == conn)
            return guest;
    }
    return NULL;
}

static struct guest *guest_add(struct gf_conn *conn)
{
    struct gf_peers *peers = conn->worker->peers;
    struct guest *guest = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*guest));

    if (peers->guests_count == GUESTS_MAX)
        guest_dismiss(guest_oldest(peers));
    guest->peers = peers;
    guest->conn = conn;
    guest->deadline_ns = peers->core->now_ns + peers->patience_ns;
    gf_list_push_back(&peers->guests, &guest->link);
    peers->guests_count++;
    peers->busy_count++;
    return guest;
}

/* ---- the challenge ------------------------------------------------------------------------- */

static void guest_deny(struct guest *guest, const char *why, const char *body)
{
    gf_incident_log(guest->peers->worker, GF_INCIDENT_AUTH_FAILED,
                    "cluster: a node at %s is refused: %s", guest->visit.ip, why);
    gf_frame_put(gf_wire_out(guest->wire), GF_FRAME_DENIED, gf_bytes_of(body));
    gf_wire_finish(guest->wire);
    guest_free(guest);
}

static bool visit_parse(struct gf_visit *visit, const struct gf_frame *frame)
{
    const struct gf_nonces *nonces = &visit->opening.nonces;

    visit->is_relay = frame->kind == GF_FRAME_RELAY_CALL;
    if (visit->is_relay)
        return gf_greeting_parse(&visit->greeting, frame, visit->key, nonces) == GF_OK;
    return frame->kind == GF_FRAME_CALL &&
           gf_card_parse(&visit->card, frame, visit->key, nonces) == GF_OK;
}

/* An older release is refused by gf_card_judge, with a reason that it understands. */
static bool guest_lacks_tls(const struct guest *guest)
{
    const struct gf_visit *visit = &guest->visit;
    bool is_too_old = !visit->is_relay && visit->card.newest < GF_OPENING_TLS_VERSION;

    return !guest->wire->socket.tls && gf_opening_needs_tls(guest->peers->identity) && !is_too_old;
}

static const char *guest_take_frame(void *owner, const struct gf_frame *frame)
{
    struct guest *guest = owner;
    struct gf_visit *visit = &guest->visit;

    visit->key = gf_opening_find_key(&visit->opening, guest->peers->identity, frame);
    if (!visit->key)
        guest_deny(guest, "the secrets differ", "");
    else if (visit->opening.state == GF_OPENING_CHALLENGED && frame->kind == GF_FRAME_TLS_REQUEST)
        gf_opening_accept(&visit->opening, guest->wire, visit->key);
    else if (visit->opening.state != GF_OPENING_DONE || !visit_parse(visit, frame))
        guest_deny(guest, "its call is malformed", "");
    else if (guest_lacks_tls(guest))
        guest_deny(guest, "it does not encrypt", GF_OPENING_PLAIN_DENIAL);
    else
        gf_wire_release(guest->wire);
    return NULL;
}

static void guest_broken(void *owner, const char *why)
{
    (void)why; /* callers give up all the time */
    guest_free(owner);
}

static void guest_released(void *owner, struct gf_socket socket)
{
    struct guest *guest = owner;

    guest->visit.socket = socket;
    gf_welcome(guest->peers, &guest->visit);
    guest_free(guest);
}

static const struct gf_wire_hooks guest_hooks = {
    .frame = guest_take_frame,
    .broken = guest_broken,
    .released = guest_released,
};

static void guest_challenge(struct guest *guest)
{
    struct gf_driver *driver = guest->peers->core->driver;
    struct gf_conn *conn = guest->conn;
    struct gf_address local, remote;

    driver->ops->addresses(driver, conn->handle, &local, &remote);
    gf_host_of(&remote, guest->visit.ip);
    guest->conn = NULL;
    guest->wire = gf_wire_open(guest->peers, (struct gf_socket){.handle = conn->handle});
    gf_wire_own(guest->wire, &guest_hooks, guest);
    conn->receiving = false;
    gf_conn_forget(conn);
    if (!guest->visit.ip[0]) { /* the connection was reset */
        guest_dismiss(guest);
    } else if (!guest->peers->identity->has_secret && !gf_host_is_loopback(guest->visit.ip)) {
        guest_deny(guest, "without a cluster-secret-file, peers must be on loopback addresses", "");
    } else {
        gf_opening_challenge(&guest->visit.opening, guest->wire);
    }
}

/* ---- the first bytes ----------------------------------------------------------------------- */

static void guest_take_hello(struct guest *guest)
{
    struct gf_driver *driver = guest->peers->core->driver;
    struct gf_conn *conn = guest->conn;

    memcpy(guest->visit.opening.nonces.caller, conn->in.data + GF_HELLO_NONCE_AT, GF_NONCE_SIZE);
    conn->stopping_recv = true;
    driver->ops->recv_stop(driver, &conn->recv);
}

static void door_recv_done(struct gf_op *op, int result)
{
    struct gf_conn *conn = gf_container(op, struct gf_conn, recv.op);
    struct gf_bytes bytes = {.data = conn->recv.data, .size = result > 0 ? (size_t)result : 0};
    bool is_open = gf_conn_is_open(conn) && conn->worker->listeners.screen;
    struct guest *guest = conn->worker->listeners.screen ? guest_find(conn) : NULL;

    if (is_open && result > 0 && gf_hello_continues(conn->in.size, bytes)) {
        gf_buf_add(&conn->in, bytes);
        conn->in_since_ns = conn->worker->core->now_ns;
        if (conn->in.size == GF_HELLO_SIZE)
            guest_take_hello(guest_add(conn));
    } else if (is_open && result == GF_ECANCELED && guest) {
        guest_challenge(guest);
    } else {
        if (guest)
            guest_dismiss(guest);
        step_aside(conn);
        op->done(op, result);
    }
}

static void door_screen(struct gf_conn *conn)
{
    conn->recv.op.done = door_recv_done;
}

void gf_door_open(struct gf_peers *peers)
{
    gf_list_init(&peers->guests);
    peers->worker->listeners.screen = door_screen;
}

void gf_door_tick(struct gf_peers *peers)
{
    if (gf_peers_any_is_busy(peers->worker)) /* a guest's seat is not known yet */
        return;
    gf_lobby_expire(peers->worker, peers->patience_ns);
    while (peers->guests_count > 0 && guest_oldest(peers)->deadline_ns <= peers->core->now_ns)
        guest_dismiss(guest_oldest(peers));
}

void gf_door_close(struct gf_peers *peers)
{
    peers->worker->listeners.screen = NULL;
    while (peers->guests_count > 0)
        guest_dismiss(guest_oldest(peers));
}
