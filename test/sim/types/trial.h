/* One trial: a small and a large value of one type meet one fate. */
#pragma once

#include "sim/outside/load.h"

enum sim_fate {
    SIM_DELETED,
    SIM_EXPIRED,
    SIM_EVICTED,
    SIM_RENAMED_OVER,
    SIM_FLUSHED,
    SIM_CHANGED,
    SIM_FATES_COUNT
};

/* The keys of one size. All are in one partition. */
enum sim_role {
    SIM_VICTIM,
    SIM_LONGER, /* has one more element: it is renamed, or shows what the change must give */
    SIM_ROLES_COUNT
};

enum sim_bulk { SIM_LARGE, SIM_SMALL, SIM_BULKS_COUNT };

struct sim_digest {
    char text[41]; /* of DEBUG DIGEST-VALUE */
};

struct sim_trial {
    struct sim_side nodes;
    const struct gf_type *type;
    enum sim_fate fate;
    uint32_t number; /* in the names of its keys, so their order differs between trials */

    /* Set by sim_trial_fill. */
    uint16_t partition;
    char keys[SIM_BULKS_COUNT][SIM_ROLES_COUNT][24];
    struct sim_digest expected[SIM_BULKS_COUNT][SIM_ROLES_COUNT]; /* after the fate */
};

/* sim_trial_fill - replaces all data by the trial's keys. */
void sim_trial_fill(struct sim_trial *trial);

/* sim_trial_owner - waits until some node takes the writes of its keys. */
struct sim_member *sim_trial_owner(const struct sim_trial *trial);

/* sim_trial_is_in_pieces - the owner has saved some pieces of the large victim, but not all. */
bool sim_trial_is_in_pieces(const struct sim_trial *trial);

/* sim_trial_strike - waits until `is_midway`, and brings the fate about. Returns whether that still
 * held just before the large victim met it. */
bool sim_trial_strike(struct sim_trial *trial, bool (*is_midway)(const struct sim_trial *trial));

/* sim_trial_has_left - after the strike: the node has no copy of the keys any more. */
bool sim_trial_has_left(const struct sim_trial *trial, const struct sim_member *member);

/* sim_trial_expect_nothing - none of its values is to be found. */
void sim_trial_expect_nothing(struct sim_trial *trial);

/* sim_trial_read - the run fails unless this node comes to answer what is expected. */
void sim_trial_read(const struct sim_trial *trial, struct sim_member *member);
