/* Probing and opening TCP ports. See ports.h. */
#include "shards/execution/clients/ports.h"

#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "core/driver.h"
#include "shards/server.h"
#include "shards/worker.h"

static const char *listen_error_text(int error)
{
    switch (error) {
    case GF_EINVAL:
        return "it is not an address of this machine; choose others with --bind";
    case GF_EACCES:
        return "permission denied; ports below 1024 are for root";
    default:
        return gf_error_text(error);
    }
}

/* One address of `bind`. */
struct bind_address {
    char host[GF_BIND_HOST_MAX];
    bool optional; /* "-" in front: it may be missing */
};

static int bind_parse(const char *bind, struct bind_address *addresses, uint32_t *ret_count,
                      char *ret_why, size_t why_size)
{
    const char *rest = bind + strspn(bind, " ");
    uint32_t count = 0;

    while (*rest) {
        size_t size = strcspn(rest, " ");
        bool optional = rest[0] == '-';

        if (count == GF_BIND_ADDRESSES_MAX) {
            snprintf(ret_why, why_size, "bind: more than %d addresses", GF_BIND_ADDRESSES_MAX);
            return GF_EINVAL;
        }
        if (size >= GF_BIND_HOST_MAX) {
            snprintf(ret_why, why_size, "bind: not an address: %.*s", GF_BIND_HOST_MAX, rest);
            return GF_EINVAL;
        }
        addresses[count].optional = optional;
        memcpy(addresses[count].host, rest + optional, size - optional);
        addresses[count].host[size - optional] = '\0';
        if (strcmp(addresses[count].host, "localhost") == 0)
            snprintf(addresses[count].host, GF_BIND_HOST_MAX, "127.0.0.1");
        count++;
        rest += size;
        rest += strspn(rest, " ");
    }
    *ret_count = count;
    return GF_OK;
}

int gf_ports_resolve(const char *bind, struct gf_driver *driver, char *ret_numeric, char *ret_why,
                     size_t why_size)
{
    struct bind_address addresses[GF_BIND_ADDRESSES_MAX];
    uint32_t count = 0;
    size_t size = 0;
    int error = bind_parse(bind, addresses, &count, ret_why, why_size);

    ret_numeric[0] = '\0';
    for (uint32_t i = 0; i < count; i++) {
        if (driver->ops->resolve)
            driver->ops->resolve(driver, addresses[i].host, sizeof(addresses[i].host));
        size += (size_t)snprintf(ret_numeric + size, GF_BIND_TEXT_MAX - size, "%s%s ",
                                 addresses[i].optional ? "-" : "", addresses[i].host);
    }
    return error;
}

static int listen_nowhere(char *ret_why, size_t why_size)
{
    snprintf(ret_why, why_size, "bind: none of its addresses can be listened on");
    return GF_EINVAL;
}

/* ---- opening ------------------------------------------------------------------------------- */

struct opening {
    const struct gf_worker *worker;     /* does the work */
    const struct gf_settings *settings; /* to listen by */
    const struct gf_settings *old;      /* the server listens by these now; NULL at the start */
    uint16_t core;                      /* gets the sockets */
    struct gf_ports *ports;
    char *why;
    size_t why_size;
};

/* A core cannot wait for the resolver, so only the `bind` of the start may have host names. */
static const char *bind_of(const struct opening *opening, const struct gf_settings *settings)
{
    const struct gf_server *server = opening->worker->server;

    return strcmp(settings->bind, server->settings.bind) == 0 ? server->bind_numeric
                                                              : settings->bind;
}

/* "*", "0.0.0.0", "::*", "::". */
static bool is_wildcard(const char *host)
{
    return host[strspn(host, "*0.:")] == '\0';
}

static bool hosts_overlap(const char *host, const char *other)
{
    bool same_family = !strchr(host, ':') == !strchr(other, ':');

    return strcmp(host, other) == 0 || (same_family && (is_wildcard(host) || is_wildcard(other)));
}

/* Whether the old sockets cover this address, or a part of it. */
static bool overlaps_old(const struct opening *opening, const char *host)
{
    struct bind_address old[GF_BIND_ADDRESSES_MAX];
    uint32_t count = 0;

    if (opening->old && gf_settings_main_port(opening->old) != 0) /* it was parsed before */
        (void)bind_parse(bind_of(opening, opening->old), old, &count, opening->why,
                         opening->why_size);
    for (uint32_t i = 0; i < count; i++) {
        if (hosts_overlap(host, old[i].host))
            return true;
    }
    return false;
}

