/* Looks into the Raft groups of a core. A violation shows there long before a client would notice
 * it, and in many more runs. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_replicas;

/* The latest that any node has shown of a group. */
struct sim_group {
    uint64_t term;
    uint64_t leader; /* its id */
    uint64_t commit_index;
    uint64_t commit_term;  /* of that entry */
    uint64_t witness_term; /* of the node that knew it to be committed */
};

/* sim_groups_check - against `seen`, which it updates. Returns a violation or NULL. */
const char *sim_groups_check(const struct gf_replicas *replicas, struct sim_group *seen,
                             uint32_t nodes);
void sim_groups_print(const struct gf_replicas *replicas);

/* Of the core's first group: a vote is on its way to the disk; a change of members is open. */
bool sim_groups_are_voting(const struct gf_replicas *replicas);
bool sim_groups_are_changing(const struct gf_replicas *replicas);
