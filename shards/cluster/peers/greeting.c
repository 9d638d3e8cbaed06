/* Both sides of a relay's handshake. See greeting.h. */
#include "shards/cluster/peers/greeting.h"

#include <inttypes.h>

#include "shards/base/placement/wire_format.h"
#include "shards/cluster/peers/call.h"
#include "shards/cluster/peers/seats.h"
#include "shards/cluster/peers/state.h"
#include "shards/cluster/peers/welcome.h"
#include "shards/cluster/peers/wire.h"
#include "shards/server.h"
#include "shards/worker.h"

#define RELAY_VERSION 1u   /* of all that nodes say on relays */
#define LINE_MARK 0        /* in the place of a lane's id; an invitation goes on after it */
#define MEMBER_TIMEOUTS 6u /* in which a node without a lease calls every founder again */

struct gf_relay_call {
    struct gf_peers *peers;
    struct gf_relay_call_options options; /* done NULL: it has ended while it connects */
    struct gf_timer timer;
    const char *why; /* it fails when the timer fires */
    bool is_connecting;
    struct gf_op connect;
    struct gf_wire *wire;
    struct gf_opening opening;
};

int gf_greeting_parse(struct gf_greeting *greeting, const struct gf_frame *frame,
                      const struct gf_proof_key *key, const struct gf_nonces *nonces)
{
    struct gf_bytes body;
    struct gf_loader loader;
    int error = gf_frame_verify(frame, key, nonces, &body);

    if (error != GF_OK)
        return error;
    loader = gf_loader_of(body);
    if (gf_load_u64(&loader) != RELAY_VERSION)
        return GF_EINVAL;
    greeting->cluster = gf_load_u64(&loader);
    greeting->from_life = gf_load_u64(&loader);
    greeting->to_life = gf_load_u64(&loader);
    greeting->core = (uint16_t)gf_load_up_to(&loader, GF_CORES_MAX);
    greeting->lane = (struct gf_lane_end){0};
    greeting->is_line = gf_loader_left(&loader) == 1 && *loader.at == LINE_MARK;
    greeting->port = 0;
    greeting->voters_since = 0;
    if (gf_loader_left(&loader) > 1 && *loader.at == LINE_MARK) {
        (void)gf_load_u64(&loader); /* the mark */
        greeting->port = (uint16_t)gf_load_up_to(&loader, UINT16_MAX);
        greeting->voters_since = gf_load_u64(&loader);
        if (greeting->port == 0 || greeting->voters_since == 0 || gf_loader_left(&loader) > 0)
            return GF_EINVAL;
    } else if (gf_loader_left(&loader) > 0 && !greeting->is_line) {
        greeting->lane.id = gf_load_u64(&loader);
        greeting->lane.cores = (uint16_t)gf_load_up_to(&loader, GF_CORES_MAX);
        greeting->lane.core = (uint16_t)gf_load_up_to(&loader, GF_CORES_MAX);
        if (greeting->lane.id == 0 || greeting->lane.core >= greeting->lane.cores)
            return GF_EINVAL;
    }
    return gf_loader_ok(&loader) ? GF_OK : GF_EINVAL;
}

static void founding_put_off(struct gf_peers *peers, uint64_t cluster)
{
    atomic_store(&peers->worker->server->workers[0].peers->founding_ns,
                 peers->core->now_ns + MEMBER_TIMEOUTS * peers->election_ns);
    gf_incident_log(
        peers->worker, GF_INCIDENT_PEER,
        "cluster: a node of cluster %" PRIu64 " calls, so no new cluster forms; give "
        "the founders their directories back, or run gofish-cluster recover --force on that node",
        cluster);
}

/* Only a call to a founder names no life. */
static void stranger_hear(struct gf_peers *peers, const struct gf_visit *visit)
{
    if (gf_seats_have_declined(peers, visit->greeting.cluster))
        return;
    if (peers->charter->cluster == 0 && peers->charter->seat == 0)
        founding_put_off(peers, visit->greeting.cluster);
    else if (peers->charter->cluster != 0 && visit->greeting.to_life == 0)
        gf_incident_log(peers->worker, GF_INCIDENT_PEER,
                        "cluster: THERE MAY BE TWO DATABASES: a node at %s takes this one for a "
                        "founder of cluster %" PRIu64 ", whose keys are not here",
                        visit->ip, visit->greeting.cluster);
}