/* 0: the server has no port of this kind. */
static uint16_t port_of(const struct opening *opening, enum gf_port_kind kind)
{
    uint16_t cores_first = opening->worker->server->core_ports_first;
    const uint64_t ports[GF_PORT_KINDS] = {
        [GF_PORT_MAIN] = gf_settings_main_port(opening->settings),
        [GF_PORT_CORE] = cores_first != 0 ? cores_first + opening->core : 0,
        [GF_PORT_SENTINEL] = opening->settings->sentinel_port,
        [GF_PORT_BALANCER] = opening->settings->balancer_port,
        [GF_PORT_HTTP] = opening->settings->http_port,
        [GF_PORT_TLS] = opening->settings->port != 0 ? opening->settings->tls_port : 0,
    };

    return (uint16_t)ports[kind];
}

/* Whether this is the server's first socket on that address and port. It must then make sure that
 * no other server is there. At the start, gf_ports_probe has done that for the shared ports. */
static bool is_first(const struct opening *opening, const char *host, enum gf_port_kind kind)
{
    uint16_t port = port_of(opening, kind);

    if (kind == GF_PORT_CORE)
        return !overlaps_old(opening, host);
    if (!opening->old || opening->core > 0)
        return false;
    return ((kind == GF_PORT_MAIN || kind == GF_PORT_TLS) && port != opening->old->port &&
            port != opening->old->tls_port) ||
           !overlaps_old(opening, host);
}

static int open_port(struct opening *opening, const char *host, enum gf_port_kind kind)
{
    struct gf_driver *driver = opening->worker->core->driver;
    uint16_t port = port_of(opening, kind);
    enum gf_listen_mode mode = is_first(opening, host, kind) ? GF_LISTEN_TRIAL : GF_LISTEN_SHARED;
    int handle = driver->ops->listen(driver, host, port, mode);

    if (handle >= 0 && mode == GF_LISTEN_TRIAL && driver->ops->listen_undo) {
        driver->ops->listen_undo(driver, handle);
        handle = driver->ops->listen(driver, host, port, GF_LISTEN_SHARED);
    }
    if (handle < 0) {
        snprintf(opening->why, opening->why_size, "cannot listen on %s port %u: %s%s", host, port,
                 listen_error_text(handle),
                 kind == GF_PORT_CORE ? "; choose other ports for the cores with --core-port-base"
                                      : "");
        return handle;
    }
    opening->ports->items[opening->ports->count++] =
        (struct gf_port){.handle = handle, .kind = kind};
    return GF_OK;
}

bool gf_ports_keep_address(const struct gf_settings *settings, const struct gf_settings *old)
{
    return gf_settings_main_port(settings) == gf_settings_main_port(old) &&
           strcmp(settings->bind, old->bind) == 0;
}

/* A socket that is replaced resets the clients in its queue, so a change of TLS leaves the
 * others. */
static int open_ports(struct opening *opening)
{
    struct bind_address addresses[GF_BIND_ADDRESSES_MAX];
    bool is_only_tls = opening->old && gf_ports_keep_address(opening->settings, opening->old);
    enum gf_port_kind first = is_only_tls ? GF_PORT_TLS : GF_PORT_MAIN;
    uint32_t count;
    int error = bind_parse(bind_of(opening, opening->settings), addresses, &count, opening->why,
                           opening->why_size);

    opening->ports->count = 0;
    opening->ports->is_only_tls = is_only_tls;
    if (error != GF_OK || port_of(opening, first) == 0)
        return error;
    for (uint32_t i = 0; i < count; i++) {
        error = open_port(opening, addresses[i].host, first);
        if (error == GF_EADDRINUSE)
            return error; /* an optional address may be missing, but not another server's */
        for (enum gf_port_kind kind = first + 1; kind < GF_PORT_KINDS; kind++) {
            if (error == GF_OK && port_of(opening, kind) != 0)
                error = open_port(opening, addresses[i].host, kind);
        }
        if (error != GF_OK && !addresses[i].optional)
            return error;
    }
    return opening->ports->count > 0 ? GF_OK : listen_nowhere(opening->why, opening->why_size);
}

int gf_ports_open(const struct gf_worker *worker, struct gf_ports *ports, char *ret_why,
                  size_t why_size)
{
    struct opening opening = {
        .worker = worker,
        .settings = &worker->settings,
        .core = worker->core->id,
        .ports = ports,
        .why = ret_why,
        .why_size = why_size,
    };

    return open_ports(&opening);
}

