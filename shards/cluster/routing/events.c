/* The outlets of a core. See events.h. */
#include "shards/cluster/routing/events.h"

#include "core/alloc.h"
#include "modules/registry.h"
#include "modules/trait.h"
#include "shards/base/placement/directory.h"
#include "shards/base/placement/losses.h"
#include "shards/cluster/ownership/lines.h"
#include "shards/cluster/routing/state.h"
#include "shards/cluster/transport/circuit.h"
#include "shards/cluster/transport/relay.h"
#include "shards/cluster/transport/resp.h"
#include "shards/cluster/transport/served.h"
#include "shards/execution/pubsub/publish.h"
#include "shards/execution/pubsub/pubsub.h"
#include "shards/worker.h"

#define UNSENT_MAX (8u << 20)     /* bytes for one node that no publisher waits for */
#define PIPELINED_MAX (16u << 10) /* bytes of a PUBLISH; a larger one waits for those before it */
#define LATE_TICKS 10u            /* two election timeouts */

/* A publication that waits for a node's count. */
struct awaited {
    struct gf_link link;
    struct gf_publication *publication;
};

/* To one node. */
struct gf_outlet {
    struct gf_worker *worker;
    uint64_t life;
    struct gf_circuit *circuit; /* or NULL */
    uint64_t ignored_count;     /* replies that come before those for `awaited` */
    struct gf_list awaited;     /* oldest first; empty while the node is late; owned */
    size_t awaited_size;        /* bytes of their channels and messages */
    size_t unsent_size;         /* at the last tick */
    uint32_t silent_ticks;
    bool has_lost;
};

static bool is_late(const struct gf_outlet *outlet)
{
    return outlet->silent_ticks > LATE_TICKS;
}

static void awaited_end(struct gf_outlet *outlet, uint64_t receivers)
{
    struct awaited *first = gf_container(gf_list_pop_front(&outlet->awaited), struct awaited, link);

    outlet->awaited_size -= first->publication->channel.size + first->publication->message.size;
    gf_publication_reached(outlet->worker, first->publication, receivers);
    gf_free(GF_MEMORY_OTHER, first);
}

static void awaited_give_up(struct gf_outlet *outlet)
{
    for (; !gf_list_empty(&outlet->awaited); outlet->ignored_count++)
        awaited_end(outlet, 0);
}

static void circuit_replied(void *owner, struct gf_bytes reply)
{
    struct gf_outlet *outlet = owner;

    outlet->silent_ticks = 0;
    if (outlet->ignored_count > 0)
        outlet->ignored_count--;
    else if (!gf_list_empty(&outlet->awaited))
        awaited_end(outlet, gf_resp_is(reply, ':') ? (uint64_t)gf_resp_number(reply) : 0);
}

static void circuit_ended(void *owner, bool may_have_run)
{
    struct gf_outlet *outlet = owner;

    (void)may_have_run; /* nothing is sent again */
    awaited_give_up(outlet);
    outlet->circuit = NULL;
    outlet->ignored_count = 0;
    outlet->has_lost = true;
}

static const struct gf_circuit_hooks circuit_hooks = {circuit_replied, circuit_ended};

static void outlet_close(struct gf_outlet *outlet)
{
    if (!outlet->circuit)
        return;
    gf_circuit_close(outlet->circuit);
    circuit_ended(outlet, true);
}

/* NULL: this place of the map has no other node. With copies, a node keeps its place while it is
 * lost. It may return with its subscribers, so its outlet notes what it misses. */
static struct gf_outlet *outlet_of(struct gf_worker *worker, uint16_t node)
{
    const struct gf_directory *directory = worker->directory;
    uint64_t life = node != directory->self ? directory->map.nodes[node].life : 0;
    struct gf_outlet *outlet;

    if (!worker->spread->outlets)
        worker->spread->outlets = gf_alloc_zero(GF_MEMORY_OTHER, GF_NODES_MAX * sizeof(*outlet));
    outlet = &worker->spread->outlets[node];
    if (directory->map.nodes[node].life == 0 && directory->map.nodes[node].id != 0 &&
        outlet->life != 0) {
        outlet_close(outlet);
        return outlet;
    }
    if (outlet->life != life) {
        outlet_close(outlet);
        *outlet = (struct gf_outlet){
            .worker = worker, .life = life, .has_lost = worker->spread->may_have_skipped};
        gf_list_init(&outlet->awaited);
    }
    return life != 0 ? outlet : NULL;
}

