/* Calls a peer. With coroutines this would be:
 *
 *     await connect();                               // CONNECTING
 *     await the opening;                             // OPENING
 *     send(card or greeting);  await the answer;     // PROVING
 *
 * One timer limits all of it. A call that ends while it connects is freed when the connect is over.
 */
#include "shards/cluster/peers/call.h"

#include "shards/base/partitions/release.h"
#include "shards/cluster/peers/card.h"
#include "shards/cluster/peers/greeting.h"
#include "shards/cluster/peers/host.h"
#include "shards/cluster/peers/opening.h"
#include "shards/cluster/peers/peers.h"
#include "shards/cluster/peers/recall.h"
#include "shards/cluster/peers/twins.h"
#include "shards/cluster/peers/version.h"

enum call_state {
    CALL_NEW,        /* it has no socket */
    CALL_CONNECTING, /* the driver has `connect` */
    CALL_OPENING,    /* the nodes exchange nonces, and begin TLS */
    CALL_PROVING,    /* this node has sent its proof */
    CALL_CANCELED,   /* it has no owner, but the driver still has `connect` */
};

/* The frames that follow the opening. */
struct handshake {
    void (*put_call)(struct gf_peer_call *call);
    enum gf_frame_kind answer;
    const char *(*take_answer)(struct gf_peer_call *call, const struct gf_frame *frame);
    const char *denial; /* what a DENIED means */
};

struct gf_peer_call {
    struct gf_peers *peers;
    const struct handshake *handshake;
    struct gf_link link; /* of a call by seat, in gf_peers.seat_calls, unless it is NEW */
    enum call_state state;
    struct gf_callee callee;
    void (*done)(void *owner, const struct gf_peer_call_result *result);
    void *owner;
    struct gf_timer timer;
    const char *why; /* it fails when the timer fires; NULL: it is under way */
    struct gf_op connect;
    struct gf_wire *wire;
    struct gf_opening opening;
};

static void call_move(struct gf_peer_call *call, enum call_state from, enum call_state to)
{
    GF_ASSERT(call->state == from);
    call->state = to;
}

static void call_free(struct gf_peer_call *call)
{
    call->peers->busy_count--;
    gf_free(GF_MEMORY_OTHER, call);
}

static void call_fail_soon(struct gf_peer_call *call, const char *why)
{
    call->why = why;
    gf_timer_start(call->peers->core, &call->timer, 0);
}

/* Why this address cannot be called; or NULL. */
static const char *obstacle_find(const struct gf_peers *peers, const char *ip)
{
    if (peers->has_left)
        return "this node is stopping";
    if (!ip[0])
        return "its name has no address";
    if (!peers->identity->has_secret && !gf_host_is_loopback(ip))
        return "its address needs a cluster-secret-file";
    return NULL;
}

static void call_connect(struct gf_peer_call *call, const char *ip, uint16_t port)
{
    struct gf_core *core = call->peers->core;
    const char *why = obstacle_find(call->peers, ip);

    if (why) {
        call_fail_soon(call, why);
        return;
    }
    call_move(call, CALL_NEW, CALL_CONNECTING);
    if (!call->callee.ip)
        gf_list_push_back(&call->peers->seat_calls, &call->link);
    core->driver->ops->connect(core->driver, ip, port, &call->connect);
}

/* ---- the end --------------------------------------------------------------------------------- */

void gf_peer_call_cancel(struct gf_peer_call *call)
{
    struct gf_driver *driver;

    if (!call)
        return;
    driver = call->peers->core->driver;
    gf_timer_stop(call->peers->core, &call->timer);
    gf_wire_close(call->wire);
    if (!gf_link_is_free(&call->link))
        gf_list_remove(&call->link);
    if (call->state != CALL_CONNECTING) {
        call_free(call);
        return;
    }
    call_move(call, CALL_CONNECTING, CALL_CANCELED);
    if (driver->ops->connect_stop)
        driver->ops->connect_stop(driver, &call->connect);
}

