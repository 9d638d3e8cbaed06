/* Collects the replies of parties, and wakes the fiber. See round.h. */
#include "shards/cluster/routing/round.h"

#include "core/alloc.h"
#include "shards/base/placement/directory.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/routing/state.h"
#include "shards/cluster/transport/relay.h"
#include "shards/cluster/transport/resp.h"
#include "shards/execution/scripts/job.h"
#include "shards/worker.h"

#define REFUSALS_MAX 3u

static void answered(struct gf_party *party, uint32_t count)
{
    party->unanswered_count -= count;
    party->round->unanswered_count -= count;
    if (count > 0 && party->round->unanswered_count == 0)
        gf_hold_wake(party->round->hold);
}

static void circuit_replied(void *owner, struct gf_bytes reply)
{
    struct gf_party *party = owner;

    if (party->unanswered_count == 0 || gf_buf_append(&party->replies, reply) != GF_OK)
        gf_party_close(party);
    else
        answered(party, 1);
}

static void circuit_ended(void *owner, bool may_have_run)
{
    struct gf_party *party = owner;

    (void)may_have_run; /* a participant finds that out for itself */
    party->circuit = NULL;
    answered(party, party->unanswered_count);
}

static const struct gf_circuit_hooks circuit_hooks = {circuit_replied, circuit_ended};

void gf_party_close(struct gf_party *party)
{
    gf_circuit_close(party->circuit);
    circuit_ended(party, true);
}

void gf_party_adopt(struct gf_party *party, struct gf_circuit *circuit)
{
    GF_ASSERT(!party->circuit);
    party->circuit = circuit;
    party->opened_ns = party->round->hold->worker->core->now_ns;
    gf_circuit_own(circuit, &circuit_hooks, party);
}

void gf_party_open(struct gf_party *party)
{
    struct gf_round_of_nodes *round = party->round;
    struct gf_worker *worker = round->hold->worker;
    struct gf_relay *relay = gf_relay_to(worker, party->node);

    GF_ASSERT(!party->circuit);
    party->life = worker->directory->map.nodes[party->node].life;
    party->opened_ns = worker->core->now_ns;
    round->terms.version = worker->directory->map.version;
    if (!gf_relay_is_resting(relay))
        party->circuit = gf_circuit_open(relay, &round->terms, &circuit_hooks, party);
}

struct gf_party *gf_round_add(struct gf_round_of_nodes *round, uint16_t node)
{
    struct gf_party *party = gf_alloc(GF_MEMORY_OTHER, sizeof(*party));

    *party = (struct gf_party){.round = round, .index = round->count, .node = node};
    round->parties = (struct gf_party **)gf_realloc_reserved(
        GF_MEMORY_OTHER, (void *)round->parties, ((round->count | 7u) + 1) * sizeof(void *));
    GF_ASSERT(round->parties != NULL);
    round->parties[round->count++] = party;
    if (node != GF_NO_NODE)
        gf_party_open(party);
    return party;
}

void gf_round_add_all(struct gf_round_of_nodes *round, bool with_self)
{
    const struct gf_directory *directory = round->hold->worker->directory;

    for (uint16_t node = 0; node < directory->map.nodes_count; node++) {
        if (directory->map.nodes[node].life != 0 && (with_self || node != directory->self))
            (void)gf_round_add(round, node);
    }
}

struct gf_chain *gf_party_request(struct gf_party *party)
{
    if (!party->circuit)
        return &party->dropped;
    party->unanswered_count++;
    party->round->unanswered_count++;
    return gf_circuit_out(party->circuit);
}

struct gf_bytes gf_party_reply(struct gf_party *party)
{
    struct gf_bytes all = gf_buf_bytes(&party->replies);
    struct gf_bytes rest = {.data = all.data + party->taken, .size = all.size - party->taken};
    struct gf_bytes reply = gf_resp_next(&rest);

    party->taken += reply.size;
    return reply;
}

/* Once the token is lost with its circuit or its node, another transaction may have it. */
static bool keeps_token(const struct gf_round_of_nodes *round)
{
    const struct gf_cluster_map *map = &round->hold->worker->directory->map;

    return round->token && round->token->circuit &&
           gf_cluster_map_find_life(map, round->token->life) == map->partitions[0].owner;
}

/* It will begin again anyway. Until then its locks may keep a partition from arriving, for which
 * the holder of another of its keys waits. */
static bool waits_in_vain(const struct gf_round_of_nodes *round)
{
    for (uint32_t i = 0; i < round->count && round->hold->may_restart; i++) {
        const struct gf_party *party = round->parties[i];

        if (gf_resp_is(gf_buf_bytes(&party->replies), GF_RESP_BOUNCE) ||
            (party->is_asked && !party->circuit))
            return true;
    }
    return false;
}

static void patience_fired(struct gf_timer *timer)
{
    struct gf_round_of_nodes *round = gf_container(timer, struct gf_round_of_nodes, patience);
    struct gf_worker *worker = round->hold->worker;

    if (keeps_token(round) && !waits_in_vain(round)) {
        gf_timer_start(worker->core, timer, gf_directory_timeouts_ns(worker, 1));
        return;
    }
    for (uint32_t i = 0; i < round->count; i++) {
        if (round->parties[i]->unanswered_count > 0) {
            round->is_late = true;
            gf_party_close(round->parties[i]);
        }
    }
}

