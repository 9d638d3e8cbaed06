/* See self_client.h. */
#include "shards/services/outbound/self_client.h"

#include "shards/worker.h"

bool gf_self_client_is_busy(const struct gf_self_client *client)
{
    return client->is_open && (client->bridge.commands.size > 0 || client->bridge.owed_count > 0);
}

static void pump_later(struct gf_self_client *client)
{
    gf_core_defer_once(client->bridge.core, GF_PHASE_WORK, &client->pump);
}

static void pump_done(struct gf_op *op, int result)
{
    struct gf_self_client *client = gf_container(op, struct gf_self_client, pump);
    struct gf_bridge *bridge = &client->bridge;

    (void)result; /* always GF_OK */
    if (bridge->close) {
        client->is_open = false;
        gf_bridge_deinit(bridge);
        gf_core_defer_cancel(bridge->core, op);
    } else if (client->closes) {
        gf_conn_close(bridge->conn, false);
    } else {
        gf_bridge_collect(bridge, SIZE_MAX);
        gf_bridge_confirm(bridge);
        gf_bridge_deliver(bridge, false);
    }
    client->pumped(client);
}

void gf_self_client_open(struct gf_self_client *client, struct gf_worker *worker,
                         void (*pumped)(struct gf_self_client *client))
{
    *client = (struct gf_self_client){.pumped = pumped, .pump.done = pump_done, .is_open = true};
    gf_bridge_open(&client->bridge, worker, &client->pump);
}

static void routines_wake(struct gf_self_client *client)
{
    if (!gf_self_client_is_busy(client))
        gf_routines_wake(client->routines);
}

void gf_self_client_open_for(struct gf_self_client *client, struct gf_routines *routines)
{
    gf_self_client_open(client, routines->worker, routines_wake);
    client->routines = routines;
}

void gf_self_client_submit(struct gf_self_client *client, struct gf_buf *commands, uint32_t count)
{
    GF_ASSERT(client->is_open);
    gf_bridge_submit(&client->bridge, commands, count);
    pump_later(client);
}

void gf_self_client_hang_up(struct gf_self_client *client)
{
    client->closes = true;
    if (client->is_open)
        pump_later(client);
}

void gf_self_client_close(struct gf_self_client *client)
{
    gf_self_client_hang_up(client);
    while (client->is_open)
        gf_routines_wait(client->routines);
}
