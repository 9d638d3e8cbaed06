/* What registrar.c, registrar_requests.c, probation.c and balancing.c share. */
#pragma once

#include "core/list.h"
#include "shards/base/placement/cuts.h"
#include "shards/cluster/ownership/balancing.h"
#include "shards/cluster/ownership/probation.h"
#include "shards/cluster/ownership/releases.h"
#include "shards/cluster/ownership/room.h"
#include "shards/cluster/ownership/wave.h"

struct gf_conn;
struct gf_worker;

/* One version. */
struct state {
    uint64_t version;
    uint64_t shared_version;
    struct gf_buf map;
    struct gf_shared_list *shared; /* held */
};

/* A node that beats here. */
struct caller {
    struct gf_link link;
    struct gf_conn *conn; /* pinned */
    uint64_t life;
    uint64_t map_version; /* that it has been sent */
    uint64_t shared_version;
    uint64_t shared_run; /* ... and has run */
    /* The last list that this connection has carried; held. */
    struct gf_shared_list *shared;
    /* The lease that it waits for; position 0: none. */
    uint64_t asked_ns;
    uint64_t position;
    uint64_t version;
};

struct gf_registrar {
    struct gf_worker *worker;
    uint64_t term;
    uint64_t since_ns;
    uint64_t tick_ns; /* of the last one */
    struct gf_cluster_map next;
    struct gf_shared_list *next_shared; /* held */
    bool is_changed;                    /* `next` has a version of its own */
    struct state logged;
    uint64_t logged_position; /* 0: `logged` is committed, too */
    struct state committed;
    uint64_t committed_ns;
    uint64_t settled;
    struct gf_list callers;          /* owned */
    uint64_t heard_ns[GF_NODES_MAX]; /* by node: its last beat that could get a lease */
    uint64_t beat_ns[GF_NODES_MAX];  /* ... and its last of all */
    bool has_hung_up[GF_NODES_MAX];
    struct gf_rooms rooms;
    struct gf_balancing balancing;
    struct gf_cuts cuts;
    struct gf_probation probations[GF_PROBATIONS_MAX];
    struct gf_releases releases;
    bool asks_to_stop[GF_NODES_MAX];
    uint64_t asked_ns[GF_NODES_MAX]; /* since when */
    uint64_t wave;
    struct gf_wave_report waves[GF_NODES_MAX];
};

static inline struct caller *caller_of(struct gf_link *link)
{
    return link ? gf_container(link, struct caller, link) : NULL;
}

static inline struct caller *caller_next(const struct gf_registrar *registrar,
                                         const struct caller *caller)
{
    return caller_of(caller ? gf_list_next(&registrar->callers, &caller->link)
                            : gf_list_peek_front(&registrar->callers));
}

/* gf_registrar_is_past - so many election timeouts have passed since then, on any node's clock.
 * gf_registrar_is_unheard - the same since the node's last beat that could get a lease. */
bool gf_registrar_is_past(const struct gf_registrar *registrar, uint64_t since_ns,
                          uint32_t timeouts);
bool gf_registrar_is_unheard(const struct gf_registrar *registrar, uint16_t number,
                             uint32_t timeouts);

/* Before each change of `next`. */
static inline struct gf_cluster_map *change(struct gf_registrar *registrar)
{
    registrar->next.version += !registrar->is_changed;
    registrar->is_changed = true;
    return &registrar->next;
}

/* gf_registrar_log - plans, and appends `next` to the log, unless a version is still on its way. */
void gf_registrar_log(struct gf_registrar *registrar);
