/* Asks the last and the next new owner whether they can search. See pacing.h. */
#include "shards/cluster/ownership/pacing.h"

#include "shards/base/placement/directory.h"
#include "shards/cluster/transport/circuit.h"
#include "shards/cluster/transport/relay.h"
#include "shards/cluster/transport/resp.h"
#include "shards/server.h"
#include "shards/worker.h"

#define PATIENCE_TIMEOUTS 16u   /* fewer than a node that stops waits for a move */
#define SUSPENDED_TIMEOUTS 128u /* without pacing, after a wait in vain */
#define REST_PART 2u            /* of an election timeout: the longest rest for queries */
#define SICK (GF_NODE_BROKEN | GF_NODE_BAD_DISK | GF_NODE_SLOW_DISK | GF_NODE_FULL_MEMORY)

void gf_pacing_answer(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    (void)words; /* it has no arguments */
    (void)count;
    gf_resp_put_header(&conn->out, ':', atomic_load(&conn->worker->server->searchable_version));
}

static void state_advance(struct gf_pacing *pacing)
{
    uint64_t now_ns = pacing->worker->core->now_ns, waited_ns = now_ns - pacing->begin_ns;
    uint64_t rest_ns = gf_directory_timeouts_ns(pacing->worker, 1) / REST_PART;

    GF_ASSERT(pacing->state != GF_PACING_RESTING);
    if (pacing->state == GF_PACING_SETTLING)
        pacing->rest_end_ns = now_ns + (waited_ns < rest_ns ? waited_ns : rest_ns);
    pacing->state++;
}

static void question_answered(void *owner, struct gf_bytes reply)
{
    struct gf_pacing *pacing = owner;
    uint64_t wanted = pacing->state == GF_PACING_SETTLING ? pacing->since : 1;

    pacing->circuit = NULL;
    if (!gf_resp_is(reply, ':') || (uint64_t)gf_resp_number(reply) >= wanted)
        state_advance(pacing);
}

static void question_ask(struct gf_pacing *pacing, uint16_t node)
{
    struct gf_chain *out;

    if (node == GF_NO_NODE || pacing->worker->directory->map.nodes[node].life == 0) {
        state_advance(pacing);
        return;
    }
    pacing->circuit = gf_circuit_ask(gf_relay_to(pacing->worker, node),
                                     &(struct gf_circuit_terms){0}, question_answered, pacing);
    out = gf_circuit_out(pacing->circuit);
    if (pacing->state == GF_PACING_SETTLING)
        gf_resp_put_request(out, &GF_BYTES("@searchable"), 1);
    else
        gf_resp_put_request(out, GF_WORDS(GF_BYTES("@preview"), GF_WORD_OF(pacing->partition),
                                          GF_WORD_OF(pacing->move)));
}

static const struct gf_map_partition *latest_of(const struct gf_cluster_map *map)
{
    const struct gf_map_partition *latest = map->partitions;

    for (uint32_t id = 1; id < map->partitions_count; id++) {
        if (map->partitions[id].since > latest->since)
            latest = &map->partitions[id];
    }
    return latest;
}

/* A node that is sick, or does not serve all that it owns, would make other commands wait. */
static bool is_needed(const struct gf_worker *worker)
{
    const struct gf_view *view = &worker->view;

    return worker->settings.search_indexes[0] && worker->directory->is_settled &&
           !(view->seats[view->self].status.flags & SICK);
}

bool gf_pacing_allows(struct gf_pacing *pacing, struct gf_worker *worker, uint16_t partition)
{
    const struct gf_cluster_map *map = &worker->directory->map;
    const struct gf_map_partition *latest = latest_of(map), *next = &map->partitions[partition];
    uint64_t now_ns = worker->core->now_ns;

    if (!is_needed(worker) || now_ns < pacing->suspended_until_ns || next->move == 0)
        return true;
    if (pacing->since != latest->since || pacing->partition != partition ||
        pacing->move != next->move) {
        gf_pacing_deinit(pacing);
        *pacing = (struct gf_pacing){.worker = worker,
                                     .since = latest->since,
                                     .move = next->move,
                                     .partition = partition,
                                     .begin_ns = now_ns,
                                     .end_ns = now_ns +
                                               gf_directory_timeouts_ns(worker, PATIENCE_TIMEOUTS)};
    }
    if (pacing->state == GF_PACING_RESTING)
        return now_ns >= pacing->rest_end_ns;
    if (now_ns >= pacing->end_ns) {
        pacing->suspended_until_ns =
            pacing->end_ns + gf_directory_timeouts_ns(worker, SUSPENDED_TIMEOUTS);
        return true;
    }
    if (!pacing->circuit)
        question_ask(pacing, pacing->state == GF_PACING_SETTLING ? latest->owner : next->target);
    return false;
}

void gf_pacing_deinit(struct gf_pacing *pacing)
{
    gf_circuit_close(pacing->circuit);
    pacing->circuit = NULL;
}
