/* The session: the part of a connection that belongs to no core. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "shards/clients/tunnel.h"

struct gf_command;

enum gf_reply_mode { GF_REPLY_ON, GF_REPLY_OFF, GF_REPLY_SKIP, GF_REPLY_SKIP_NEXT };

/* What a client has said about itself. Moves with the connection to another core. */
struct gf_session {
    uint64_t id; /* CLIENT ID: unique in the cluster, rising                */
    uint32_t db;
    uint8_t resp; /* 2 or 3                                                  */
    bool authenticated;
    bool is_provisional; /* it may have come in by an outdated password (access.h) */
    bool no_evict;
    bool no_touch;
    bool hasty;     /* CLIENT DURABILITY: its answers do not wait for the disk  */
    bool was_hasty; /* at any time since leader_since_ms was set */
    bool monitor;
    enum gf_reply_mode reply_mode;
    uint64_t password_digest; /* of the one that it has given; or 0 */
    uint64_t leader_since_ms; /* of the view, when it connected or last sent WAIT */
    uint64_t created_ms;      /* clock of the turn (not the wall's, which may be set)    */
    uint64_t active_ms;       /* last request; the same                                  */
    char *name;               /* CLIENT SETNAME, or NULL; owned                          */
    char *library_name;       /* CLIENT SETINFO; or NULL; owned                          */
    char *library_version;
    char *peer; /* addresses of both ends, once asked for; owned           */
    char *local;
    const struct gf_command *last_command; /* for CLIENT LIST; or NULL                    */
    uint64_t commands; /* requests so far                                         */
    uint64_t bytes_in, bytes_out;
    bool on_unix_socket;   /* came in on `unixsocket`                                 */
    bool on_core_port;     /* came in on the port of one core: it stays on that core  */
    bool on_sentinel_port; /* to this client, the node is a Sentinel */
    bool on_balancer_port; /* to this client, the node is the master */
    bool from_peer;        /* another node of the cluster opened it (peers/dial.h)    */
    bool read_only;        /* READONLY: a follower may answer its reads               */
    struct gf_tunnel tunnel;
};

void gf_session_deinit(struct gf_session *session);
