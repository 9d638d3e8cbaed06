/* The circuits that carry a core's keyspace notifications. See events.h. */
#include "shards/spread/events.h"

#include "core/alloc.h"
#include "shards/messages/publish.h"
#include "shards/messages/pubsub.h"
#include "shards/placement/directory.h"
#include "shards/relay/circuit.h"
#include "shards/relay/relay.h"
#include "shards/relay/resp.h"
#include "shards/spread/state.h"
#include "shards/worker.h"

#define UNSENT_MAX (8u << 20) /* bytes for one node */
#define NO_CORE GF_CORES_MAX  /* has the key: clients of a core's port hear only of its keys */

/* To one node. */
struct gf_outlet {
    uint64_t life;
    struct gf_circuit *circuit; /* or NULL */
    bool has_lost;
};

static void circuit_replied(void *owner, struct gf_bytes reply)
{
    (void)owner;
    (void)reply; /* there are none */
}

static void circuit_ended(void *owner, bool may_have_run)
{
    struct gf_outlet *outlet = owner;

    (void)may_have_run;
    outlet->circuit = NULL;
    outlet->has_lost = true;
}

static const struct gf_circuit_hooks circuit_hooks = {circuit_replied, circuit_ended};

static struct gf_outlet *outlet_of(struct gf_worker *worker, uint16_t node)
{
    const struct gf_directory *directory = worker->directory;
    struct gf_outlet *outlet = &worker->spread->outlets[node];
    uint64_t life = node != directory->self ? directory->map.nodes[node].life : 0;

    if (outlet->life != life) {
        gf_circuit_close(outlet->circuit);
        *outlet = (struct gf_outlet){.life = life};
    }
    return life != 0 ? outlet : NULL;
}

/* Returns false: the node cannot be reached now. */
static bool outlet_open(struct gf_worker *worker, struct gf_outlet *outlet, uint16_t node)
{
    if (outlet->circuit)
        return true;
    if (gf_relay_is_resting(gf_relay_to(worker, node)))
        return false;
    outlet->circuit = gf_circuit_open(gf_relay_to(worker, node), &(struct gf_circuit_terms){0},
                                      &circuit_hooks, outlet);
    if (outlet->has_lost)
        gf_resp_put_request(gf_circuit_out(outlet->circuit), &GF_BYTES("@event"), 1);
    outlet->has_lost = false;
    return true;
}

void gf_events_send(struct gf_worker *worker, struct gf_bytes channel, struct gf_bytes message)
{
    struct gf_bytes words[] = {GF_BYTES("@event"), channel, message};

    if (worker->shutdown.since_ms != 0)
        return;
    if (!worker->spread->outlets)
        worker->spread->outlets =
            gf_alloc_zero(GF_MEMORY_OTHER, GF_NODES_MAX * sizeof(struct gf_outlet));
    for (uint16_t node = 0; node < worker->directory->map.nodes_count; node++) {
        struct gf_outlet *outlet = outlet_of(worker, node);

        if (!outlet)
            continue;
        if (!outlet_open(worker, outlet, node)) {
            outlet->has_lost = true;
        } else if (gf_circuit_unsent(outlet->circuit) > UNSENT_MAX) {
            gf_circuit_close(outlet->circuit);
            circuit_ended(outlet, true);
        } else {
            gf_resp_put_request(gf_circuit_out(outlet->circuit), words, GF_COUNT(words));
        }
    }
}

void gf_events_tick(struct gf_worker *worker)
{
    for (uint16_t node = 0; worker->spread->outlets && node < worker->directory->map.nodes_count;
         node++) {
        struct gf_outlet *outlet = outlet_of(worker, node);

        if (outlet && outlet->has_lost)
            (void)outlet_open(worker, outlet, node);
    }
}

void gf_events_leave(struct gf_worker *worker)
{
    for (uint32_t node = 0; worker->spread->outlets && node < GF_NODES_MAX; node++)
        gf_circuit_close(worker->spread->outlets[node].circuit);
    gf_free(GF_MEMORY_OTHER, worker->spread->outlets);
    worker->spread->outlets = NULL;
}

void gf_events_receive(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    if (!gf_publish_is_wanted(conn->worker, GF_SUBSCRIPTION_CHANNEL))
        return;
    if (count == 3)
        gf_publish_event(conn->worker, NO_CORE, words[1], words[2]);
    else
        gf_publish_gap(conn->worker, GF_SUBSCRIPTION_CHANNEL, GF_ALL_CORES);
}
