/* A connection of the server to itself, and the pump of its bridge. The commands run on the core's
 * stack. After each stroke of the pump the owner is called, or its routines are woken. */
#pragma once

#include "shards/services/outbound/bridge.h"
#include "shards/services/outbound/routine.h"

struct gf_self_client {
    void (*pumped)(struct gf_self_client *client); /* may consume replies, and submit commands */
    struct gf_routines *routines;                  /* or NULL */
    struct gf_bridge bridge;
    struct gf_op pump;
    bool is_open;
    bool closes;
};

/* gf_self_client_open - as gf_bridge_open. The last call of `pumped` finds it no longer open. */
void gf_self_client_open(struct gf_self_client *client, struct gf_worker *worker,
                         void (*pumped)(struct gf_self_client *client));

/* gf_self_client_open_for - the routines are woken when all is answered, or when it has ended. */
void gf_self_client_open_for(struct gf_self_client *client, struct gf_routines *routines);

/* gf_self_client_submit - takes `count` commands, while it is open and not busy. */
void gf_self_client_submit(struct gf_self_client *client, struct gf_buf *commands, uint32_t count);

bool gf_self_client_is_busy(const struct gf_self_client *client);

/* gf_self_client_hang_up - the connection ends soon. gf_self_client_close - a routine also waits
 * for that. Both may be repeated. */
void gf_self_client_hang_up(struct gf_self_client *client);
void gf_self_client_close(struct gf_self_client *client);
