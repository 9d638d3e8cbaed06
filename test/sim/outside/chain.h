/* A client that sends each write when the last one is answered, to any node. Only their order in
 * time ties the writes, so no node knows of it. */
#pragma once

#include "sim/outside/load.h"

#define SIM_CHAIN_NODES_MAX 4

struct sim_chain {
    struct sim_chain_line {
        struct sim_probe probe;
        struct sim_chain *chain;
    } lines[SIM_CHAIN_NODES_MAX];
    const struct sim_side *nodes; /* borrowed; it may grow */
    uint32_t id;
    uint64_t answered; /* the number of its last write that was */
    bool rests;        /* set by the owner: it writes seldom */
    struct sim_event next;
};

void sim_chain_start(struct sim_chain *chain, const struct sim_side *nodes, uint32_t id);
void sim_chain_stop(struct sim_chain *chain);

/* sim_chain_check - the node of the probe has all writes up to some number, which is at least
 * `least`, and no others. */
void sim_chain_check(const struct sim_chain *chain, struct sim_probe *probe, uint64_t least);