struct gf_ports *gf_ports_open_all(const struct gf_worker *worker,
                                   const struct gf_settings *settings, char *ret_why,
                                   size_t why_size)
{
    struct opening opening = {
        .worker = worker,
        .settings = settings,
        .old = &worker->settings,
        .why = ret_why,
        .why_size = why_size,
    };
    struct gf_ports *all;
    int error = GF_OK;

    if (!worker->core->driver->ops->listen_undo) {
        snprintf(ret_why, why_size, "this I/O driver cannot change its sockets");
        return NULL;
    }
    all = gf_alloc_zero(GF_MEMORY_OTHER, worker->core->count * sizeof(*all));
    for (; opening.core < worker->core->count && error == GF_OK; opening.core++) {
        opening.ports = &all[opening.core];
        error = open_ports(&opening);
    }
    if (error == GF_OK)
        return all;
    for (uint16_t core = 0; core < worker->core->count; core++)
        gf_ports_close(&all[core], worker->core->driver);
    gf_free(GF_MEMORY_OTHER, all);
    return NULL;
}

void gf_ports_close(const struct gf_ports *ports, struct gf_driver *driver)
{
    for (uint32_t i = 0; i < ports->count; i++)
        driver->ops->listen_undo(driver, ports->items[i].handle);
}

/* ---- before the cores do ------------------------------------------------------------------- */

/* A socket that only asks whether the port is free. */
struct probe {
    struct gf_op op;
    int handle; /* negative: why not */
    bool closed;
};

static void probe_closed(struct gf_op *op, int result)
{
    (void)result; /* the handle is gone either way */
    gf_container(op, struct probe, op)->closed = true;
}

static void probe_close(struct gf_driver *driver, struct probe *probe)
{
    probe->op.done = probe_closed;
    driver->ops->close(driver, probe->handle, false, &probe->op);
    while (!probe->closed)
        driver->ops->run(driver, 0);
}

/* What the addresses' probes have found out. An address that may be missing must not be another
 * server's all the same. */
static int probes_judge(const struct probe *probes, const struct bind_address *addresses,
                        uint32_t count, uint16_t port, char *ret_why, size_t why_size)
{
    uint32_t opened = 0;

    for (uint32_t i = 0; i < count; i++) {
        int error = probes[i].handle < 0 ? probes[i].handle : GF_OK;

        opened += error == GF_OK;
        if (error == GF_OK || (addresses[i].optional && error != GF_EADDRINUSE))
            continue;
        if (error == GF_EADDRINUSE && opened == 0)
            snprintf(ret_why, why_size,
                     "port %u is already in use: is another server running? Choose one with --port",
                     port);
        else if (error == GF_EADDRINUSE)
            snprintf(ret_why, why_size,
                     "cannot listen on %s port %u: another server does, or an address before it "
                     "in --bind says the same",
                     addresses[i].host, port);
        else
            snprintf(ret_why, why_size, "cannot listen on %s port %u: %s", addresses[i].host, port,
                     listen_error_text(error));
        return error;
    }
    return opened > 0 || count == 0 ? GF_OK : listen_nowhere(ret_why, why_size);
}

/* Trials do not stand in each other's way, so the earlier addresses are compared by their text. */
static int probe_open(const struct probe *probes, const struct bind_address *addresses,
                      uint32_t index, uint16_t port, struct gf_driver *driver)
{
    for (uint32_t i = 0; i < index; i++) {
        if (probes[i].handle >= 0 && hosts_overlap(addresses[i].host, addresses[index].host))
            return GF_EADDRINUSE;
    }
    return driver->ops->listen(driver, addresses[index].host, port, GF_LISTEN_TRIAL);
}

int gf_ports_probe(const char *bind, uint16_t port, struct gf_driver *driver, char *ret_why,
                   size_t why_size)
{
    struct bind_address addresses[GF_BIND_ADDRESSES_MAX];
    struct probe probes[GF_BIND_ADDRESSES_MAX] = {0};
    uint32_t count;
    int error = bind_parse(bind, addresses, &count, ret_why, why_size);

    if (error != GF_OK || port == 0)
        return error;
    for (uint32_t i = 0; i < count; i++)
        probes[i].handle = probe_open(probes, addresses, i, port, driver);
    error = probes_judge(probes, addresses, count, port, ret_why, why_size);
    for (uint32_t i = 0; i < count; i++) {
        if (probes[i].handle >= 0)
            probe_close(driver, &probes[i]);
    }
    return error;
}
