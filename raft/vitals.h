/* What the cores of a group tell each other about their disks and their memory.
 *
 * By comparing, a node learns that it alone is in trouble, and that the others can do without it.
 * The server judges (shards/cluster/tenure/health.h). Vitals go over all lanes when they
 * change, from version 3 of a cluster on.
 */
#pragma once

#include "raft/replicas.h"

#define GF_SYNCS_KEPT 8u

/* These are numbers on the wire, below 16. The upper bits of their byte tell a window. */
enum gf_vitals_flag {
    GF_VITALS_SIDELINED = 1u << 0,    /* no writer is to wait for it (flow.h) */
    GF_VITALS_NO_KEYS = 1u << 1,      /* it is a witness */
    GF_VITALS_COMMON_LIMIT = 1u << 2, /* the log gives all nodes its memory_limit */
};

/* All numbers are below 2^62. Sizes are in bytes, of the whole node. */
struct gf_vitals {
    uint64_t sync_ms;      /* gf_sync_times.worst_ms */
    uint64_t memory_limit; /* 0: none */
    uint64_t memory_free;  /* with a limit */
    uint64_t data_size;
    uint8_t flags; /* enum gf_vitals_flag */
};

/* gf_vitals_tell - to the lanes that do not have these yet. Call it at each look. */
void gf_vitals_tell(struct gf_replicas *replicas, const struct gf_vitals *vitals);

/* Of the groups in which this core is a member. Only peers that have been heard lately count. */
struct gf_vitals_tally {
    uint32_t groups_count;
    uint32_t learning_count; /* groups in which it has no vote yet */
    uint32_t won_count;      /* groups in which the other voters that match are a majority */
    bool has_peer;           /* some voter has told its vitals */
    bool has_match;
    uint64_t data_size; /* the largest among those that match */
};

struct gf_vitals_tally gf_vitals_count(const struct gf_replicas *replicas,
                                       bool (*matches)(const struct gf_vitals *peer,
                                                       const struct gf_vitals *own),
                                       const struct gf_vitals *own);

/* How long this core's log takes to write a batch, at least. It is counted in ticks, so a core
 * that stands still does not blame its disk. Waiting for room on a full disk does not count. */
struct gf_sync_times {
    uint64_t usual_ms; /* three of the last four; or the one in flight, once it counts as hung */
    uint64_t worst_ms; /* of the last GF_SYNCS_KEPT, and the one in flight */
};

struct gf_sync_times gf_vitals_sync_times(const struct gf_replicas *replicas);

/* gf_vitals_probe - an idle log writes a small batch, at most once in an election timeout. */
void gf_vitals_probe(struct gf_replicas *replicas);

/* ---- for replicas.c and lane.c --------------------------------------------------------------- */

struct gf_own_vitals {
    struct gf_vitals told;
    uint8_t told_window_order;
    uint64_t told_count; /* how often they have changed */
    uint64_t probed_tick;
    uint32_t waited_ticks;              /* for the batch in flight */
    uint32_t sync_ticks[GF_SYNCS_KEPT]; /* the latest first */
};

struct gf_lane;
struct gf_rpc;

void gf_vitals_tick(struct gf_replicas *set);
void gf_vitals_durable(struct gf_replicas *set);
void gf_vitals_receive(struct gf_lane *lane, const struct gf_rpc *message);

/* gf_vitals_window - bytes of entries in flight for which the peer has memory; or SIZE_MAX. */
size_t gf_vitals_window(const struct gf_lane *lane);
