/* What a core knows of the cluster. Core 0 hands every core a copy, some twenty times a second and
 * whenever the leader changes. On a single node it is all zero. In a spread cluster it has no
 * seats, and tells only the version, the held modules, and this node's health as that of seat
 * `self`.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/driver.h"
#include "raft/seat.h"

#define GF_NODE_NAME_MAX 256
#define GF_MODULE_NAME_MAX 24 /* of a peer's module, with the zero byte */

/* What a node does with requests. one_leader/office.h has the transitions. */
enum gf_role {
    GF_ROLE_LEADER,    /* it runs them; so does a single node                        */
    GF_ROLE_FOLLOWER,  /* it passes them on, if there is a leader                    */
    GF_ROLE_YIELDING,  /* it finishes those under way; new ones wait for who is next */
    GF_ROLE_DEPOSED,   /* no answer that is under way may leave; new requests wait   */
    GF_ROLE_SUSPENDED, /* the same, but its commands still count, and it may lead on */
};

/* A pulse has the first 24 in one place, and the others at its end (peers/frame.c). */
enum gf_node_flag {
    GF_NODE_LEADS = 1u << 0,    /* its role is GF_ROLE_LEADER                           */
    GF_NODE_VOTES = 1u << 1,    /* in every group                                       */
    GF_NODE_CURRENT = 1u << 2,  /* its log keeps up with the leader's                   */
    GF_NODE_LOADING = 1u << 3,  /* it builds its data from its log, which is incomplete */
    GF_NODE_LAGGING = 1u << 4,  /* it applies entries more than half a second late      */
    GF_NODE_BAD_DISK = 1u << 5, /* full, or it does not answer                          */
    GF_NODE_BROKEN = 1u << 6,   /* it cannot apply an entry                             */
    GF_NODE_STOPPING = 1u << 7,
    GF_NODE_OVER_MEMORY = 1u << 8,     /* a follower above its maxmemory                      */
    GF_NODE_INCOMPLETE = 1u << 9,      /* its log is not open, or holds only a part of the data */
    GF_NODE_WANTS_SYNC = 1u << 10,     /* its own durability is `sync` */
    GF_NODE_SERVES_SYNC = 1u << 11,    /* it leads, and its answers wait for a majority */
    GF_NODE_LEAVING = 1u << 12,        /* it stops as soon as the majority can spare it */
    GF_NODE_OTHER_PASSWORD = 1u << 13, /* it refuses the password that most nodes take */
    GF_NODE_WITNESS = 1u << 14,        /* it stores the log and votes, but holds no keys */
    GF_NODE_PREPARED = 1u << 15,       /* it is to spread (one_leader/conversion.h) */
    GF_NODE_TIGHT_DISK = 1u << 16,     /* a rewrite would hardly fit; since version 2 */
    GF_NODE_REFUSES = 1u << 17,        /* it leads, and refuses writes (stats/obstacle.h) */
    GF_NODE_UNCALLABLE = 1u << 18,     /* a peer cannot open connections to it */
    GF_NODE_CANNOT_CALL = 1u << 19,    /* shifted by a seat: it cannot call that node */
    GF_NODE_SLOW_DISK = 1u << 24,      /* far slower than its peers' (tenure/slow_disk.h) */
    GF_NODE_FULL_MEMORY = 1u << 25,    /* it stands aside, for lack of memory (memory/overflow.h) */
    /* Before CLUSTER SPREAD. Of a leader: it asks for that. Of a follower: it passes no request
     * on, and the leader has answered all that do not block. */
    GF_NODE_HOLDS_REQUESTS = 1u << 26,
    GF_NODE_INDEXING = 1u << 27, /* it has loaded its data, and cannot search it yet */
    GF_NODE_TWIN = 1u << 29,     /* it hears of a cluster with the same founders (peers/twins.h) */
    GF_NODE_PARTIAL = 1u << 30,  /* a restore is unfinished (log/partial.h) */
};

_Static_assert(GF_NODE_CANNOT_CALL << GF_SEATS_MAX <= 1u << 24, "each seat has a flag");

/* What a node keeps telling the others. */
struct gf_node_status {
    uint32_t flags;        /* enum gf_node_flag */
    uint32_t first_leader; /* seat that leads group 0, as far as it hears; or GF_NO_SEAT */
    uint64_t term;         /* of group 0 */
    uint64_t offset;       /* entries that it has applied, in all groups */
    uint64_t lag_ms;
    uint64_t access;        /* gf_access_digest */
    uint64_t passwords[2];  /* digests of those that it takes; 0: not known */
    uint64_t data_size;     /* bytes of memory, at least 1; 0: not known */
    uint16_t sentinel_port; /* 0: none */
};

