/* A stream that is a circuit. See stream.h. */
#include "shards/cluster/transport/stream.h"

#include "core/alloc.h"
#include "shards/cluster/peers/state.h"
#include "shards/cluster/transport/state.h"
#include "shards/worker.h"

#define RELAYS_VERSION 3u /* of a release that takes relays from the other seats */

struct relayed {
    struct gf_stream stream;
    struct gf_relay *relay;     /* it outlives its circuits */
    struct gf_circuit *circuit; /* owned */
    struct gf_timer patience;   /* until it opens */
};

static struct relayed *relayed_of(const struct gf_stream *stream)
{
    return gf_container(stream, struct relayed, stream);
}

static struct gf_chain *relayed_out(struct gf_stream *stream)
{
    return gf_circuit_out(relayed_of(stream)->circuit);
}

static size_t relayed_unsent(const struct gf_stream *stream)
{
    return gf_circuit_unsent(relayed_of(stream)->circuit);
}

static void relayed_hold(struct gf_stream *stream, bool holds)
{
    gf_circuit_hold(relayed_of(stream)->circuit, holds);
}

static void relayed_close(struct gf_stream *stream)
{
    struct relayed *it = relayed_of(stream);

    gf_timer_stop(stream->worker->core, &it->patience);
    gf_circuit_close(it->circuit);
    gf_free(GF_MEMORY_OTHER, it);
}

static const struct gf_stream_ops relayed_ops = {
    .out = relayed_out, .unsent = relayed_unsent, .hold = relayed_hold, .close = relayed_close};

static void relayed_end(struct relayed *it)
{
    struct gf_stream stream = it->stream;

    relayed_close(&it->stream);
    stream.hooks->ended(stream.owner);
}

/* ---- what the circuit tells ------------------------------------------------------------------ */

static void circuit_writable(void *owner)
{
    struct relayed *it = owner;

    gf_timer_stop(it->stream.worker->core, &it->patience);
    it->stream.is_open = true;
    it->stream.hooks->writable(it->stream.owner);
}

static void circuit_replied(void *owner, struct gf_bytes bytes)
{
    struct relayed *it = owner;

    if (it->stream.is_open)
        it->stream.hooks->received(it->stream.owner, bytes);
    else
        relayed_end(it); /* it speaks out of turn */
}

static void circuit_ended(void *owner, bool may_have_run)
{
    struct relayed *it = owner;

    (void)may_have_run; /* whatever was sent may have */
    it->circuit = NULL;
    relayed_end(it);
}

static const struct gf_circuit_hooks circuit_hooks = {circuit_replied, circuit_ended};

/* The connection may be dead, or its node may only pause. So the streams that are open keep it, and
 * the next one gets a new relay. */
static void patience_fired(struct gf_timer *timer)
{
    struct relayed *it = gf_container(timer, struct relayed, patience);
    const struct gf_worker *worker = it->stream.worker;

    if (!gf_relay_is_hung(it->relay)) {
        gf_relay_probe(it->relay);
        gf_timer_start(worker->core, timer, worker->peers->patience_ns);
        return;
    }
    gf_relay_retire(it->relay);
    relayed_end(it);
}

struct gf_stream *gf_stream_open(struct gf_worker *worker, uint32_t seat,
                                 const struct gf_stream_hooks *hooks, void *owner)
{
    struct relayed *it;

    if (worker->view.seats[seat].speaks < RELAYS_VERSION)
        return gf_stream_open_v2(worker, seat, hooks, owner);
    it = gf_alloc(GF_MEMORY_OTHER, sizeof(*it));
    *it = (struct relayed){
        .stream = {.ops = &relayed_ops, .worker = worker, .hooks = hooks, .owner = owner},
        .relay = gf_relay_to_seat(worker, seat),
        .patience.fired = patience_fired,
    };
    it->circuit = gf_circuit_open_stream(it->relay, &circuit_hooks, circuit_writable, it);
    gf_relay_probe(it->relay);
    gf_timer_start(worker->core, &it->patience, worker->peers->patience_ns);
    return &it->stream;
}
