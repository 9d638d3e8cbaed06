/* What the files of this room share on one core. */
#pragma once

#include <stdatomic.h>

#include "core/core.h"
#include "core/ration.h"
#include "shards/cluster/peers/identity.h"

struct gf_greeting;
struct gf_replicas;
struct gf_wire;

#define GF_PEER_WHY_MAX 512

/* What every core knows of a seat. Core 0 hands out copies. */
struct gf_contact {
    char ip[GF_ADDRESS_TEXT_MAX]; /* empty: not known */
    uint64_t token;               /* of its link; 0: there must be no lanes */
    uint64_t id;
    uint16_t cores;
    bool is_called; /* this node opens the lanes, and that one is ready for them */
};

/* What the seats stand for. peers.c has a row for all nodes of a cluster, and one for the voters of
 * a map. */
struct gf_seat_rules {
    /* No node is without a seat. So the seats can raise the version, the beacon numbers its lines
     * by seat, and a node that stops is missed. */
    bool cover_all_nodes;
    bool hold_partitions;   /* so every core has lanes to them, and not only core 0 */
    bool can_move;          /* to other nodes (seats.h) */
    uint64_t listen_max_ns; /* limits seat 0's wait for the calls of an earlier cluster */
};

const struct gf_seat_rules *gf_seat_rules_of(const struct gf_membership *membership);

struct gf_peers {
    struct gf_worker *worker;
    struct gf_core *core;
    const struct gf_identity *identity;
    const struct gf_seat_rules *seat_rules;
    struct gf_membership membership;  /* that of the identity, with the latest seats (seats.h) */
    const struct gf_charter *charter; /* in that */
    struct gf_replicas *replicas; /* of the map's group, in a spread cluster; or NULL; borrowed */
    /* Takes the wire of a relay from the node with that life. NULL: relays are refused. */
    void (*accept_relay)(struct gf_worker *worker, struct gf_wire *wire, uint64_t life);
    /* The same in a cluster with one leader, where a node is known by its seat. */
    void (*accept_seat)(struct gf_worker *worker, struct gf_wire *wire, uint32_t seat);
    void (*accept_line)(struct gf_worker *worker, struct gf_wire *wire, uint64_t life);
    struct gf_beacon *beacon; /* with a line for each seat; NULL if spread, or simulated */
    uint64_t election_ns;
    uint64_t patience_ns; /* for a handshake, and with a silent link */
    uint64_t tick_ns;
    uint64_t raise_ns; /* no version is stored before */
    struct gf_timer tick;
    bool has_logs; /* gf_peers_open_lanes was called */
    bool has_left;
    uint32_t busy_count; /* wires, calls, guests and fanouts that exist */
    struct gf_contact contacts[GF_SEATS_MAX];

    struct gf_list seat_calls; /* of call.c */
    struct gf_list guests;     /* of door.c, oldest first */
    uint32_t guests_count;
    struct gf_ration handshakes; /* steps of TLS; one at most for each call and each guest */
    struct gf_list carriers[GF_SEATS_MAX];
    struct gf_list map_carriers;
    uint64_t *called_lives;   /* by node: the life that has got carriers; or NULL; owned */
    struct gf_links *links;   /* on core 0 of a node that has or has had a seat; owned */
    struct gf_seats *seats;   /* on core 0; owned */
    struct gf_twins *twins;   /* on core 0; owned */
    _Atomic uint32_t doubted; /* on core 0: a bit for each seat that some core has failed to dial */
    _Atomic uint64_t founding_ns;     /* on core 0 of a blank founder: it waits until then */
    _Atomic bool is_called_by_member; /* ... and not only because it has just started */
};

/* gf_peers_membership - with the version that the disk has now. */
static inline struct gf_membership gf_peers_membership(const struct gf_peers *peers)
{
    struct gf_membership membership = peers->membership;

    membership.version = atomic_load(&peers->identity->version);
    return membership;
}

static inline const struct gf_peer_name *gf_peers_name(const struct gf_peers *peers, uint32_t seat)
{
    return &peers->membership.list.seats[seat];
}
