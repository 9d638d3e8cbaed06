/* The calling end of a circuit. See circuit.h.
 *
 * A number is used again only after the other end has said that its connection is gone. So no frame
 * can be taken for that of a later circuit.
 */
#include "shards/cluster/transport/circuit.h"

#include "core/alloc.h"
#include "shards/base/placement/directory.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/peers/state.h"
#include "shards/cluster/transport/resp.h"
#include "shards/cluster/transport/state.h"
#include "shards/worker.h"

#define IDLE_MAX 256u   /* of one relay; each keeps a connection at the other end */
#define AHEAD_FACTOR 8u /* a buffer is made for so many times the bytes that have arrived */
#define OWN_REPLY_SIZE_MAX (128u << 20) /* bytes of a copy or a map, which are for no client */

struct gf_circuit {
    struct gf_relay_sender sender;
    struct gf_relay *relay;
    uint32_t number;
    struct gf_link idle_link;
    struct gf_circuit_hooks hooks; /* zeroed without an owner; no `ended` after gf_circuit_ask */
    void (*writable)(void *owner); /* only of a stream */
    void *owner;
    struct gf_circuit_terms terms;
    bool is_created;  /* the other end knows the number */
    bool has_begun;   /* ... and this owner's terms */
    bool is_finished; /* FINISH follows `out` */
    bool is_held;
    bool is_opening;               /* a stream, before its first grant */
    struct gf_timer patience;      /* runs while such a one has an owner */
    struct gf_relay_credit credit; /* without a limit, unless it is a stream */
    struct gf_chain out;
    struct gf_resp_scanner scanner;
    struct gf_buf in; /* the beginning of a reply */
};

struct gf_circuit_terms gf_circuit_terms_of(const struct gf_conn *conn)
{
    return (struct gf_circuit_terms){
        .client = conn->session.id,
        .user = conn->session.user,
        .version = conn->worker->directory->map.version,
        .db = conn->session.db,
        .flags = (conn->session.resp == 3 ? GF_CIRCUIT_RESP3 : 0) |
                 (conn->session.no_touch ? GF_CIRCUIT_NO_TOUCH : 0) |
                 (conn->session.imports ? GF_CIRCUIT_IMPORTS : 0) |
                 (conn->tracks ? GF_CIRCUIT_TRACKS : 0),
    };
}

static void requests_put(struct gf_circuit *circuit, struct gf_chain *out)
{
    size_t size = gf_chain_size(&circuit->out);
    size_t most =
        circuit->credit.own < GF_RELAY_PIECE_MAX ? circuit->credit.own : GF_RELAY_PIECE_MAX;
    size_t left = size = size < most ? size : most;

    if (size == 0)
        return;
    circuit->credit.own -= size;
    gf_relay_put_header(out, GF_RELAY_REQUESTS, circuit->number, size);
    gf_chain_seal(&circuit->out);
    for (const struct gf_chunk *chunk = circuit->out.first; left > 0; chunk = chunk->next) {
        struct gf_bytes bytes = gf_chunk_bytes(chunk);

        bytes.size = bytes.size < left ? bytes.size : left;
        gf_chain_append(out, bytes);
        left -= bytes.size;
    }
    gf_chain_consume(&circuit->out, size);
    if (gf_chain_empty(&circuit->out) && circuit->writable)
        circuit->writable(circuit->owner);
}

static bool circuit_send(struct gf_relay_sender *sender, struct gf_chain *out)
{
    struct gf_circuit *circuit = gf_container(sender, struct gf_circuit, sender);

    if (!circuit->has_begun) {
        gf_relay_put_header(out, circuit->is_created ? GF_RELAY_REUSE : GF_RELAY_CREATE,
                            circuit->number, GF_RELAY_TERMS_SIZE);
        gf_relay_put_terms(out, &circuit->terms);
        circuit->is_created = circuit->has_begun = true;
    }
    requests_put(circuit, out);
    if (!gf_chain_empty(&circuit->out))
        return circuit->credit.own > 0;
    if (circuit->is_finished)
        gf_relay_put_header(out, GF_RELAY_FINISH, circuit->number, 0);
    return false;
}

static struct gf_circuit *circuit_create(struct gf_relay *relay)
{
    struct gf_circuit *circuit = gf_alloc(GF_MEMORY_OTHER, sizeof(*circuit));

    while (gf_relay_table_find(&relay->circuits, relay->free_number))
        relay->free_number++;
    *circuit = (struct gf_circuit){
        .sender.send = circuit_send,
        .relay = relay,
        .number = relay->free_number++,
        .credit.own = UINT64_MAX,
    };
    gf_relay_table_set(&relay->circuits, circuit->number, circuit);
    return circuit;
}

static void circuit_destroy(struct gf_circuit *circuit)
{
    struct gf_relay *relay = circuit->relay;

    if (!gf_link_is_free(&circuit->idle_link)) {
        gf_list_remove(&circuit->idle_link);
        relay->idle_count--;
    }
    gf_timer_stop(relay->worker->core, &circuit->patience);
    gf_relay_withdraw(&circuit->sender);
    gf_relay_table_set(&relay->circuits, circuit->number, NULL);
    if (circuit->number < relay->free_number)
        relay->free_number = circuit->number;
    gf_chain_clear(&circuit->out);
    gf_buf_deinit(&circuit->in);
    gf_free(GF_MEMORY_OTHER, circuit);
}

