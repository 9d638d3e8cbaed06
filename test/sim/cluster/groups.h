/* Looks into the Raft groups of a core. A violation shows there long before a client would notice
 * it, and in many more runs. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "raft/members.h"

struct gf_lane_owner;
struct gf_replicas;

/* The latest that any node has shown of a group. */
struct sim_group {
    uint64_t term;
    uint64_t leader;  /* its id */
    uint32_t process; /* how often its node had been restarted */
    uint64_t commit_index;
    uint64_t commit_term;      /* of that entry */
    uint64_t witness_term;     /* of the node that knew it to be committed */
    struct gf_members members; /* at that entry */
    uint32_t holders; /* a bit for each founder whose disk has had more than the first entry */
};

/* sim_groups_check - against `seen`, which it updates. Returns a violation or NULL. */
const char *sim_groups_check(const struct gf_replicas *replicas, struct sim_group *seen,
                             uint32_t nodes, uint32_t process);
void sim_groups_print(const struct gf_replicas *replicas);

/* sim_groups_loading - a bit for each group that is played from its start, if that is at an index
 * of at most limits[group]. */
uint64_t sim_groups_loading(const struct gf_replicas *replicas, const uint64_t *limits);

/* Of the core's first group: a vote is on its way to the disk; a change of members is open. */
bool sim_groups_are_voting(const struct gf_replicas *replicas);
bool sim_groups_are_changing(const struct gf_replicas *replicas);

/* sim_groups_change_any - it leads a group whose members are not yet the wanted ones. */
bool sim_groups_change_any(const struct gf_replicas *replicas);

/* Also of the first group: the committed entries behind libraft's last snapshot. */
uint64_t sim_groups_counted(const struct gf_replicas *replicas);
/* sim_groups_pad - appends empty entries to the first group, if it leads. */
void sim_groups_pad(struct gf_replicas *replicas, uint32_t count);

uint64_t sim_groups_term(const struct gf_replicas *replicas, uint16_t group);
uint64_t sim_groups_commit_index(const struct gf_replicas *replicas, uint16_t group);
uint64_t sim_groups_last_index(const struct gf_replicas *replicas, uint16_t group);
/* sim_groups_lane - that carries the group to this seat; or NULL. */
struct gf_lane_owner *sim_groups_lane(const struct gf_replicas *replicas, uint16_t group,
                                      uint32_t seat);

/* sim_groups_wish - what this core's replica of a spread group follows. */
struct gf_group_wish *sim_groups_wish(struct gf_replicas *replicas, uint16_t group);
