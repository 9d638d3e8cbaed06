/* See chain.h. Write n puts its number into key n % KEYS, and may be repeated. */
#include "sim/outside/chain.h"

#include <inttypes.h>
#include <stdlib.h>

#define KEYS 5
#define REST_NS (20 * SIM_MS)

static void write_ended(struct sim_probe *probe, const struct sim_reply *reply)
{
    struct sim_chain *chain = gf_container(probe, struct sim_chain_line, probe)->chain;
    bool is_done = probe->is_answered && reply->kind != SIM_REPLY_NULL;

    chain->answered += is_done;
    sim_schedule(probe->client.world, &chain->next, is_done && !chain->rests ? 0 : REST_NS);
}

static void write_send(struct sim_event *event)
{
    struct sim_chain *chain = gf_container(event, struct sim_chain, next);
    struct sim_member *member = sim_side_draw(*chain->nodes);
    struct sim_probe *probe = &chain->lines[member->seat].probe;
    uint64_t number = chain->answered + 1;

    if (!probe->client.socket) {
        if (probe->cluster)
            sim_probe_close(probe);
        sim_probe_open(probe, member);
        probe->ended = write_ended;
    }
    if (!probe->client.socket)
        sim_schedule(member->node.world, event, REST_NS);
    else if (sim_one_in(member->node.world, 3))
        sim_probe_send(probe, "MULTI;ZADD c%u:%u GT %" PRIu64 " n;INCR beside%u;EXEC", chain->id,
                       (unsigned)(number % KEYS), number, (unsigned)(number % 7));
    else
        sim_probe_send(probe, "ZADD c%u:%u GT %" PRIu64 " n", chain->id, (unsigned)(number % KEYS),
                       number);
}

void sim_chain_start(struct sim_chain *chain, const struct sim_side *nodes, uint32_t id)
{
    *chain = (struct sim_chain){.nodes = nodes, .id = id, .next.fire = write_send};
    for (uint32_t i = 0; i < SIM_CHAIN_NODES_MAX; i++)
        chain->lines[i].chain = chain;
    write_send(&chain->next);
}

void sim_chain_stop(struct sim_chain *chain)
{
    for (uint32_t i = 0; i < SIM_CHAIN_NODES_MAX; i++) {
        chain->lines[i].probe.ended = NULL;
        if (chain->lines[i].probe.cluster)
            sim_probe_close(&chain->lines[i].probe);
    }
    sim_cancel(chain->nodes->first->node.world, &chain->next);
}

void sim_chain_check(const struct sim_chain *chain, struct sim_probe *probe, uint64_t least)
{
    struct sim_world *world = probe->client.world;
    uint64_t lowest = UINT64_MAX, highest = 0;

    for (uint32_t key = 0; key < KEYS; key++) {
        uint64_t number;

        sim_probe_send(probe, "ZSCORE c%u:%u n", chain->id, key);
        SIM_CHECK(world, sim_probe_wait(probe, SIM_LOAD_PATIENCE));
        number = strtoull(probe->text, NULL, 10);
        lowest = number < lowest ? number : lowest;
        highest = number > highest ? number : highest;
    }
    if (highest - lowest >= KEYS)
        sim_fail(world, "a restored mark has write %" PRIu64 " without an earlier one", highest);
    if (highest < least)
        sim_fail(world, "a restored mark is stale: it lacks write %" PRIu64, least);
}
