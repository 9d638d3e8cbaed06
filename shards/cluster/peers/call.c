/* Calls a peer. With coroutines this would be:
 *
 *     await a free place;                      // QUEUED
 *     await connect();                         // CONNECTING
 *     await the opening;                       // GREETING
 *     send(CALL);  await ANSWER;               // PROVING
 *     if (client or line) await release of the socket;
 *
 * One timer limits all of it. A call that ends while it connects is freed when the connect is over.
 */
#include "shards/cluster/peers/call.h"

#include "shards/cluster/peers/card.h"
#include "shards/cluster/peers/host.h"
#include "shards/cluster/peers/opening.h"
#include "shards/cluster/peers/peers.h"
#include "shards/cluster/peers/recall.h"

#define ACTIVE_MAX 32 /* calls to one seat; more would crowd its door */

enum call_state { CALL_QUEUED, CALL_CONNECTING, CALL_GREETING, CALL_PROVING, CALL_ENDED };

struct gf_call {
    struct gf_peers *peers;
    struct gf_link link; /* in gf_calls.queued or .active */
    enum call_state state;
    struct gf_intent intent;
    void (*done)(void *owner, const struct gf_call_result *result);
    void *owner;
    struct gf_timer timer;
    const char *why; /* it fails when the timer fires; NULL: it is under way */
    struct gf_op connect;
    struct gf_wire *wire;
    struct gf_opening opening;
};

static void call_free(struct gf_call *call)
{
    call->peers->busy_count--;
    gf_free(GF_MEMORY_OTHER, call);
}

static void call_fail_soon(struct gf_call *call, const char *why)
{
    call->why = why;
    gf_timer_start(call->peers->core, &call->timer, 0);
}

const char *gf_call_obstacle(const struct gf_peers *peers, const char *ip)
{
    if (peers->has_left)
        return "this node is stopping";
    if (!ip[0])
        return "its name has no address";
    if (!peers->identity->has_secret && !gf_host_is_loopback(ip))
        return "its address needs a cluster-secret-file";
    return NULL;
}

bool gf_call_is_moving_up(const struct gf_call *call)
{
    return call->state == CALL_QUEUED &&
           call->peers->core->now_ns < call->peers->calls[call->intent.seat].moves_until_ns;
}

static void calls_advance(struct gf_peers *peers, uint32_t seat)
{
    struct gf_driver *driver = peers->core->driver;
    struct gf_calls *calls = &peers->calls[seat];
    const char *ip = peers->contacts[seat].ip;
    const char *why = gf_call_obstacle(peers, ip);

    while (calls->active_count < ACTIVE_MAX && !gf_list_empty(&calls->queued)) {
        struct gf_call *call =
            gf_container(gf_list_pop_front(&calls->queued), struct gf_call, link);

        if (why) {
            call_fail_soon(call, why);
            continue;
        }
        if (gf_call_is_moving_up(call))
            gf_timer_start(peers->core, &call->timer, peers->patience_ns);
        call->state = CALL_CONNECTING;
        gf_list_push_back(&calls->active, &call->link);
        calls->active_count++;
        driver->ops->connect(driver, ip, gf_peers_name(peers, seat)->port, &call->connect);
    }
}

void gf_call_cancel(struct gf_call *call)
{
    struct gf_driver *driver;

    if (!call)
        return;
    driver = call->peers->core->driver;
    gf_timer_stop(call->peers->core, &call->timer);
    gf_wire_close(call->wire);
    if (!gf_link_is_free(&call->link))
        gf_list_remove(&call->link);
    if (call->state != CALL_QUEUED)
        call->peers->calls[call->intent.seat].active_count--;
    calls_advance(call->peers, call->intent.seat);
    if (call->state != CALL_CONNECTING) {
        call_free(call);
        return;
    }
    call->state = CALL_ENDED;
    if (driver->ops->connect_stop)
        driver->ops->connect_stop(driver, &call->connect);
}

static void call_end(struct gf_call *call, struct gf_call_result result)
{
    void (*done)(void *owner, const struct gf_call_result *result) = call->done;
    void *owner = call->owner;
    bool is_for_clients =
        call->intent.purpose == GF_PURPOSE_CLIENT || call->intent.purpose == GF_PURPOSE_RELAY;

    if (!result.why)
        call->wire = NULL;
    else if (is_for_clients && !result.card)
        gf_recall_soon(call->peers, call->intent.seat);
    gf_call_cancel(call);
    done(owner, &result);
}

static void call_broken(void *owner, const char *why)
{
    call_end(owner, (struct gf_call_result){.why = why});
}

static void call_released(void *owner, struct gf_socket socket)
{
    struct gf_call *call = owner;
    struct gf_peers *peers = call->peers;

    peers->calls[call->intent.seat].moves_until_ns = peers->core->now_ns + peers->patience_ns;
    call_end(call, (struct gf_call_result){.socket = socket});
}