struct gf_seat_view {
    /* From peers/. For a node that is not connected they stay as they last were. */
    char host[GF_NODE_NAME_MAX];      /* as in --peers */
    char ip[GF_ADDRESS_TEXT_MAX];     /* what that resolves to; empty: not known */
    char announced[GF_NODE_NAME_MAX]; /* its cluster-announce-ip or -hostname; or empty */
    uint16_t port;
    uint16_t cores;
    uint16_t core_ports_first; /* 0: its cores have no ports */
    uint16_t announced_port;   /* its cluster-announce-port; or 0 */
    uint8_t version;           /* of the cluster, as its disk has it; 0: never seen, or blank */
    uint8_t speaks;            /* the newest version of its release; 0: never seen */
    uint8_t links;             /* a bit for each other seat that it is connected to */
    bool holds_version;        /* it lets the version rise no further (release.h) */
    bool connected;            /* true for this node itself */
    bool contested;            /* another member is connected to another id in this seat */
    bool is_rival;             /* it was last heard in another cluster with this one's data */
    bool is_unasked;           /* no call to it has ended yet, so it may be a rival */
    uint32_t lacked_modules;   /* a bit for each of this node's plugins that it lacks */
    uint64_t lacked_writes;    /* ... and for each of their writes (gf_plugin_set_writes) */
    uint64_t id;               /* 0: never seen */
    uint64_t since_ms;         /* Unix time when `connected` last changed */
    /* A module that it has, and this node lacks or has with other commands; or empty. */
    char other_module[GF_MODULE_NAME_MAX];
    struct gf_node_status status;
};

struct gf_view {
    uint32_t seats_count; /* 0: there is no cluster */
    uint32_t self;
    enum gf_role role;
    uint32_t leader;          /* seat of the node that runs requests; or GF_NO_SEAT */
    uint32_t last_leader;     /* the same, but it stays when that node is gone      */
    uint32_t voters;          /* a bit for each seat with a vote                    */
    uint64_t leader_since_ms; /* Unix time when `leader` last changed               */
    uint32_t held_modules;    /* a bit for each plugin that no majority has loaded */
    uint64_t held_writes;     /* ... and for each of their writes that no majority has */
    uint8_t version;          /* of the cluster, as far as a leader may use it      */
    bool may_lack_scripts;    /* it has followed a leader that could not log them   */
    bool readable;    /* a follower's data is whole and committed; a witness has only settings */
    bool has_quorum;  /* the connected nodes are enough for this one to lead */
    bool awaits_copy; /* it alone has a vote, and must not lead for `sync` */
    bool yields_to_rival;     /* a rival is known, and this side must not lead */
    bool serves_sync;         /* fixed when this node takes office */
    bool is_to_spread;        /* it leads, and has been asked to */
    bool throttled;           /* no follower keeps up: writes wait                  */
    bool lacks_disks;         /* no majority can write: data may not grow           */
    bool has_roomy_followers; /* a majority can do without the leader's disk        */
    struct gf_seat_view seats[GF_SEATS_MAX];
};

static inline bool gf_view_is_cluster(const struct gf_view *view)
{
    return view->seats_count > 0;
}

/* gf_view_has_version - this node may log what that version has added (release.h). */
static inline bool gf_view_has_version(const struct gf_view *view, uint8_t version)
{
    return view->version >= version || (view->version == 0 && !gf_view_is_cluster(view));
}

/* gf_view_holds_requests - the leader asks its followers to pass no request on. */
static inline bool gf_view_holds_requests(const struct gf_view *view)
{
    return view->leader != GF_NO_SEAT &&
           (view->seats[view->leader].status.flags & GF_NODE_HOLDS_REQUESTS);
}

/* gf_view_witnesses - a bit for each node that is a witness, or was one when it was last seen. */
static inline uint32_t gf_view_witnesses(const struct gf_view *view)
{
    uint32_t seats = 0;

    for (uint32_t i = 0; i < view->seats_count; i++)
        seats |= (uint32_t)((view->seats[i].status.flags & GF_NODE_WITNESS) != 0) << i;
    return seats;
}

static inline bool gf_view_is_witness(const struct gf_view *view, uint32_t seat)
{
    return (view->seats[seat].status.flags & GF_NODE_WITNESS) != 0;
}

/* gf_view_uncalled_by - a bit for each connected node that cannot call the one in this seat. */
static inline uint32_t gf_view_uncalled_by(const struct gf_view *view, uint32_t seat)
{
    uint32_t seats = 0;

    for (uint32_t i = 0; i < view->seats_count; i++) {
        if (view->seats[i].connected && (view->seats[i].status.flags & GF_NODE_CANNOT_CALL << seat))
            seats |= 1u << i;
    }
    return seats;
}

/* gf_view_other_module - the first gf_seat_view.other_module; or NULL. */
static inline const char *gf_view_other_module(const struct gf_view *view)
{
    for (uint32_t i = 0; i < GF_SEATS_MAX; i++) {
        if (view->seats[i].other_module[0])
            return view->seats[i].other_module;
    }
    return NULL;
}

/* gf_seat_port - what other than cluster clients are told. The port of a core would show them only
 * that core's keys. */
static inline uint16_t gf_seat_port(const struct gf_seat_view *seat)
{
    return seat->announced_port != 0 && seat->core_ports_first == 0 ? seat->announced_port
                                                                    : seat->port;
}

/* gf_seat_core_port - what cluster clients are told. Without core ports, `core` is 0. */
static inline uint16_t gf_seat_core_port(const struct gf_seat_view *seat, uint16_t core)
{
    uint16_t first = seat->announced_port != 0 ? seat->announced_port : seat->core_ports_first;

    return first != 0 ? (uint16_t)(first + core) : seat->port;
}