static void call_end(struct gf_peer_call *call, struct gf_peer_call_result result)
{
    void (*done)(void *owner, const struct gf_peer_call_result *result) = call->done;
    void *owner = call->owner;
    bool is_for_clients = call->callee.purpose == GF_PURPOSE_RELAY;

    if (!result.why)
        call->wire = NULL;
    else if (!call->callee.ip && is_for_clients && !result.card)
        gf_recall_soon(call->peers, call->callee.seat);
    if (result.card || result.membership)
        gf_twins_hear_answer(call->peers,
                             result.card ? &result.card->membership : result.membership);
    gf_peer_call_cancel(call);
    done(owner, &result);
}

static void call_broken(void *owner, const char *why)
{
    call_end(owner, (struct gf_peer_call_result){.why = why});
}

static bool call_is_excused(const struct gf_peer_call *call)
{
    const struct gf_peers *peers = call->peers;

    return !call->callee.ip && (gf_peers_is_busy(peers->worker, call->callee.seat) ||
                                gf_peers_is_busy(peers->worker, peers->charter->seat));
}

static void call_expired(struct gf_timer *timer)
{
    struct gf_peer_call *call = gf_container(timer, struct gf_peer_call, timer);

    if (call->why)
        call_broken(call, call->why);
    else if (call_is_excused(call))
        gf_timer_start(call->peers->core, timer, call->peers->patience_ns);
    else
        call_broken(call, "it does not answer");
}

/* ---- the two handshakes ---------------------------------------------------------------------- */

static void card_put(struct gf_peer_call *call)
{
    const struct gf_callee *callee = &call->callee;
    struct gf_card card;

    gf_card_init(&card, call->peers, call->wire->socket.handle);
    card.intent = (struct gf_intent){.purpose = callee->purpose,
                                     .seat = callee->seat,
                                     .core = callee->core,
                                     .token = callee->token};
    gf_card_put(gf_wire_out(call->wire), GF_FRAME_CALL, &card, &call->peers->identity->key,
                &call->opening.nonces);
}

static const char *card_take_answer(struct gf_peer_call *call, const struct gf_frame *frame)
{
    char text[GF_PEER_WHY_MAX];
    enum gf_refusal refusal;
    struct gf_card card;
    int error = gf_card_parse(&card, frame, &call->peers->identity->key, &call->opening.nonces);

    if (error != GF_OK)
        return error == GF_EACCES ? "it does not know the secret" : "its answer is malformed";
    refusal = card.refusal != GF_REFUSAL_NONE ? card.refusal : gf_card_judge(&card, call->peers);
    if (refusal == GF_REFUSAL_NONE && card.membership.charter.seat != call->callee.seat)
        refusal = GF_REFUSAL_OTHER_SEAT;
    if (refusal != GF_REFUSAL_NONE)
        call_end(call, (struct gf_peer_call_result){.why = gf_card_explain(&card, refusal, text),
                                                    .lasts = gf_refusal_lasts(refusal),
                                                    .card = &card});
    else
        call_end(call, (struct gf_peer_call_result){.card = &card, .wire = call->wire});
    return NULL;
}

static void greeting_put(struct gf_peer_call *call)
{
    gf_greeting_put(call->wire, &call->callee, &call->opening.nonces);
}

static const char *greeting_explain(const struct gf_peer_call *call,
                                    const struct gf_membership *other)
{
    if (other->charter.cluster == 0)
        return "it belongs to no cluster yet";
    if (other->charter.cluster != call->peers->charter->cluster)
        return "it belongs to another cluster; keep this node's directory, which may have the last "
               "copies of its data";
    return "another node has that address now";
}

static const char *greeting_take_answer(struct gf_peer_call *call, const struct gf_frame *frame)
{
    struct gf_membership other;
    struct gf_bytes body;

    if (gf_frame_verify(frame, &call->peers->identity->key, &call->opening.nonces, &body) != GF_OK)
        return "it does not know the secret";
    if (body.size == 0 ||
        !gf_membership_parse(&other, (struct gf_bytes){body.data + 1, body.size - 1}))
        return "it belongs to no cluster yet";
    if (other.charter.cluster != 0 && gf_version_is_outdated(call->peers, other.version))
        return "its cluster's version is too old; if that lasts, " GF_RELEASE_ADVICE;
    if (body.data[0])
        call_end(call, (struct gf_peer_call_result){.membership = &other, .wire = call->wire});
    else
        call_end(call, (struct gf_peer_call_result){.why = greeting_explain(call, &other),
                                                    .is_refused = true,
                                                    .membership = &other});
    return NULL;
}