static void call_expired(struct gf_timer *timer)
{
    struct gf_call *call = gf_container(timer, struct gf_call, timer);
    const struct gf_peers *peers = call->peers;

    if (call->why)
        call_broken(call, call->why);
    else if (gf_call_is_moving_up(call) || gf_peers_is_busy(peers->worker, call->intent.seat) ||
             gf_peers_is_busy(peers->worker, peers->charter->seat))
        gf_timer_start(peers->core, timer, peers->patience_ns);
    else
        call_broken(call, "it does not answer");
}

static const char *call_take_opening(struct gf_call *call, const struct gf_frame *frame)
{
    const char *fault = gf_opening_take(&call->opening, call->wire, frame);
    struct gf_card card;

    if (fault || call->opening.state != GF_OPENING_DONE)
        return fault;
    gf_card_init(&card, call->peers, call->wire->socket.handle);
    card.intent = call->intent;
    gf_card_put(gf_wire_out(call->wire), GF_FRAME_CALL, &card, &call->peers->identity->key,
                &call->opening.nonces);
    call->state = CALL_PROVING;
    return NULL;
}

static const char *call_take_answer(struct gf_call *call, const struct gf_frame *frame)
{
    char text[GF_PEER_WHY_MAX];
    enum gf_refusal refusal;
    struct gf_card card;
    int error = gf_card_parse(&card, frame, &call->peers->identity->key, &call->opening.nonces);

    if (error != GF_OK)
        return error == GF_EACCES ? "it does not know the secret" : "its answer is malformed";
    refusal = card.refusal != GF_REFUSAL_NONE ? card.refusal : gf_card_judge(&card, call->peers);
    if (refusal == GF_REFUSAL_NONE && card.membership.charter.seat != call->intent.seat)
        refusal = GF_REFUSAL_OTHER_SEAT;
    if (refusal != GF_REFUSAL_NONE)
        call_end(call, (struct gf_call_result){.why = gf_card_explain(&card, refusal, text),
                                               .lasts = gf_refusal_lasts(refusal),
                                               .card = &card});
    else if (call->intent.purpose == GF_PURPOSE_CLIENT || call->intent.purpose == GF_PURPOSE_LINE)
        gf_wire_release(call->wire);
    else
        call_end(call, (struct gf_call_result){.card = &card, .wire = call->wire});
    return NULL;
}

static const char *call_take_frame(void *owner, const struct gf_frame *frame)
{
    struct gf_call *call = owner;
    const char *why = gf_opening_refusal(call->peers->identity, frame);

    if (why || frame->kind == GF_FRAME_DENIED) {
        call_end(call,
                 (struct gf_call_result){.why = why ? why : "the secrets differ", .lasts = true});
        return NULL;
    }
    if (call->state == CALL_GREETING)
        return call_take_opening(call, frame);
    return frame->kind == GF_FRAME_ANSWER ? call_take_answer(call, frame) : "it speaks out of turn";
}

static const struct gf_wire_hooks call_hooks = {
    .frame = call_take_frame,
    .broken = call_broken,
    .released = call_released,
};

static void call_connect_done(struct gf_op *op, int result)
{
    struct gf_call *call = gf_container(op, struct gf_call, connect);

    call->wire =
        result >= 0 ? gf_wire_open(call->peers, (struct gf_socket){.handle = result}) : NULL;
    if (call->state == CALL_ENDED) {
        gf_wire_close(call->wire);
        call_free(call);
        return;
    }
    call->state = CALL_GREETING;
    if (!call->wire) {
        call_broken(call, result == GF_EMFILE ? gf_error_text(result) : "it takes no connection");
        return;
    }
    gf_wire_own(call->wire, &call_hooks, call);
    gf_opening_greet(&call->opening, call->wire);
}

struct gf_call *gf_call_start(struct gf_peers *peers, const struct gf_intent *intent,
                              void (*done)(void *owner, const struct gf_call_result *result),
                              void *owner)
{
    struct gf_call *call = gf_alloc(GF_MEMORY_OTHER, sizeof(*call));

    GF_ASSERT(intent->seat < peers->charter->seats_count);
    *call = (struct gf_call){
        .peers = peers,
        .intent = *intent,
        .done = done,
        .owner = owner,
        .timer.fired = call_expired,
        .connect.done = call_connect_done,
    };
    peers->busy_count++;
    gf_timer_start(peers->core, &call->timer, peers->patience_ns);
    if (intent->purpose == GF_PURPOSE_CLIENT)
        gf_list_push_back(&peers->calls[intent->seat].queued, &call->link);
    else
        gf_list_push_front(&peers->calls[intent->seat].queued, &call->link);
    calls_advance(peers, intent->seat);
    return call;
}

bool gf_call_awaits_answer(const struct gf_call *call)
{
    return call->state == CALL_PROVING;
}

void gf_calls_leave(struct gf_peers *peers)
{
    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++) {
        const struct gf_list *active = &peers->calls[seat].active;

        for (struct gf_link *at = gf_list_peek_front(active); at; at = gf_list_next(active, at))
            call_fail_soon(gf_container(at, struct gf_call, link), "this node is stopping");
    }
}