static void probe_fired(struct gf_timer *timer)
{
    struct gf_round_of_nodes *round = gf_container(timer, struct gf_round_of_nodes, probe);
    struct gf_worker *worker = round->hold->worker;

    gf_round_probe(round);
    for (uint32_t i = 0; i < round->count; i++) {
        struct gf_party *party = round->parties[i];

        if (party->unanswered_count == 0 ||
            gf_cluster_map_find_life(&worker->directory->map, party->life) != party->node)
            continue;
        gf_relay_probe(gf_relay_to(worker, party->node));
        if (gf_relay_is_hung(gf_relay_to(worker, party->node)))
            gf_party_close(party);
    }
}

void gf_round_probe(struct gf_round_of_nodes *round)
{
    struct gf_worker *worker = round->hold->worker;

    gf_timer_start(worker->core, &round->probe, gf_directory_timeouts_ns(worker, 1) / 2);
}

bool gf_round_await(struct gf_round_of_nodes *round, uint64_t patience_ns)
{
    struct gf_core *core = round->hold->worker->core;

    for (uint32_t i = 0; i < round->count; i++) {
        round->parties[i]->replies.size = round->parties[i]->taken = 0;
        gf_chain_clear(&round->parties[i]->dropped);
    }
    gf_bulk_set(round->hold->worker->server, round->terms.client, GF_BULK_OPEN);
    round->is_late = false;
    if (patience_ns > 0)
        gf_timer_start(core, &round->patience, patience_ns);
    while (round->unanswered_count > 0)
        gf_hold_wait(round->hold);
    gf_timer_stop(core, &round->patience);
    gf_timer_stop(core, &round->probe);
    return !round->is_late;
}

void gf_round_ask(struct gf_round_of_nodes *round, const struct gf_bytes *words, uint32_t count,
                  uint64_t patience_ns)
{
    for (uint32_t i = 0; i < round->count; i++) {
        gf_resp_put_request(gf_party_request(round->parties[i]), words, count);
        round->parties[i]->is_asked = true;
    }
    (void)gf_round_await(round, patience_ns);
}

static bool is_lost_in_map(const struct gf_party *party)
{
    const struct gf_cluster_map *map = &party->round->hold->worker->directory->map;

    return !party->circuit && party->life != 0 &&
           gf_cluster_map_find_life(map, party->life) == party->node;
}

bool gf_round_is_hopeless(const struct gf_round_of_nodes *round)
{
    struct gf_worker *worker = round->hold->worker;

    for (uint32_t i = 0; i < round->count; i++) {
        const struct gf_party *party = round->parties[i];

        if (is_lost_in_map(party) &&
            gf_relay_was_overdue(gf_relay_to(worker, party->node), party->opened_ns))
            return true;
    }
    return gf_spread_is_down(worker);
}

/* A node that lives may end the circuit each time, such as for the size of the reply. */
enum gf_txn_verdict gf_round_failure(const struct gf_round_of_nodes *round, struct gf_job *job)
{
    struct gf_worker *worker = round->hold->worker;
    bool is_refused = false;

    for (uint32_t i = 0; i < round->count; i++) {
        const struct gf_party *party = round->parties[i];

        is_refused |= is_lost_in_map(party) &&
                      !gf_relay_has_rested(gf_relay_to(worker, party->node), party->opened_ns);
    }
    job->losses_count += is_refused;
    if (job->losses_count > REFUSALS_MAX)
        return GF_TXN_LOST;
    return gf_round_is_hopeless(round) ? GF_TXN_DOWN : GF_TXN_RESTART;
}

void gf_round_init(struct gf_round_of_nodes *round, struct gf_batch *batch)
{
    const struct gf_request *request = batch->job->request;

    /* GF_BULK_OPEN would let such a connection acknowledge an earlier bulk write. */
    if (batch->job->conn && batch->job->conn->session.is_circuit)
        gf_bulk_set(batch->hold.worker->server, request->caller.client, GF_BULK_FORCED);
    *round = (struct gf_round_of_nodes){
        .hold = &batch->hold,
        .terms = {.client = request->caller.client,
                  .user =
                      GF_USER_IS_SOURCE(batch->job->user) ? batch->job->user : GF_USER_UNCHECKED,
                  .db = request->caller.db,
                  .flags = (request->caller.resp == 3 ? GF_CIRCUIT_RESP3 : 0) |
                           (request->caller.no_touch ? GF_CIRCUIT_NO_TOUCH : 0) |
                           (request->caller.imports ? GF_CIRCUIT_IMPORTS : 0) |
                           (request->caller.tracks ? GF_CIRCUIT_TRACKS : 0)},
        .patience.fired = patience_fired,
        .probe.fired = probe_fired,
    };
}

void gf_round_deinit(struct gf_round_of_nodes *round)
{
    for (uint32_t i = 0; i < round->count; i++) {
        struct gf_party *party = round->parties[i];

        if (party->circuit && party->unanswered_count == 0 && !party->has_begun)
            gf_circuit_release(party->circuit);
        else
            gf_circuit_close(party->circuit);
        gf_buf_deinit(&party->replies);
        gf_chain_clear(&party->wanted);
        gf_chain_clear(&party->dropped);
        gf_free(GF_MEMORY_OTHER, party);
    }
    gf_free(GF_MEMORY_OTHER, (void *)round->parties);
    round->parties = NULL;
    round->count = round->unanswered_count = 0;
}
