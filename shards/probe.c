/* Finds the local server's address, and judges its answer. See probe.h. */
#include "shards/probe.h"

#include <stdio.h>
#include <string.h>

#include "core/driver_ask.h"
#include "shards/base/settings/settings.h"
#include "shards/cluster/peers/host.h"
#include "shards/cluster/peers/peer_list.h"
#include "shards/storage/log/partial.h"

#define TRIES_MAX 10u

enum gf_probe gf_probe_named(const char *word)
{
    if (strcmp(word, "alive") == 0)
        return GF_PROBE_ALIVE;
    return strcmp(word, "ready") == 0 ? GF_PROBE_READY : GF_PROBE_NONE;
}

static void host_of_bind(const char *bind, char ret_host[GF_NODE_NAME_MAX])
{
    bind += strspn(bind, " -");
    if (gf_host_is_in_bind("*", bind) || gf_host_is_in_bind("127.0.0.1", bind))
        bind = "127.0.0.1";
    else if (gf_host_is_in_bind("::*", bind))
        bind = "::1";
    snprintf(ret_host, GF_NODE_NAME_MAX, "%.*s", (int)strcspn(bind, " "), bind);
}

/* A node of a cluster on loopback listens on its own address only. Other clusters are left out
 * before any name is looked up, so that a probe does not fail with DNS. */
static void host_find(const struct gf_settings *settings, struct gf_driver *driver,
                      char ret_host[GF_NODE_NAME_MAX])
{
    struct gf_peer_list list;
    uint32_t seat = GF_NO_SEAT;

    if (!settings->bind_is_given && settings->peers[0] &&
        !gf_peer_list_parse(&list, gf_bytes_of(settings->peers), gf_settings_main_port(settings)) &&
        gf_host_is_loopback(list.seats[0].host))
        seat = gf_peer_list_find_self(&list, settings, driver);
    host_of_bind(seat == GF_NO_SEAT ? settings->bind : list.seats[seat].host, ret_host);
}

/* A full server waits only a moment for the request (clients/lobby.h), and this process may have
 * been slower. */
static const char *health_ask(const char *address, uint16_t port, char ret_line[GF_ASK_LINE_MAX])
{
    for (uint32_t tries = 1;; tries++) {
        const char *failure = gf_driver_ask(address, port, "HEALTH\r\n", ret_line);

        if (failure || tries == TRIES_MAX || !strstr(ret_line, "max number of clients"))
            return failure;
    }
}

bool gf_probe_run(enum gf_probe probe, const struct gf_settings *settings, struct gf_driver *driver)
{
    char host[GF_NODE_NAME_MAX];
    const char *address = gf_settings_main_port(settings) != 0 ? host : settings->unixsocket;
    char line[GF_ASK_LINE_MAX];
    const char *failure;

    host_find(settings, driver, host);
    failure = health_ask(address, gf_settings_main_port(settings), line);
    if (failure) {
        fprintf(stderr, "gofish: no answer from %s port %u: %s\n", address,
                gf_settings_main_port(settings), failure);
        return false;
    }
    if (strcmp(line, "+OK") == 0 || gf_partial_is_reply(gf_bytes_of(line)) ||
        (probe == GF_PROBE_ALIVE && line[0] == '-'))
        return true;
    fprintf(stderr, "gofish: %s\n", line + (line[0] == '-'));
    return false;
}