void gf_greeting_answer(struct gf_peers *peers, const struct gf_visit *visit)
{
    const struct gf_greeting *greeting = &visit->greeting;
    struct gf_membership membership = gf_peers_membership(peers);
    struct gf_wire *wire = gf_wire_open(peers, visit->socket);
    bool is_lane = greeting->lane.id != 0;
    void (*take)(struct gf_worker *, struct gf_wire *, uint64_t) =
        greeting->is_line ? peers->accept_line : peers->accept_relay;
    bool accepts = (is_lane ? peers->accept_lane != NULL : take != NULL) && greeting->port == 0 &&
                   greeting->cluster != 0 && greeting->cluster == membership.charter.cluster &&
                   (greeting->to_life == 0 || greeting->to_life == peers->identity->life);
    char body[1 + GF_MEMBERSHIP_TEXT_MAX] = {(char)accepts};
    size_t size =
        1 + (membership.list.count > 0 ? gf_membership_format(&membership, body + 1).size : 0);

    gf_frame_put_proved(gf_wire_out(wire),
                        (struct gf_frame){GF_FRAME_RELAY_ANSWER, {.data = body, .size = size}},
                        visit->key, &visit->opening.nonces);
    if (greeting->port != 0 && peers->seats && gf_seats_hear_invitation(peers, visit))
        atomic_store(&peers->founding_ns,
                     peers->core->now_ns + MEMBER_TIMEOUTS * peers->election_ns);
    else if (greeting->cluster != 0 && greeting->cluster != membership.charter.cluster &&
             !gf_membership_is_cache(&membership))
        stranger_hear(peers, visit);
    if (accepts && is_lane)
        peers->accept_lane(peers->worker, wire, greeting);
    else if (accepts)
        take(peers->worker, wire, greeting->from_life);
    else
        gf_wire_finish(wire);
}

/* ---- the caller ------------------------------------------------------------------------------ */

static void call_free(struct gf_relay_call *call)
{
    call->peers->busy_count--;
    gf_free(GF_MEMORY_OTHER, call);
}

void gf_relay_call_cancel(struct gf_relay_call *call)
{
    struct gf_driver *driver;

    if (!call)
        return;
    driver = call->peers->core->driver;
    gf_timer_stop(call->peers->core, &call->timer);
    gf_wire_close(call->wire);
    call->options.done = NULL;
    if (!call->is_connecting)
        call_free(call);
    else if (driver->ops->connect_stop)
        driver->ops->connect_stop(driver, &call->connect);
}

static void call_end(struct gf_relay_call *call, struct gf_relay_call_result result)
{
    struct gf_relay_call_options options = call->options;

    if (result.wire)
        call->wire = NULL;
    gf_relay_call_cancel(call);
    options.done(options.owner, &result);
}

static void call_broken(void *owner, const char *why)
{
    call_end(owner, (struct gf_relay_call_result){.why = why});
}

static void call_expired(struct gf_timer *timer)
{
    struct gf_relay_call *call = gf_container(timer, struct gf_relay_call, timer);

    call_broken(call, call->why);
}

static void call_greet(struct gf_relay_call *call)
{
    const struct gf_peers *peers = call->peers;
    struct gf_chain chain = {0};
    struct gf_saver saver = {.chain = &chain};
    struct gf_buf body = {0};

    gf_save_u64(&saver, RELAY_VERSION);
    gf_save_u64(&saver, peers->charter->cluster);
    gf_save_u64(&saver, peers->identity->life);
    gf_save_u64(&saver, call->options.to_life);
    gf_save_u64(&saver, call->options.is_lane ? call->options.core : peers->core->id);
    if (call->options.is_lane) {
        gf_save_u64(&saver, peers->charter->id);
        gf_save_u64(&saver, peers->core->count);
        gf_save_u64(&saver, peers->core->id);
    }
    if (call->options.is_line || call->options.is_invitation)
        gf_save_u64(&saver, LINE_MARK);
    if (call->options.is_invitation) {
        gf_save_u64(&saver, gf_settings_main_port(&peers->worker->settings));
        gf_save_u64(&saver, peers->membership.voters_since);
    }
    gf_buf_take_chain(&body, &chain);
    gf_frame_put_proved(gf_wire_out(call->wire),
                        (struct gf_frame){GF_FRAME_RELAY_CALL, gf_buf_bytes(&body)},
                        &peers->identity->key, &call->opening.nonces);
    gf_buf_deinit(&body);
}

