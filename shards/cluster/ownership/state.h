/* What this room keeps on one core. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/list.h"
#include "shards/cluster/ownership/strays.h"

struct gf_worker;

struct gf_nodes {
    /* The directory has been renewed; perhaps with another map. */
    void (*renewed)(struct gf_worker *worker, bool has_new_map);
    struct gf_move_out *move_out; /* owned */
    struct gf_weighing *weighing; /* owned */
    struct gf_metering *metering; /* owned */
    struct gf_list arrivals;      /* of move_in.c; owned */
    struct gf_preview *previews;  /* by partition; owned */
    struct gf_copies *copies;     /* NULL without logs; owned */
    struct gf_list inherited;     /* of inheritance.c; owned */
    struct gf_list suspects;      /* of reach.c, on core 0; owned */
    uint64_t others_owed_size;    /* gf_preview_owed_size of the other cores, a round ago */
    uint32_t busy_count;          /* fanouts and tasks that are under way from here */
    bool has_refused;             /* a move to this core, since the last round */
    bool has_new_holdings;        /* this round has changed one of this core's (holdings.h) */
    bool is_at_rest; /* the last round found all partitions as the map wants them, and no move */
    bool has_left;
    struct gf_strays strays; /* on core 0 of a voter */

    /* On core 0; owned. NULL on other cores, and where the node has no such part. */
    struct gf_joining *joining;
    struct gf_heartbeat *heartbeat;
    struct gf_invitations *invitations;
    struct gf_lines *lines;
    struct gf_adoption *adoption;
    struct gf_ownership *ownership;
    struct gf_map_group *group;       /* of a node that has or has had a seat */
    struct gf_map_recovery *recovery; /* the same */
    struct gf_registrar *registrar;   /* while that leads */
};
