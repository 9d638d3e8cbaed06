/* Makes the node serve what the map gives it, and nothing else.
 *
 * It lives on core 0. In each round it renews the directories of all cores, and gets their reports.
 * A partition that the node gives up goes through these phases:
 *
 *   OPEN --> DRAINING --> QUIET --> SWAPPING --> OPEN
 *
 *   DRAINING   No core admits requests for it. Each begins a new generation of requests, ends the
 *              waits of clients that are blocked on it, and reports when the older ones are done.
 *   QUIET      A move may send its last keys. If the move is called off, the partition opens again.
 *   SWAPPING   Its keys are dropped. A partition that the node gains has only this phase, in which
 *              it gets the keys that a move has brought. With copies, the keys go to the applier
 *              instead, or come from it (log/serving.h).
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "shards/cluster/ownership/copies.h"
#include "shards/cluster/ownership/weighing.h"

struct gf_cluster_map;
struct gf_worker;

/* On any core: a move has another wish. */
void gf_ownership_poke(struct gf_worker *worker);

/* The rest on core 0. */
void gf_ownership_start(struct gf_worker *worker);
/* gf_ownership_leave - no further round begins. */
void gf_ownership_leave(struct gf_worker *worker);
void gf_ownership_stop(struct gf_worker *worker);

/* gf_ownership_follow - a committed map. One that is not the newest is ignored. */
void gf_ownership_follow(struct gf_worker *worker, const struct gf_cluster_map *map);

/* gf_ownership_lease - for the newest map; 0 gives the lease back. */
void gf_ownership_lease(struct gf_worker *worker, uint64_t end_ns);

/* gf_ownership_wave - for the next round. gf_ownership_give_up - with copies: the node stops, and
 * ends all its partitions although they are still its own. */
void gf_ownership_wave(struct gf_worker *worker, struct gf_wave_news wave);
void gf_ownership_give_up(struct gf_worker *worker);

/* gf_ownership_dismiss - the node's own clients are closed once their requests are answered. */
void gf_ownership_dismiss(struct gf_worker *worker);

/* What the last round has found. */
struct gf_ownership_report {
    struct gf_pause_wish wish; /* that is being granted */
    uint64_t lease_end_ns;     /* as all cores have it */
    uint64_t sent_size;        /* bytes of all moves from this node */
    struct gf_weights weights; /* of all cores */
    uint32_t flags;            /* tenure/health.h */
    uint32_t loaded_count;     /* of partitions whose keys it has in memory */
    bool has_guests;        /* it is to stop, and still runs a script for another node's client */
    bool is_full;           /* it has lately refused a move, and none has arrived since */
    bool holds_keys;        /* of some partition */
    bool has_given_up;      /* gf_ownership_give_up is done */
    bool has_dismissed;     /* so is gf_ownership_dismiss */
    bool has_caught_up;     /* with all its copies, at some time since it started or broke */
    struct gf_buf holdings; /* holdings.h; owned */
    struct gf_buf rates;    /* the same */
    uint32_t work;          /* metering.h: the mean of the cores */
    struct gf_copies_report copies;
};

const struct gf_ownership_report *gf_ownership_report(const struct gf_worker *worker);
