/* Listening sockets of one core. See listener.h. */
#include "shards/execution/clients/listener.h"

#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "core/core.h"
#include "core/log.h"
#include "shards/base/placement/directory.h"
#include "shards/execution/clients/auth.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/clients/encryption.h"
#include "shards/execution/clients/ports.h"
#include "shards/server.h"
#include "shards/worker.h"

enum listener_kind {
    LISTENER_MAIN_PORT = GF_PORT_MAIN,
    LISTENER_CORE_PORT = GF_PORT_CORE,
    LISTENER_SENTINEL_PORT = GF_PORT_SENTINEL,
    LISTENER_BALANCER_PORT = GF_PORT_BALANCER,
    LISTENER_HTTP_PORT = GF_PORT_HTTP,
    LISTENER_TLS_PORT = GF_PORT_TLS,
    LISTENER_UNIX,
};

struct listener {
    struct gf_link link; /* in gf_listeners.open, until it begins to close */
    struct gf_worker *worker;
    struct gf_accept_op accept;
    struct gf_op closed;
    int handle;
    enum listener_kind kind;
    bool needs_tls;
};

uint32_t gf_listener_clients_count(const struct gf_worker *worker)
{
    uint32_t all = atomic_load(&worker->conns_count);
    uint32_t in_lobby = atomic_load(&worker->listeners.lobby.count);

    return all > in_lobby ? all - in_lobby : 0; /* that core may have gone on between the loads */
}

/* A stream takes no file, and its client counts on its own node. */
static uint32_t clients_of_node(const struct gf_server *server)
{
    uint32_t sum = 0;

    for (uint16_t core = 0; core < server->cores_count; core++) {
        uint32_t all = gf_listener_clients_count(&server->workers[core]);
        uint32_t streams = atomic_load(&server->workers[core].streams_count);

        sum += all > streams ? all - streams : 0;
    }
    return sum;
}

uint64_t gf_listener_clients_max(const struct gf_worker *worker)
{
    uint64_t files = worker->server->files.clients_max;
    uint64_t wanted = worker->settings.maxclients;

    return files != 0 && files < wanted ? files : wanted;
}

static bool is_over_maxclients(const struct gf_worker *worker)
{
    return clients_of_node(worker->server) > gf_listener_clients_max(worker);
}

struct gf_session gf_session_begin(struct gf_worker *worker)
{
    return (struct gf_session){
        .id = atomic_fetch_add_explicit(&worker->server->next_client, 1, memory_order_relaxed) + 1,
        .resp = 2,
        .failover =
            worker->directory ? worker->directory->map.loss_version : worker->view.leader_since_ms,
        .created_ms = gf_conn_turn_ms(worker),
        .active_ms = gf_conn_turn_ms(worker),
    };
}

static void listener_accept_done(struct gf_op *op, int result)
{
    struct gf_accept_op *accept = gf_container(op, struct gf_accept_op, op);
    struct listener *listener = gf_container(accept, struct listener, accept);
    struct gf_worker *worker = listener->worker;
    bool may_be_peer = listener->kind == LISTENER_MAIN_PORT && worker->listeners.screen;
    bool may_use_tls =
        listener->needs_tls || (worker->settings.tls_port != 0 && listener->kind != LISTENER_UNIX);
    struct gf_session session;
    struct gf_conn *conn;

    if (result < 0) {
        if (result != GF_ECANCELED)
            gf_incident_log(worker, GF_INCIDENT_REFUSED, "accepting a connection: %s",
                            gf_error_text(result));
        return;
    }
    session = gf_session_begin(worker);
    session.on_sentinel_port = listener->kind == LISTENER_SENTINEL_PORT;
    session.on_balancer_port = listener->kind == LISTENER_BALANCER_PORT;
    session.on_core_port = listener->kind == LISTENER_CORE_PORT;
    session.on_unix_socket = listener->kind == LISTENER_UNIX;
    session.needs_tls = listener->needs_tls;
    session.on_http_port = listener->kind == LISTENER_HTTP_PORT;
    worker->counters.connections_received++;
    conn = session.on_http_port ? worker->listeners.open_http(worker, result, &session)
                                : gf_conn_open(worker, result, &session);
    gf_auth_reset(conn);
    if (is_over_maxclients(worker) || gf_auth_keeps_out(conn))
        gf_lobby_add(conn, may_be_peer || may_use_tls || session.on_http_port);
    else
        gf_conn_log(conn, GF_INCIDENT_CONNECTION, "connected");
    if (may_be_peer)
        worker->listeners.screen(conn);
    else if (may_use_tls && !session.on_http_port)
        conn->recv.op.done = gf_encryption_recv_done;
    if (session.on_unix_socket && conn->lobby_state == GF_LOBBY_NONE)
        worker->listeners.spread(conn);
}

/* A listener that is being replaced keeps its old rule. */
static void listener_set_rule(struct listener *listener)
{
    listener->needs_tls = listener->kind == LISTENER_TLS_PORT ||
                          (listener->kind != LISTENER_UNIX && listener->worker->settings.port == 0);
}

static void listener_add(struct gf_worker *worker, int handle, enum listener_kind kind)
{
    struct gf_driver *driver = worker->core->driver;
    struct listener *listener = gf_alloc(GF_MEMORY_OTHER, sizeof(*listener));

    *listener = (struct listener){.worker = worker, .handle = handle, .kind = kind};
    listener_set_rule(listener);
    listener->accept.op.done = listener_accept_done;
    gf_list_push_back(&worker->listeners.open, &listener->link);
    if (worker->listeners.accepting)
        driver->ops->accept_start(driver, handle, &listener->accept);
}