/* The reply to the PING shows that a late node is back. */
static void outlet_open(struct gf_outlet *outlet, uint16_t node)
{
    bool is_lost = outlet->worker->directory->map.nodes[node].life == 0;
    struct gf_relay *relay = is_lost ? NULL : gf_relay_to(outlet->worker, node);

    if (!relay || outlet->circuit || gf_relay_is_resting(relay))
        return;
    outlet->circuit = gf_circuit_open(relay, &(struct gf_circuit_terms){0}, &circuit_hooks, outlet);
    if (!outlet->has_lost)
        return;
    gf_resp_put_request(gf_circuit_out(outlet->circuit), &GF_BYTES("@event"), 1);
    gf_resp_put_request(gf_circuit_out(outlet->circuit), &GF_BYTES("PING"), 1);
    outlet->ignored_count++;
    outlet->has_lost = false;
}

/* Returns the outlet that has taken the request; or NULL. */
static struct gf_outlet *request_send(struct gf_worker *worker, uint16_t node,
                                      const struct gf_bytes words[3])
{
    struct gf_outlet *outlet = worker->shutdown.since_ms != 0 ? NULL : outlet_of(worker, node);

    if (!outlet)
        return NULL;
    outlet_open(outlet, node);
    if (outlet->circuit && gf_circuit_unsent(outlet->circuit) > UNSENT_MAX + outlet->awaited_size)
        outlet_close(outlet);
    if (!outlet->circuit) {
        outlet->has_lost = true;
        return NULL;
    }
    gf_resp_put_request(gf_circuit_out(outlet->circuit), words, 3);
    return outlet;
}

static void loss_note(struct gf_worker *worker)
{
    for (uint32_t node = 0; node < worker->directory->map.nodes_count; node++) {
        struct gf_outlet *outlet =
            worker->shutdown.since_ms ? NULL : outlet_of(worker, (uint16_t)node);

        if (!outlet)
            continue;
        outlet_close(outlet);
        outlet->has_lost = true;
    }
}

static void event_send(struct gf_worker *worker, const struct gf_publication *event)
{
    struct gf_bytes words[] = {GF_BYTES("@event"), event->channel, event->message};

    for (uint32_t node = 0; node < worker->directory->map.nodes_count; node++)
        (void)request_send(worker, (uint16_t)node, words);
}

static void publication_send(struct gf_worker *worker, struct gf_publication *publication)
{
    bool is_shard = publication->kind == GF_SUBSCRIPTION_SHARD;
    struct gf_bytes words[] = {is_shard ? GF_BYTES("SPUBLISH") : GF_BYTES("PUBLISH"),
                               publication->channel, publication->message};

    if (publication->only_counts) {
        words[2] = words[0];
        words[0] = GF_BYTES("@count");
    }
    for (uint32_t node = 0; node < worker->directory->map.nodes_count; node++) {
        struct gf_outlet *outlet = request_send(worker, (uint16_t)node, words);
        struct awaited *awaited;

        if (!outlet)
            continue;
        if (is_late(outlet)) {
            outlet->ignored_count++;
            continue;
        }
        awaited = gf_alloc(GF_MEMORY_OTHER, sizeof(*awaited));
        *awaited = (struct awaited){.publication = publication};
        gf_list_push_back(&outlet->awaited, &awaited->link);
        outlet->awaited_size += publication->channel.size + publication->message.size;
        publication->legs_out++;
    }
}

static void nodes_tell(struct gf_worker *worker, struct gf_publication *publication)
{
    if (!publication)
        loss_note(worker);
    else if (publication->key_owner != GF_ALL_CORES)
        event_send(worker, publication);
    else
        publication_send(worker, publication);
    worker->spread->may_have_skipped |= worker->core->now_ns >= worker->directory->lease_end_ns;
}

/* The first outstanding request is never a push. */
bool gf_events_must_drain(const struct gf_conn *conn, const struct gf_command *command,
                          const struct gf_bytes *words)
{
    const struct gf_request *first =
        gf_container(gf_list_peek_front(&conn->requests), struct gf_request, link);
    bool is_publishing = first->command && (first->command->traits & GF_PUBLISHES);

    if (conn->session.is_circuit)
        return false;
    if (!(command->traits & GF_PUBLISHES))
        return is_publishing;
    return !is_publishing || words[1].size + words[2].size > PIPELINED_MAX;
}

/* ---- losses ---------------------------------------------------------------------------------- */

