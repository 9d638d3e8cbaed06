/* What forwarding keeps on one core. */
#pragma once

#include <stdint.h>

#include "core/list.h"
#include "core/timer.h"
#include "shards/base/partitions/router.h"
#include "shards/base/partitions/view.h"

struct gf_worker;

struct gf_gate {
    struct gf_worker *worker;
    enum gf_role role;           /* at the last look */
    uint32_t connected;          /* the same: a bit for each seat */
    uint64_t led_ns;             /* when the cluster was last seen to have a leader */
    uint64_t sync_ns;            /* when it last had no leader with too weak a durability */
    uint64_t access_ns;          /* ... or with another password */
    uint64_t leader_access;      /* gf_access_status of the last known leader; or 0 */
    struct gf_list waiting;      /* gf_conn.wait_link: held until the next look at most */
    struct gf_list upstreams;    /* gf_upstream.link; owned */
    uint32_t closing_count;      /* upstreams that only wait to be freed */
    uint32_t placeholders_count; /* see upstream.h */
    bool has_loaded;             /* it has read its log once, and the cluster's settings in it */
    bool has_old_access;         /* the last known leader had other users or passwords */
    bool is_shut;                /* every request waits, until the node has spread */
    bool has_detours;            /* there may be tunnels of more than one hop */
    struct gf_timer sweep;       /* runs while the node yields */
    struct gf_router moved;      /* the leader's map, once a MOVED has needed it */
};

/* gf_gate_is_overdue - a wait for a leader that began then has lasted too long. */
bool gf_gate_is_overdue(const struct gf_worker *worker, uint64_t since_ns);

/* gf_gate_lacks_sync - the node in `seat` promises `sync`, and the leader does not give it yet. */
bool gf_gate_lacks_sync(const struct gf_view *view, uint32_t seat);
