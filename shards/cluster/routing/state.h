/* What this room keeps on one core, and for one connection. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/list.h"
#include "core/timer.h"
#include "shards/cluster/routing/read_locks.h"
#include "shards/execution/dispatch/admission.h"

struct gf_circuit;
struct gf_conn;
struct gf_worker;

/* Whether the other nodes know this one (announcement.h). */
enum gf_announcement { GF_UNANNOUNCED, GF_ANNOUNCING, GF_ANNOUNCED };

struct gf_spread {
    struct gf_worker *worker;
    struct gf_list waiting;    /* gf_conn.wait_link: held until the next look */
    struct gf_list remotes;    /* gf_remote.link; owned */
    struct gf_list outcomes;   /* of doubt.c, oldest first; owned */
    struct gf_list preparing;  /* of logged.c */
    struct gf_outlet *outlets; /* of events.c, by node; or NULL; owned */
    uint64_t started_ns;       /* when the node began to be a spread one */
    bool has_had_lease;
    uint64_t lives_sum;      /* of the nodes in the map */
    uint64_t map_version;    /* up to which missed_events.c has looked for lost nodes */
    uint64_t dropped_count;  /* rises when a participant has deleted what it had written */
    uint64_t busy_ns;        /* of events.c: when the node was last too busy to renew its lease */
    uint64_t lapsed_version; /* ... and its map when that lease became overdue; or 0 */
    enum gf_announcement announcement;
    bool may_have_skipped; /* it has sent messages without a lease, so perhaps by an old map */
    struct gf_timer tick;
    struct gf_reads *reads;   /* of reads.c; owned */
    struct gf_writes *writes; /* of writes.c; owned */
    struct gf_read_locks read_locks;
};

/* What a connection has to do with other nodes. It exists only while there is something. */
struct gf_remote {
    struct gf_link link;
    struct gf_worker *worker;
    struct gf_conn *conn; /* NULL: it has closed, and replies are still to come */

    /* Its requests that were passed on (forward.c). */
    struct gf_list legs;
    uint64_t version;       /* of the map by which they went; 0: no others may follow them */
    uint64_t bounced;       /* some are to go again, by a map of this version; or 0 */
    size_t unanswered_size; /* bytes */
    uint64_t looked_ns;     /* when it was last asked whether it is clogged ... */
    uint64_t bytes_out;     /* ... and what its client had got by then */

    struct gf_conn_reads *reads;   /* reads.c; or NULL */
    struct gf_conn_writes *writes; /* writes.c; or NULL */
    struct gf_blocked *blocked;    /* blocked.c; or NULL */
    struct gf_list watches;        /* watches.c */
    struct gf_list listeners;      /* listeners.c */
    uint64_t listened_version;     /* of the map whose nodes all have one of them; or 0 */
    bool has_searched;             /* for the scripts of its next request (script_search.c) */

    /* Of a circuit's connection. */
    struct gf_node_participant *participant; /* or NULL */
    uint64_t committed;                      /* its last transaction with writes; or 0 */
};

/* gf_remote_of - makes it if need be. gf_remote_tidy - frees it if nothing is left. */
struct gf_remote *gf_remote_of(struct gf_conn *conn);
void gf_remote_tidy(struct gf_remote *remote);

/* gf_spread_is_final - the connection is a circuit whose requests run on this node, or bounce. */
bool gf_spread_is_final(const struct gf_conn *conn);

/* gf_spread_answer - a whole reply, behind those that are outstanding. */
void gf_spread_answer(struct gf_conn *conn, struct gf_bytes reply);

/* gf_spread_bounce - of a circuit's request; `version` as for gf_served_bounce. */
void gf_spread_bounce(struct gf_conn *conn, uint64_t version);

#define GF_BOUNCE_TEXT_MAX 24

/* gf_bounce_text - the reply that tells of it. */
struct gf_bytes gf_bounce_text(char text[GF_BOUNCE_TEXT_MAX], uint64_t version);

/* gf_spread_drain - the request comes again when all before it are answered. */
enum gf_admission_verdict gf_spread_drain(struct gf_conn *conn);

/* gf_spread_hold - it comes again after the next look, or gf_conn_wake. */
enum gf_admission_verdict gf_spread_hold(struct gf_conn *conn);

/* gf_spread_is_down - this node has been without a lease for so long that requests wait no more, or
 * it stops. */
bool gf_spread_is_down(struct gf_worker *worker);

/* A question of another node that all cores answer together, with one number. */
struct gf_poll_kind {
    /* Runs on every core. Returns what that core adds to `base`, or a negative number: a veto. */
    int64_t (*look)(struct gf_worker *worker, uint64_t subject);
    int64_t base;
    int64_t vetoed; /* the answer after any veto */
};

/* gf_spread_poll - answers the request that a circuit is dispatching, when all have looked. */
void gf_spread_poll(struct gf_conn *conn, const struct gf_poll_kind *kind, uint64_t subject);
