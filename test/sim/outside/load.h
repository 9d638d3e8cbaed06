/* Clients that write, and faults, while an episode steps the cluster. */
#pragma once

#include "sim/cluster/scenes/probe.h"

#define SIM_LOAD_WRITERS 4
#define SIM_LOAD_PATIENCE 200 /* election timeouts */
#define SIM_LOAD_FOR_GOOD_NS (3600 * SIM_S)

/* Nodes in neighbouring seats. */
struct sim_side {
    struct sim_member *first;
    uint32_t count;
};

struct sim_load {
    /* Set by the owner, who zeroes the rest. */
    void (*write)(struct sim_probe *probe);
    struct sim_side written;
    struct sim_side victims;
    uint64_t pause_max_ns; /* between two rounds of writes */
    uint64_t faults_left;

    struct sim_probe writers[SIM_LOAD_WRITERS];
    struct sim_event round;
    struct sim_event fault;
    struct sim_event heal;
    uint64_t answers_count;
};

struct sim_member *sim_side_draw(struct sim_side side);

/* sim_side_insist - repeats a request until some node's answer begins with `expected`. */
void sim_side_insist(struct sim_side side, const char *request, const char *expected);
/* sim_side_insist_either - ... or has `repeated` in it: the error for a request that an attempt
 * without an answer has already carried out. */
void sim_side_insist_either(struct sim_side side, const char *request, const char *expected,
                            const char *repeated);

/* sim_nodes_stop - stops all nodes for good, and waits for that. */
void sim_nodes_stop(struct sim_cluster *cluster);

void sim_load_start(struct sim_load *load);
/* sim_load_stop - waits for the writes that are under way. */
void sim_load_stop(struct sim_load *load);
