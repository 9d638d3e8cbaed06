/* Brings sockets to the beacon. See line.h. */
#include "shards/cluster/peers/line.h"

#include "core/beacon.h"
#include "core/log.h"
#include "core/tls_stream.h"

static void line_released(void *owner, struct gf_socket socket)
{
    struct gf_line *line = owner;

    line->wire = NULL;
    gf_beacon_connect(line->beacon, line->number, socket.handle,
                      socket.tls ? gf_tls_stream_dissolve(socket.tls) : NULL);
    gf_log_line(GF_LOG_INFO, "cluster: the beacon is connected to %s", line->name);
}

static void line_broken(void *owner, const char *why)
{
    (void)why; /* the caller tries again */
    gf_line_close(owner);
}

static const struct gf_wire_hooks line_hooks = {.broken = line_broken, .released = line_released};

void gf_line_connect(struct gf_line *line, struct gf_wire *wire)
{
    gf_line_close(line);
    line->wire = wire;
    gf_wire_own(wire, &line_hooks, line);
    gf_wire_release(wire);
}

static void line_call_done(void *owner, const struct gf_peer_call_result *result)
{
    struct gf_line *line = owner;

    line->call = NULL;
    if (result->wire)
        gf_line_connect(line, result->wire);
}

bool gf_line_is_missing(const struct gf_line *line)
{
    return line->beacon && !line->call && !line->wire &&
           !gf_beacon_is_connected(line->beacon, line->number);
}

void gf_line_call(struct gf_line *line, struct gf_peers *peers, const struct gf_callee *callee)
{
    line->call = gf_peer_call_start(peers, callee, line_call_done, line);
}

void gf_line_close(struct gf_line *line)
{
    gf_peer_call_cancel(line->call);
    gf_wire_close(line->wire);
    line->call = NULL;
    line->wire = NULL;
    if (line->beacon)
        gf_beacon_connect(line->beacon, line->number, -1, NULL);
}