void gf_circuit_own(struct gf_circuit *circuit, const struct gf_circuit_hooks *hooks, void *owner)
{
    circuit->hooks = *hooks;
    circuit->owner = owner;
}

struct gf_circuit *gf_circuit_open(struct gf_relay *relay, const struct gf_circuit_terms *terms,
                                   const struct gf_circuit_hooks *hooks, void *owner)
{
    struct gf_link *idle = gf_list_pop_front(&relay->idle);
    struct gf_circuit *circuit =
        idle ? gf_container(idle, struct gf_circuit, idle_link) : circuit_create(relay);

    relay->idle_count -= idle != NULL;
    gf_circuit_own(circuit, hooks, owner);
    circuit->terms = *terms;
    circuit->has_begun = false;
    (void)gf_circuit_out(circuit);
    return circuit;
}

struct gf_circuit *gf_circuit_ask(struct gf_relay *relay, const struct gf_circuit_terms *terms,
                                  void (*answered)(void *owner, struct gf_bytes reply), void *owner)
{
    return gf_circuit_open(relay, terms, &(struct gf_circuit_hooks){.replied = answered}, owner);
}

static bool has_owner(const struct gf_circuit *circuit)
{
    return circuit->hooks.replied != NULL;
}

static void reply_tell(struct gf_circuit *circuit, struct gf_bytes reply)
{
    struct gf_circuit_hooks hooks = circuit->hooks;
    void *owner = circuit->owner;

    if (!hooks.ended)
        gf_circuit_release(circuit);
    hooks.replied(owner, reply);
}

static void end_tell(struct gf_circuit_hooks hooks, void *owner, bool may_have_run)
{
    if (hooks.ended)
        hooks.ended(owner, may_have_run);
    else if (hooks.replied)
        hooks.replied(owner, GF_BYTES(""));
}

/* Ends it from this side. The frames of the relay are intact, so its other circuits go on. */
static void circuit_abort(struct gf_circuit *circuit)
{
    struct gf_circuit_hooks hooks = circuit->hooks;
    void *owner = circuit->owner;

    gf_circuit_close(circuit);
    end_tell(hooks, owner, true);
}

/* The connection may be dead, or its node may only pause. So the streams that are open keep it, and
 * the next one gets a new relay. */
static void patience_fired(struct gf_timer *timer)
{
    struct gf_circuit *circuit = gf_container(timer, struct gf_circuit, patience);
    struct gf_relay *relay = circuit->relay;

    if (gf_relay_is_hung(relay)) {
        gf_relay_retire(relay);
        circuit_abort(circuit);
        return;
    }
    gf_relay_probe(relay);
    gf_timer_start(relay->worker->core, timer, relay->worker->peers->patience_ns);
}

struct gf_circuit *gf_circuit_open_stream(struct gf_relay *relay,
                                          const struct gf_circuit_hooks *hooks,
                                          void (*writable)(void *owner), void *owner)
{
    struct gf_circuit *circuit =
        gf_circuit_open(relay, &(struct gf_circuit_terms){0}, hooks, owner);

    GF_ASSERT(gf_relay_has_streams(relay) && !circuit->is_created);
    circuit->writable = writable;
    circuit->credit = (struct gf_relay_credit){.peer = GF_RELAY_GRANT_SIZE};
    circuit->is_opening = true;
    circuit->patience.fired = patience_fired;
    gf_relay_probe(relay);
    gf_timer_start(relay->worker->core, &circuit->patience, relay->worker->peers->patience_ns);
    return circuit;
}

struct gf_chain *gf_circuit_out(struct gf_circuit *circuit)
{
    struct gf_relay *relay = circuit->relay;

    gf_relay_offer(relay, &circuit->sender);
    gf_core_defer_once(relay->worker->core, GF_PHASE_SEND, &relay->pump);
    return &circuit->out;
}

size_t gf_circuit_unsent(const struct gf_circuit *circuit)
{
    return gf_chain_size(&circuit->out);
}

void gf_circuit_hold(struct gf_circuit *circuit, bool holds)
{
    GF_ASSERT(gf_relay_has_streams(circuit->relay) && circuit->is_created);
    circuit->is_held = holds;
    if (!holds)
        gf_relay_grant(circuit->relay, circuit->number, &circuit->credit);
}

uint32_t gf_circuit_number(const struct gf_circuit *circuit)
{
    return circuit->number;
}

void gf_circuit_finish(struct gf_circuit *circuit)
{
    if (!circuit->is_finished)
        (void)gf_circuit_out(circuit);
    circuit->is_finished = true;
}