static const struct handshake by_seat = {
    .put_call = card_put,
    .answer = GF_FRAME_ANSWER,
    .take_answer = card_take_answer,
    .denial = "the secrets differ",
};

static const struct handshake by_address = {
    .put_call = greeting_put,
    .answer = GF_FRAME_RELAY_ANSWER,
    .take_answer = greeting_take_answer,
    .denial = "the secrets differ, or its release cannot spread",
};

/* ---- the connection -------------------------------------------------------------------------- */

static const char *call_take_opening(struct gf_peer_call *call, const struct gf_frame *frame)
{
    const char *fault = gf_opening_take(&call->opening, call->wire, frame);

    if (fault || call->opening.state != GF_OPENING_DONE)
        return fault;
    call_move(call, CALL_OPENING, CALL_PROVING);
    call->handshake->put_call(call);
    return NULL;
}

static const char *call_take_frame(void *owner, const struct gf_frame *frame)
{
    struct gf_peer_call *call = owner;
    const char *why = gf_opening_refusal(call->peers->identity, frame);

    if (why || frame->kind == GF_FRAME_DENIED) {
        call_end(call, (struct gf_peer_call_result){.why = why ? why : call->handshake->denial,
                                                    .lasts = true});
        return NULL;
    }
    if (call->state == CALL_OPENING)
        return call_take_opening(call, frame);
    if (frame->kind != call->handshake->answer)
        return "it speaks out of turn";
    return call->handshake->take_answer(call, frame);
}

static const struct gf_wire_hooks call_hooks = {
    .frame = call_take_frame,
    .broken = call_broken,
};

static void call_connect_done(struct gf_op *op, int result)
{
    struct gf_peer_call *call = gf_container(op, struct gf_peer_call, connect);

    call->wire =
        result >= 0 ? gf_wire_open(call->peers, (struct gf_socket){.handle = result}) : NULL;
    if (call->state == CALL_CANCELED) {
        gf_wire_close(call->wire);
        call_free(call);
        return;
    }
    call_move(call, CALL_CONNECTING, CALL_OPENING);
    if (result == GF_EMFILE) {
        call_broken(call, gf_error_text(result));
    } else if (!call->wire) {
        call_end(call,
                 (struct gf_peer_call_result){.why = "it takes no connection", .is_refused = true});
    } else {
        gf_wire_own(call->wire, &call_hooks, call);
        gf_opening_greet(&call->opening, call->wire);
    }
}

struct gf_peer_call *
gf_peer_call_start(struct gf_peers *peers, const struct gf_callee *callee,
                   void (*done)(void *owner, const struct gf_peer_call_result *result), void *owner)
{
    struct gf_peer_call *call = gf_alloc(GF_MEMORY_OTHER, sizeof(*call));

    *call = (struct gf_peer_call){
        .peers = peers,
        .handshake = callee->ip ? &by_address : &by_seat,
        .callee = *callee,
        .done = done,
        .owner = owner,
        .timer.fired = call_expired,
        .connect.done = call_connect_done,
    };
    GF_ASSERT(callee->ip || callee->seat < peers->charter->seats_count);
    peers->busy_count++;
    gf_timer_start(peers->core, &call->timer, peers->patience_ns);
    if (callee->ip)
        call_connect(call, callee->ip, callee->port);
    else
        call_connect(call, peers->contacts[callee->seat].ip,
                     gf_peers_name(peers, callee->seat)->port);
    return call;
}

bool gf_peer_call_awaits_answer(const struct gf_peer_call *call)
{
    return call->state == CALL_PROVING;
}

void gf_peer_calls_leave(struct gf_peers *peers)
{
    const struct gf_list *calls = &peers->seat_calls;

    for (struct gf_link *at = gf_list_peek_front(calls); at; at = gf_list_next(calls, at))
        call_fail_soon(gf_container(at, struct gf_peer_call, link), "this node is stopping");
}
