/* A routine's connection to its own server. The commands run on the core's stack, and the routines
 * are woken when all are answered or the connection has ended. */
#pragma once

#include "shards/services/outbound/bridge.h"
#include "shards/services/outbound/routine.h"

struct gf_self_client {
    struct gf_routines *routines;
    struct gf_bridge bridge;
    struct gf_op pump;
    bool is_open;
    bool closes;
};

/* gf_self_client_open - as gf_bridge_open. */
void gf_self_client_open(struct gf_self_client *client, struct gf_routines *routines);

/* gf_self_client_submit - takes `count` commands, while it is open and not busy. */
void gf_self_client_submit(struct gf_self_client *client, struct gf_buf *commands, uint32_t count);

bool gf_self_client_is_busy(const struct gf_self_client *client);

/* gf_self_client_take_replies - the caller owns them. */
struct gf_buf gf_self_client_take_replies(struct gf_self_client *client);

/* gf_self_client_close - waits until the connection has ended. It may be repeated. */
void gf_self_client_close(struct gf_self_client *client);
