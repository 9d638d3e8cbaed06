/* Accepting clients on one core. Every core listens on the main port (SO_REUSEPORT: the kernel
 * spreads the clients) and, when there are several cores, on a port of its own.
 *
 * A Unix socket cannot be shared that way. Core 0 accepts its clients and spreads them.
 *
 * A connection above maxclients goes to the lobby.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/driver.h"
#include "shards/execution/clients/lobby.h"

struct gf_conn;
struct gf_ports;
struct gf_session;
struct gf_worker;

struct gf_listeners {
    struct gf_list open;    /* owned */
    uint32_t closing_count; /* closes that have not completed */
    uint64_t reloaded_ns;   /* when this core last had the files of TLS read; 0: never */
    bool accepting;
    bool stopping;
    void (*spread)(struct gf_conn *conn);
    /* In a cluster, any new connection to the main port may come from a peer. Or NULL. */
    void (*screen)(struct gf_conn *conn);
    /* gf_conn_open for a client of http-port. */
    struct gf_conn *(*open_http)(struct gf_worker *worker, int handle,
                                 const struct gf_session *session);
    struct gf_lobby lobby;
};

/* gf_listeners_init - `spread` chooses a core for each new client of the Unix socket. */
void gf_listeners_init(struct gf_worker *worker, void (*spread)(struct gf_conn *conn));

/* gf_listeners_start - listen on every address of `bind`, and on `unixsocket`. Clients wait until
 * gf_listeners_accept.
 *
 * Returns    GF_OK, or an error and ret_why; gf_listeners_stop closes what was opened
 */
int gf_listeners_start(struct gf_worker *worker, char *ret_why, size_t why_size);

/* gf_listener_clients_max - so many connections the node takes: maxclients, or what the system's
 * limit of open files leaves for them, if that is less. */
uint64_t gf_listener_clients_max(const struct gf_worker *worker);

/* gf_listener_clients_count - the connections of this core that count toward that. On any core. */
uint32_t gf_listener_clients_count(const struct gf_worker *worker);

/* gf_listeners_accept - clients may come in; fine to say again. */
void gf_listeners_accept(struct gf_worker *worker);

/* gf_listeners_replace - takes over `ports`, and closes the sockets that they stand for.
 * Connections stay open. */
void gf_listeners_replace(struct gf_worker *worker, const struct gf_ports *ports);

/* gf_listeners_apply_settings - new connections get the current tcp-keepalive. */
void gf_listeners_apply_settings(struct gf_worker *worker);

void gf_listeners_close_sentinel_port(struct gf_worker *worker);

/* gf_listeners_stop - no more clients; the closes complete in later turns. */
void gf_listeners_stop(struct gf_worker *worker);

/* gf_listeners_stopped - all closes have completed. */
bool gf_listeners_stopped(const struct gf_worker *worker);
