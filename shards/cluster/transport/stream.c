/* A stream that is a circuit. See stream.h. */
#include "shards/cluster/transport/stream.h"

#include "core/alloc.h"
#include "shards/cluster/peers/state.h"
#include "shards/cluster/transport/state.h"
#include "shards/worker.h"

struct gf_stream {
    struct gf_worker *worker;
    const struct gf_stream_hooks *hooks;
    void *owner;
    bool is_open;
    struct gf_relay *relay;     /* it outlives its circuits */
    struct gf_circuit *circuit; /* owned */
    struct gf_timer patience;   /* until it opens */
};

bool gf_stream_is_open(const struct gf_stream *stream)
{
    return stream->is_open;
}

struct gf_chain *gf_stream_out(struct gf_stream *stream)
{
    GF_ASSERT(stream->is_open);
    return gf_circuit_out(stream->circuit);
}

size_t gf_stream_unsent(const struct gf_stream *stream)
{
    return gf_circuit_unsent(stream->circuit);
}

void gf_stream_hold(struct gf_stream *stream, bool holds)
{
    gf_circuit_hold(stream->circuit, holds);
}

void gf_stream_close(struct gf_stream *stream)
{
    if (!stream)
        return;
    gf_timer_stop(stream->worker->core, &stream->patience);
    gf_circuit_close(stream->circuit);
    gf_free(GF_MEMORY_OTHER, stream);
}

static void stream_end(struct gf_stream *stream)
{
    const struct gf_stream_hooks *hooks = stream->hooks;
    void *owner = stream->owner;

    gf_stream_close(stream);
    hooks->ended(owner);
}

/* ---- what the circuit tells ------------------------------------------------------------------ */

static void circuit_writable(void *owner)
{
    struct gf_stream *it = owner;

    gf_timer_stop(it->worker->core, &it->patience);
    it->is_open = true;
    it->hooks->writable(it->owner);
}

static void circuit_replied(void *owner, struct gf_bytes bytes)
{
    struct gf_stream *it = owner;

    if (it->is_open)
        it->hooks->received(it->owner, bytes);
    else
        stream_end(it); /* it speaks out of turn */
}

static void circuit_ended(void *owner, bool may_have_run)
{
    struct gf_stream *it = owner;

    (void)may_have_run; /* whatever was sent may have */
    it->circuit = NULL;
    stream_end(it);
}

static const struct gf_circuit_hooks circuit_hooks = {circuit_replied, circuit_ended};

/* The connection may be dead, or its node may only pause. So the streams that are open keep it, and
 * the next one gets a new relay. */
static void patience_fired(struct gf_timer *timer)
{
    struct gf_stream *it = gf_container(timer, struct gf_stream, patience);
    const struct gf_worker *worker = it->worker;

    if (!gf_relay_is_hung(it->relay)) {
        gf_relay_probe(it->relay);
        gf_timer_start(worker->core, timer, worker->peers->patience_ns);
        return;
    }
    gf_relay_retire(it->relay);
    stream_end(it);
}

struct gf_stream *gf_stream_open(struct gf_worker *worker, uint32_t seat,
                                 const struct gf_stream_hooks *hooks, void *owner)
{
    struct gf_stream *it = gf_alloc(GF_MEMORY_OTHER, sizeof(*it));

    *it = (struct gf_stream){
        .worker = worker,
        .hooks = hooks,
        .owner = owner,
        .relay = gf_relay_to_seat(worker, seat),
        .patience.fired = patience_fired,
    };
    it->circuit = gf_circuit_open_stream(it->relay, &circuit_hooks, circuit_writable, it);
    gf_relay_probe(it->relay);
    gf_timer_start(worker->core, &it->patience, worker->peers->patience_ns);
    return it;
}