static const char *refusal_explain(const struct gf_relay_call *call,
                                   const struct gf_membership *other)
{
    if (other->charter.cluster == 0)
        return "it belongs to no cluster yet";
    if (other->charter.cluster != call->peers->charter->cluster)
        return "it belongs to another cluster; to join that, a node needs an empty directory";
    return "another node has that address now";
}

static const char *call_take_answer(struct gf_relay_call *call, const struct gf_frame *frame)
{
    struct gf_membership membership;
    struct gf_bytes body;

    if (gf_frame_verify(frame, &call->peers->identity->key, &call->opening.nonces, &body) != GF_OK)
        return "it does not know the secret";
    if (body.size == 0 ||
        !gf_membership_parse(&membership, (struct gf_bytes){body.data + 1, body.size - 1}))
        return "it belongs to no cluster yet";
    call_end(call, (struct gf_relay_call_result){.wire = body.data[0] ? call->wire : NULL,
                                                 .why = refusal_explain(call, &membership),
                                                 .membership = &membership,
                                                 .is_refused = !body.data[0]});
    return NULL;
}

static const char *call_take_frame(void *owner, const struct gf_frame *frame)
{
    struct gf_relay_call *call = owner;
    const char *fault = gf_opening_refusal(call->peers->identity, frame);

    if (fault || frame->kind == GF_FRAME_DENIED)
        return fault ? fault : "the secrets differ, or its release cannot spread";
    if (frame->kind == GF_FRAME_RELAY_ANSWER && call->opening.state == GF_OPENING_DONE)
        return call_take_answer(call, frame);
    fault = gf_opening_take(&call->opening, call->wire, frame);
    if (!fault && call->opening.state == GF_OPENING_DONE)
        call_greet(call);
    return fault;
}

static const struct gf_wire_hooks call_hooks = {.frame = call_take_frame, .broken = call_broken};

static void call_connect_done(struct gf_op *op, int result)
{
    struct gf_relay_call *call = gf_container(op, struct gf_relay_call, connect);

    call->is_connecting = false;
    call->wire =
        result >= 0 ? gf_wire_open(call->peers, (struct gf_socket){.handle = result}) : NULL;
    if (!call->options.done) {
        gf_relay_call_cancel(call);
    } else if (result == GF_EMFILE) {
        call_broken(call, gf_error_text(result));
    } else if (!call->wire) {
        call_end(call, (struct gf_relay_call_result){.why = "it takes no connection",
                                                     .is_refused = true});
    } else {
        gf_wire_own(call->wire, &call_hooks, call);
        gf_opening_greet(&call->opening, call->wire);
    }
}

struct gf_relay_call *gf_relay_call_start(struct gf_peers *peers,
                                          const struct gf_relay_call_options *options)
{
    struct gf_relay_call *call = gf_alloc(GF_MEMORY_OTHER, sizeof(*call));
    struct gf_driver *driver = peers->core->driver;
    const char *obstacle = gf_call_obstacle(peers, options->ip);

    *call = (struct gf_relay_call){
        .peers = peers,
        .options = *options,
        .timer.fired = call_expired,
        .why = obstacle ? obstacle : "it does not answer",
        .is_connecting = !obstacle,
        .connect.done = call_connect_done,
    };
    peers->busy_count++;
    gf_timer_start(peers->core, &call->timer, obstacle ? 0 : peers->patience_ns);
    if (!obstacle)
        driver->ops->connect(driver, options->ip, options->port, &call->connect);
    return call;
}