static void subscribers_close(struct gf_worker *worker)
{
    if (!gf_publish_is_wanted(worker, GF_SUBSCRIPTION_CHANNEL) &&
        !gf_publish_is_wanted(worker, GF_SUBSCRIPTION_SHARD))
        return;
    gf_incident_log(worker, GF_INCIDENT_PEER,
                    "cluster: messages of other nodes may be lost, so subscribers are closed");
    gf_publish_gap(worker, GF_SUBSCRIPTION_CHANNEL, GF_EVERY_CORE);
}

void gf_events_receive(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    if (count != 3)
        subscribers_close(conn->worker);
    else if (gf_publish_is_wanted(conn->worker, GF_SUBSCRIPTION_CHANNEL))
        gf_publish_event(conn->worker, GF_OTHER_NODE, words[1], words[2]);
}

void gf_events_count(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    const struct gf_command *command =
        count == 3 ? gf_registry_find(conn->worker->plugins->registry, words[2]) : NULL;

    if (command && (command->traits & GF_PUBLISHES))
        gf_publish_count(conn, command, words[1]);
    else
        gf_served_refuse(conn);
}

/* A long message that is still leaving is no silence. */
static void outlet_tick(struct gf_outlet *outlet, uint16_t node)
{
    size_t unsent_size = outlet->circuit ? gf_circuit_unsent(outlet->circuit) : 0;

    if (!gf_list_empty(&outlet->awaited) && unsent_size >= outlet->unsent_size)
        outlet->silent_ticks++;
    outlet->unsent_size = unsent_size;
    if (is_late(outlet))
        awaited_give_up(outlet);
    if (outlet->has_lost)
        outlet_open(outlet, node);
}

/* Nobody sends to a node that the map lacks, and the node may never see that map. The others wait
 * for a busy node, unless it is cut off too. The map of its next lease tells which it was. */
static bool may_be_given_up(struct gf_worker *worker)
{
    const struct gf_directory *directory = worker->directory;
    struct gf_spread *spread = worker->spread;
    uint64_t margin_ns = gf_directory_timeouts_ns(worker, GF_SILENCE_TIMEOUTS / 2);
    uint64_t now_ns = worker->core->now_ns, version = spread->lapsed_version;

    if (directory->lease_end_ns == 0 || directory->self == GF_NO_NODE)
        return directory->lease_end_ns != 0;
    if (now_ns < directory->lease_end_ns) {
        spread->lapsed_version = 0;
        return version != 0 && !gf_losses_have_spared(&directory->map, directory->self, version);
    }
    if (gf_lines_excuse(worker, &directory->map.nodes[directory->self], directory->lease_end_ns))
        spread->busy_ns = now_ns;
    if (now_ns <= directory->lease_end_ns + margin_ns)
        return false;
    if (now_ns > spread->busy_ns + margin_ns)
        return true;
    spread->lapsed_version = version != 0 ? version : directory->map.version;
    return false;
}

void gf_events_tick(struct gf_worker *worker)
{
    const struct gf_cluster_map *map = &worker->directory->map;
    bool has_outlets = worker->spread->outlets || map->copies_count > 0;

    for (uint16_t node = 0; has_outlets && node < map->nodes_count; node++) {
        struct gf_outlet *outlet = outlet_of(worker, node);

        if (outlet)
            outlet_tick(outlet, node);
    }
    if (worker->core->now_ns < worker->directory->lease_end_ns)
        worker->spread->may_have_skipped = false;
    else if (worker->spread->announcement == GF_ANNOUNCED)
        worker->spread->announcement = GF_UNANNOUNCED;
    if (worker->core->id == 0 && may_be_given_up(worker))
        subscribers_close(worker);
}

bool gf_events_reach(const struct gf_worker *worker, uint64_t life)
{
    uint16_t node = gf_cluster_map_find_life(&worker->directory->map, life);
    const struct gf_outlet *outlet;

    if (node == GF_NO_NODE || !worker->spread->outlets)
        return node != GF_NO_NODE;
    outlet = &worker->spread->outlets[node];
    if (outlet->life != life)
        return !worker->spread->may_have_skipped;
    return !outlet->has_lost && !is_late(outlet) && outlet->ignored_count == 0;
}

void gf_events_start(struct gf_worker *worker)
{
    worker->pubsub->deliveries.to_nodes = nodes_tell;
}

void gf_events_leave(struct gf_worker *worker)
{
    for (uint32_t node = 0; worker->spread->outlets && node < GF_NODES_MAX; node++)
        outlet_close(&worker->spread->outlets[node]);
    gf_free(GF_MEMORY_OTHER, worker->spread->outlets);
    worker->spread->outlets = NULL;
}
