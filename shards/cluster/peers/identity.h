/* Who this node is: worked out from the options and the data directory, before the cores start.
 *
 * A new node goes by its options. A member goes by its disk, and options that differ are a warning.
 * The one thing that they can change is the address of a seat, as long as the founders have those.
 * A directory that has been moved or copied starts only as part of a new cluster (relocation.h).
 *
 * All functions block. On failure they return an error and ret_why, of at least 512 bytes.
 */
#pragma once

#include <stdatomic.h>

#include "shards/cluster/peers/membership.h"
#include "shards/cluster/peers/proof.h"

struct gf_server;

/* Whether the option `join` of a member without a seat leads to its own cluster. */
enum gf_join_trust {
    GF_JOIN_TRUSTED,    /* it does, or it does not matter */
    GF_JOIN_UNRECORDED, /* the directory does not say what the option was before */
    GF_JOIN_DOUBTED,    /* it has changed to an unknown node, or leads to a copy of the cluster */
};

struct gf_identity {
    struct gf_membership membership; /* as at the start, or at gf_identity_spread */
    _Atomic uint8_t version;         /* what its version has become; core 0 raises it */
    struct gf_proof_key key;
    struct gf_proof_key second_key;
    struct ssl_ctx_st *tls; /* owned (core/tls_psk.h); NULL: this node does not encrypt */
    struct gf_peer_name self;
    struct gf_peer_name join;      /* port 0: the option is not given */
    struct gf_peer_list given;     /* the option `peers`; count 0: none is valid */
    enum gf_join_trust join_trust; /* at the start */
    uint64_t life;                 /* in a spread cluster: random for each start of a server */
    _Atomic bool votes;            /* for a leader; core 0 writes it */
    _Atomic bool needs_vote;       /* to be ready: it has kept the seat that it had at its start */
    bool is_drained;               /* in a spread cluster: the directory has the file `drained` */
    /* The keeper sets these once, in a cluster that is to spread (one_leader/conversion.h): */
    uint64_t spread_founders[GF_SEATS_MAX];
    _Atomic bool is_prepared;
    bool is_tentative; /* relocated, but only in memory (relocation.h); core 0 clears it */
    bool has_secret;
    bool has_second_secret;
    bool is_tls_optional;
    bool is_stored; /* the disk has exactly this membership */
    /* Core 0 writes these (twins.h): */
    _Atomic bool hears_twin;
    _Atomic bool yields_to_twin; /* so it is not ready */
};

/* gf_identity_choose - before the directory is opened. Sets server->identity, unless this is a
 * single node, and makes server->settings and cores_count agree with it. */
int gf_identity_choose(struct gf_server *server, struct gf_driver *driver, char *ret_why,
                       size_t why_size);

void gf_identity_destroy(struct gf_identity *identity);

/* gf_identity_must_grow - the open directory has a single node's data, and is to be a cluster's. */
bool gf_identity_must_grow(const struct gf_server *server);

/* gf_identity_store - the directory is open, and its logs are flat if it must grow. Makes its files
 * and server->datadir agree with the identity, and sets server->charter. It also sets
 * server->next_client, so that CLIENT ID is unique in the cluster. */
int gf_identity_store(struct gf_server *server, struct gf_driver *driver, char *ret_why,
                      size_t why_size);

/* gf_identity_is_spread - this is a node of a spread cluster; server->charter does not count.
 * gf_identity_has_copies - of such a node: it is a member, and the partitions have logs. */
bool gf_identity_is_spread(const struct gf_server *server);
bool gf_identity_has_copies(const struct gf_server *server);

/* gf_identity_open_spread - in place of gf_datadir_open and gf_identity_store. */
int gf_identity_open_spread(struct gf_server *server, struct gf_driver *driver, char *ret_why,
                            size_t why_size);

/* gf_identity_keep_drained - on core 0. With that file a drain lasts through restarts, although the
 * map forgets a node that has stopped. After a failure the next call tries again. */
void gf_identity_keep_drained(struct gf_server *server, struct gf_driver *driver, bool is_drained);

/* gf_identity_as_spread - what the membership of a prepared node is to become.
 * gf_identity_spread - it becomes that. On core 0, while no core runs a request or has peers. */
struct gf_membership gf_identity_as_spread(const struct gf_identity *identity);
void gf_identity_spread(struct gf_server *server, struct gf_driver *driver);