void gf_circuit_close(struct gf_circuit *circuit)
{
    if (!circuit)
        return;
    if (!circuit->is_created) {
        circuit_destroy(circuit);
        return;
    }
    circuit->hooks = (struct gf_circuit_hooks){0};
    gf_timer_stop(circuit->relay->worker->core, &circuit->patience);
    gf_relay_withdraw(&circuit->sender);
    gf_chain_clear(&circuit->out);
    gf_relay_signal(circuit->relay, GF_RELAY_CLOSE, circuit->number);
}

void gf_circuit_release(struct gf_circuit *circuit)
{
    struct gf_relay *relay = circuit->relay;

    if (relay->idle_count == IDLE_MAX || circuit->is_finished || !circuit->has_begun ||
        !gf_chain_empty(&circuit->out) || circuit->in.size > 0) {
        gf_circuit_close(circuit);
        return;
    }
    circuit->hooks = (struct gf_circuit_hooks){0};
    gf_relay_withdraw(&circuit->sender);
    gf_list_push_front(&relay->idle, &circuit->idle_link);
    relay->idle_count++;
}

/* ---- what arrives ---------------------------------------------------------------------------- */

/* A long string gets room for all of it, so that the buffer does not move while it arrives. Its
 * announced size alone takes no memory. Returns false: the reply is too large. */
static bool reply_keep(struct gf_circuit *circuit, struct gf_bytes bytes)
{
    uint64_t limit = circuit->relay->worker->output_limits[GF_OUTPUT_NORMAL].hard_size;
    uint64_t size = circuit->in.size + bytes.size;
    uint64_t known_size = size + circuit->scanner.bytes_left;

    if (limit != 0 && known_size > limit && known_size > OWN_REPLY_SIZE_MAX)
        return false;
    if (circuit->scanner.bytes_left > 0 && known_size / AHEAD_FACTOR <= size)
        (void)gf_buf_try_reserve(&circuit->in, known_size - circuit->in.size + strlen("\r\n"));
    return gf_buf_append(&circuit->in, bytes) == GF_OK;
}

static void reply_refuse(struct gf_circuit *circuit)
{
    gf_incident_log(circuit->relay->worker, GF_INCIDENT_PEER, "cluster: a reply of a node is %s",
                    circuit->scanner.is_broken ? "malformed" : "too large");
    gf_buf_deinit(&circuit->in);
    circuit_abort(circuit);
}

/* The circuit stays until the other end has answered its CLOSE. */
static const char *stream_receive(struct gf_circuit *circuit, struct gf_bytes bytes)
{
    if (bytes.size > circuit->credit.peer)
        return "it sends without credit";
    circuit->credit.peer -= bytes.size;
    if (has_owner(circuit) && circuit->is_opening)
        circuit_abort(circuit); /* it speaks out of turn */
    else if (has_owner(circuit))
        reply_tell(circuit, bytes);
    if (has_owner(circuit) && !circuit->is_held)
        gf_relay_grant(circuit->relay, circuit->number, &circuit->credit);
    return NULL;
}

void gf_circuit_granted(struct gf_relay *relay, uint32_t number)
{
    struct gf_circuit *circuit = gf_relay_table_find(&relay->circuits, number);

    if (!circuit || !circuit->is_created || !has_owner(circuit))
        return;
    circuit->is_opening = false;
    gf_timer_stop(relay->worker->core, &circuit->patience);
    circuit->credit.own += GF_RELAY_GRANT_SIZE;
    if (gf_chain_empty(&circuit->out))
        circuit->writable(circuit->owner);
    else
        (void)gf_circuit_out(circuit);
}

const char *gf_circuit_receive(struct gf_relay *relay, uint32_t number, struct gf_bytes bytes)
{
    struct gf_circuit *circuit = gf_relay_table_find(&relay->circuits, number);

    if (!circuit || !circuit->is_created)
        return "it answers on a circuit that does not exist";
    if (gf_relay_has_streams(relay))
        return stream_receive(circuit, bytes);
    while (bytes.size > 0 && has_owner(circuit) && circuit->has_begun) {
        size_t size = gf_resp_scan(&circuit->scanner, bytes);
        struct gf_bytes piece = {.data = bytes.data, .size = size > 0 ? size : bytes.size};
        struct gf_buf whole;

        bytes = (struct gf_bytes){.data = bytes.data + piece.size, .size = bytes.size - piece.size};
        if (circuit->scanner.is_broken ||
            ((size == 0 || circuit->in.size > 0) && !reply_keep(circuit, piece))) {
            reply_refuse(circuit);
            break;
        }
        if (size == 0)
            break;
        whole = circuit->in;
        circuit->in = (struct gf_buf){0};
        reply_tell(circuit, whole.size > 0 ? gf_buf_bytes(&whole) : piece);
        gf_buf_deinit(&whole);
    }
    return NULL;
}

void gf_circuit_closed(struct gf_relay *relay, uint32_t number, bool may_have_run)
{
    struct gf_circuit *circuit = gf_relay_table_find(&relay->circuits, number);
    struct gf_circuit_hooks hooks;
    void *owner;

    if (!circuit)
        return;
    hooks = circuit->hooks;
    owner = circuit->owner;
    may_have_run = may_have_run && circuit->has_begun;
    circuit_destroy(circuit);
    end_tell(hooks, owner, may_have_run);
}
