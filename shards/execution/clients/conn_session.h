/* The session: the part of a connection that belongs to no core. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "shards/execution/clients/tunnel.h"

struct gf_command;
struct gf_conn;
struct gf_worker;

enum gf_reply_mode { GF_REPLY_ON, GF_REPLY_OFF, GF_REPLY_SKIP, GF_REPLY_SKIP_NEXT };

#define GF_FAILOVER_UNKNOWN UINT64_MAX /* the session is older than CLUSTER SPREAD */

/* What a client has said about itself. Moves with the connection to another core. */
struct gf_session {
    uint64_t id; /* CLIENT ID: unique in the cluster, rising                */
    uint32_t db;
    uint8_t resp; /* 2 or 3                                                  */
    bool authenticated;
    bool is_provisional; /* it may have come in by an outdated password (access.h) */
    bool no_evict;
    bool no_touch;
    bool imports;   /* CLIENT IMPORT-SOURCE */
    bool hasty;     /* CLIENT DURABILITY: its answers do not wait for the disk  */
    bool was_hasty; /* at any time since `failover` was set */
    bool monitor;
    bool is_anchored;     /* it has sent REPLCONF, and stays on its core (to_redis/) */
    bool is_replica;      /* ... and then SYNC or PSYNC */
    bool takes_redirects; /* CLIENT CAPA redirect */
    enum gf_reply_mode reply_mode;
    uint64_t user;            /* its id (users/user.h); set by gf_permit_bind */
    uint64_t password_digest; /* of the one that it has given; or 0 */
    bool has_certificate;     /* ... that has logged it in */
    /* The latest when it connected or last sent WAIT: the view's leader_since_ms, or in a spread
     * cluster the map's loss_version. */
    uint64_t failover;
    uint64_t created_ms; /* clock of the turn (not the wall's, which may be set)    */
    uint64_t active_ms;  /* last request; the same                                  */
    uint64_t asked_ns;   /* when the request came whose reply is being timed; or 0   */
    char *name;          /* CLIENT SETNAME, or NULL; owned                          */
    char *library_name;  /* CLIENT SETINFO; or NULL; owned                          */
    char *library_version;
    char *peer; /* addresses of both ends, once asked for; owned           */
    char *local;
    const struct gf_command *last_command; /* for CLIENT LIST; or NULL                    */
    uint64_t commands; /* requests so far                                         */
    uint64_t bytes_in, bytes_out;
    bool on_unix_socket;      /* came in on `unixsocket`                                 */
    bool on_core_port;        /* came in on the port of one core: it stays on that core  */
    bool on_sentinel_port;    /* to this client, the node is a Sentinel */
    bool on_balancer_port;    /* to this client, the node is the master */
    bool on_http_port;        /* its driver translates HTTP (http/); it stays on its core */
    bool runs_own_commands;   /* ... and sends fixed ones now, which no renaming affects */
    bool is_internal;         /* the server is its client (outbound/); it stays on its core */
    bool is_courier;          /* ... and carries hints, which no limit for clients may hold up */
    bool from_peer;           /* another node of the cluster opened it */
    bool is_circuit;          /* ... as a circuit of a relay, without a socket (transport/) */
    bool is_stream;           /* ... or as a stream on one (transport/circuit.h) */
    bool is_step;             /* it stands for a participant's own circuit (routing/steps.c) */
    bool read_only;           /* READONLY: a follower may answer its reads               */
    bool needs_tls;           /* came in on a port that takes no plain clients */
    uint32_t waited_ms;       /* of a circuit: its blocking command has waited so long elsewhere */
    uint64_t waited_since_us; /* ... and has stood in line there since this time; or 0 */
    struct gf_tunnel tunnel;
    struct gf_driver *tls; /* its stream (encryption.h), until the close; or NULL; owned */
};

/* gf_session_begin - that of a new client, with its id. */
struct gf_session gf_session_begin(struct gf_worker *worker);
void gf_session_deinit(struct gf_session *session);

/* gf_conn_turn_ms - for created_ms and active_ms. gf_conn_age_ms, gf_conn_idle_ms - since then. */
uint64_t gf_conn_turn_ms(const struct gf_worker *worker);
uint64_t gf_conn_age_ms(const struct gf_conn *conn);
uint64_t gf_conn_idle_ms(const struct gf_conn *conn);

/* gf_conn_is_own_circuit - by this circuit, a node of a spread cluster sends requests of its own
 * client to itself. MONITOR and the slow log show them on the client's connection instead. */
bool gf_conn_is_own_circuit(const struct gf_conn *conn);

/* gf_conn_peer, gf_conn_local - addresses of the two ends: "127.0.0.1:6379", "[::1]:6379". Valid as
 * long as the session. */
const char *gf_conn_peer(struct gf_conn *conn);
const char *gf_conn_local(struct gf_conn *conn);