static void listeners_add(struct gf_worker *worker, const struct gf_ports *ports)
{
    for (uint32_t i = 0; i < ports->count; i++)
        listener_add(worker, ports->items[i].handle, (enum listener_kind)ports->items[i].kind);
}

/* `visit` may close the listener. */
static void listeners_each(struct gf_worker *worker,
                           void (*visit)(struct listener *listener, struct gf_driver *driver))
{
    struct gf_link *link = gf_list_peek_front(&worker->listeners.open);

    while (link) {
        struct listener *listener = gf_container(link, struct listener, link);

        link = gf_list_next(&worker->listeners.open, link);
        visit(listener, worker->core->driver);
    }
}

static int listen_on_unix_socket(struct gf_worker *worker, char *ret_why, size_t why_size)
{
    struct gf_driver *driver = worker->core->driver;
    uint32_t octal = (uint32_t)worker->settings.unixsocketperm;
    struct gf_unix_socket file = {
        .path = worker->settings.unixsocket,
        .group = worker->settings.unixsocketgroup,
        .mode = (octal / 100) << 6 | (octal / 10 % 10) << 3 | octal % 10,
    };
    int handle =
        driver->ops->listen_unix ? driver->ops->listen_unix(driver, &file) : GF_EUNSUPPORTED;

    if (handle < 0) {
        snprintf(ret_why, why_size, "cannot listen on unixsocket %s: %s", file.path,
                 handle == GF_EADDRINUSE
                     ? "something else is at that path; move it, or choose another"
                 : handle == GF_EINVAL ? "the path is too long, or unixsocketgroup is unknown"
                                       : gf_error_text(handle));
        return handle;
    }
    listener_add(worker, handle, LISTENER_UNIX);
    gf_log_line(GF_LOG_NOTICE, "listening on unixsocket %s", file.path);
    return GF_OK;
}

void gf_listeners_init(struct gf_worker *worker, void (*spread)(struct gf_conn *conn))
{
    worker->listeners = (struct gf_listeners){.spread = spread};
    gf_list_init(&worker->listeners.open);
    gf_lobby_init(&worker->listeners.lobby);
}

int gf_listeners_start(struct gf_worker *worker, char *ret_why, size_t why_size)
{
    struct gf_ports ports;
    int error = gf_ports_open(worker, &ports, ret_why, why_size);

    listeners_add(worker, &ports);
    if (error == GF_OK && worker->core->id == 0 && worker->settings.unixsocket[0])
        error = listen_on_unix_socket(worker, ret_why, why_size);
    return error;
}

static void listener_accept(struct listener *listener, struct gf_driver *driver)
{
    driver->ops->accept_start(driver, listener->handle, &listener->accept);
}

void gf_listeners_accept(struct gf_worker *worker)
{
    if (!worker->listeners.accepting)
        listeners_each(worker, listener_accept);
    worker->listeners.accepting = true;
}

static void listener_set_keepalive(struct listener *listener, struct gf_driver *driver)
{
    if (listener->kind != LISTENER_UNIX && driver->ops->listen_keepalive)
        driver->ops->listen_keepalive(driver, listener->handle,
                                      (uint32_t)listener->worker->settings.tcp_keepalive);
}

void gf_listeners_apply_settings(struct gf_worker *worker)
{
    listeners_each(worker, listener_set_keepalive);
}

/* ---- closing ------------------------------------------------------------------------------- */

static void listener_close_done(struct gf_op *op, int result)
{
    struct listener *listener = gf_container(op, struct listener, closed);

    (void)result; /* the handle is gone either way */
    listener->worker->listeners.closing_count--;
    gf_free(GF_MEMORY_OTHER, listener);
}

static void listener_close(struct listener *listener, struct gf_driver *driver)
{
    if (listener->kind == LISTENER_UNIX) /* if the file stays, the next start replaces it */
        (void)driver->ops->file_remove(driver, listener->worker->settings.unixsocket);
    gf_list_remove(&listener->link);
    listener->worker->listeners.closing_count++;
    listener->closed.done = listener_close_done;
    driver->ops->close(driver, listener->handle, false, &listener->closed);
}

static void listener_close_if_tcp(struct listener *listener, struct gf_driver *driver)
{
    if (listener->kind != LISTENER_UNIX)
        listener_close(listener, driver);
}

static void listener_follow_tls(struct listener *listener, struct gf_driver *driver)
{
    if (listener->kind == LISTENER_TLS_PORT)
        listener_close(listener, driver);
    else
        listener_set_rule(listener);
}

void gf_listeners_replace(struct gf_worker *worker, const struct gf_ports *ports)
{
    listeners_each(worker, ports->is_only_tls ? listener_follow_tls : listener_close_if_tcp);
    if (worker->listeners.stopping)
        gf_ports_close(ports, worker->core->driver);
    else
        listeners_add(worker, ports);
}

static void listener_close_if_sentinel(struct listener *listener, struct gf_driver *driver)
{
    if (listener->kind == LISTENER_SENTINEL_PORT)
        listener_close(listener, driver);
}

void gf_listeners_close_sentinel_port(struct gf_worker *worker)
{
    listeners_each(worker, listener_close_if_sentinel);
}

void gf_listeners_stop(struct gf_worker *worker)
{
    worker->listeners.stopping = true;
    gf_timer_stop(worker->core, &worker->listeners.lobby.timer);
    gf_lobby_expire(worker, 0);
    listeners_each(worker, listener_close);
}

bool gf_listeners_stopped(const struct gf_worker *worker)
{
    return gf_list_empty(&worker->listeners.open) && worker->listeners.closing_count == 0 &&
           gf_encryption_is_quiet(worker);
}
