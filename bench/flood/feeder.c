/* See feeder.h. */
#include "bench/flood/feeder.h"

#include <err.h>
#include <stdlib.h>

#include "core/text.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/listener.h"
#include "shards/worker.h"

#define PIECE_SIZE 16384       /* as the server's receive buffers */
#define STAGE_POLL_NS 1000000u /* nobody wakes a core for the next stage */
#define CLOCK_STEP_NS 100u

struct gf_feeder_client {
    struct gf_driver driver;
    struct gf_feeder *feeder;
    struct gf_link link; /* in feeder->ready, or free */
    struct gf_flight flight;

    /* The connection's operations in flight; or NULL. */
    struct gf_recv_op *recv;
    struct gf_send_op *send;
    struct gf_op *close;
    bool recv_stops;
};

/* ---- a connection's driver ------------------------------------------------------------------- */

static struct gf_feeder_client *client_wake(struct gf_driver *driver)
{
    struct gf_feeder_client *client = gf_container(driver, struct gf_feeder_client, driver);

    if (gf_link_is_free(&client->link))
        gf_list_push_back(&client->feeder->ready, &client->link);
    return client;
}

static void driver_recv_start(struct gf_driver *driver, int handle, struct gf_recv_op *op)
{
    (void)handle;
    client_wake(driver)->recv = op;
}

static void driver_recv_stop(struct gf_driver *driver, struct gf_recv_op *op)
{
    (void)op;
    client_wake(driver)->recv_stops = true;
}

static void driver_send(struct gf_driver *driver, int handle, struct gf_send_op *op)
{
    (void)handle;
    client_wake(driver)->send = op;
}

static void driver_close(struct gf_driver *driver, int handle, bool linger, struct gf_op *op)
{
    struct gf_feeder_client *client = client_wake(driver);

    (void)handle;
    (void)linger;
    if (client->flight.owed.size > 0)
        errx(EXIT_FAILURE, "the node has closed a connection");
    client->close = op;
    client->recv_stops = true;
}

static bool driver_hung_up(struct gf_driver *driver, int handle)
{
    (void)driver;
    (void)handle;
    return false;
}

static const struct gf_driver_ops client_ops = {
    .name = "feed",
    .recv_start = driver_recv_start,
    .recv_stop = driver_recv_stop,
    .send = driver_send,
    .close = driver_close,
    .hung_up = driver_hung_up,
};

/* ---- a client -------------------------------------------------------------------------------- */

static bool feeder_goes_on(const struct gf_feeder *feeder)
{
    uint32_t keys = feeder->feed->options.one_thread_keys;

    if (feeder->stage != GF_FEEDER_MEASURE)
        return false;
    return keys > 0 ? feeder->tally.keys_count * feeder->core->count < keys
                    : feeder->core->now_ns < feeder->end_ns;
}

static void client_begin(struct gf_feeder_client *client)
{
    struct gf_feeder *feeder = client->feeder;
    const struct gf_pipelines *all = &feeder->feed->pipelines;

    GF_ASSERT(client->flight.owed.size == 0);
    client->flight = gf_flight_begin(
        feeder->stage == GF_FEEDER_FILL ? &all->fill : &all->items[feeder->next++ % all->count],
        &feeder->tally);
}

static void client_take_replies(struct gf_feeder_client *client)
{
    struct gf_feeder *feeder = client->feeder;
    struct gf_send_op *send = client->send;

    for (uint32_t i = 0; i < send->parts_count; i++) {
        gf_flight_receive(&client->flight, send->parts[i]);
        send->sent += send->parts[i].size;
    }
    client->send = NULL;
    send->op.done(&send->op, (int)send->sent);
    if (client->flight.owed.size > 0)
        return;
    if (feeder_goes_on(feeder))
        client_begin(client);
    else if (--feeder->busy_count == 0)
        atomic_fetch_sub(&feeder->feed->busy_count, 1);
}

static void client_give_requests(struct gf_feeder_client *client)
{
    struct gf_bytes piece = gf_text_head(client->flight.unsent, PIECE_SIZE);

    client->flight.unsent = gf_text_skip(client->flight.unsent, piece.size);
    client->recv->data = piece.data;
    client->recv->op.done(&client->recv->op, (int)piece.size);
    if (client->flight.unsent.size > 0)
        client_wake(&client->driver);
}

static void client_turn(struct gf_feeder_client *client)
{
    struct gf_op *close = client->close;

    if (client->send)
        client_take_replies(client);
    if (client->recv_stops) {
        struct gf_recv_op *recv = client->recv;

        client->recv = NULL;
        client->recv_stops = false;
        if (recv)
            recv->op.done(&recv->op, GF_ECANCELED);
    } else if (client->recv && client->flight.unsent.size > 0) {
        client_give_requests(client);
    }
    if (close) {
        client->close = NULL;
        close->done(close, GF_OK);
    }
}

/* ---- the core's driver ----------------------------------------------------------------------- */

static struct gf_feeder *feeder_of(const struct gf_driver *driver)
{
    return gf_container((uintptr_t)driver->ops, struct gf_feeder, ops);
}

static void feeder_follow_stage(struct gf_feeder *feeder)
{
    struct gf_feeding *feed = feeder->feed;
    enum gf_feeder_stage stage = atomic_load(&feed->stage);

    if (stage == feeder->stage)
        return;
    GF_ASSERT(feeder->busy_count == 0);
    feeder->stage = stage;
    feeder->tally = (struct gf_flood_tally){0};
    feeder->end_ns = feeder->core->now_ns + feed->options.duration_ms * UINT64_C(1000000);
    feeder->busy_count =
        stage == GF_FEEDER_FILL ? feeder->core->id == 0 : feed->options.connections;
    for (uint32_t i = 0; i < feeder->busy_count; i++)
        client_begin(client_wake(&feeder->clients[i].driver));
    if (feeder->busy_count == 0)
        atomic_fetch_sub(&feed->busy_count, 1);
}

static uint32_t feeder_run(struct gf_driver *driver, uint64_t timeout_ns)
{
    struct gf_feeder *feeder = feeder_of(driver);
    struct gf_list ready;
    uint32_t count;

    if (!gf_list_empty(&feeder->ready))
        timeout_ns = 0;
    else if (feeder->busy_count == 0 && timeout_ns > STAGE_POLL_NS)
        timeout_ns = STAGE_POLL_NS;
    count = feeder->real_ops->run(driver, timeout_ns);
    if (driver->awake)
        driver->awake(driver->awake_context);
    feeder_follow_stage(feeder);
    gf_list_init(&ready);
    gf_list_splice_back(&ready, &feeder->ready);
    for (struct gf_link *link; (link = gf_list_pop_front(&ready)); count++)
        client_turn(gf_container(link, struct gf_feeder_client, link));
    return count;
}

static uint64_t feeder_now_ns(struct gf_driver *driver)
{
    return feeder_of(driver)->feed->clock_ns += CLOCK_STEP_NS;
}

static void client_open(struct gf_feeder_client *client, struct gf_feeder *feeder,
                        struct gf_worker *worker)
{
    struct gf_session session = gf_session_begin(worker);

    *client = (struct gf_feeder_client){.driver.ops = &client_ops, .feeder = feeder};
    session.authenticated = true;
    session.is_anchored = true; /* only a socket can move to another core */
    gf_conn_open_on(worker, &client->driver, -1, &session);
}

void gf_feeder_init(struct gf_feeder *feeder, struct gf_feeding *feed, struct gf_worker *worker)
{
    struct gf_core *core = worker->core;
    uint32_t count = feed->options.connections;

    *feeder = (struct gf_feeder){
        .ops = *core->driver->ops,
        .real_ops = core->driver->ops,
        .feed = feed,
        .core = core,
        .clients = gf_alloc(GF_MEMORY_OTHER, count * sizeof(*feeder->clients)),
        .next = (uint32_t)((uint64_t)feed->pipelines.count * core->id / core->count),
    };
    feeder->ops.run = feeder_run;
    if (feed->options.one_thread_keys > 0) {
        feed->clock_ns = gf_core_clock_ns(core);
        feeder->ops.now_ns = feeder_now_ns;
    }
    core->driver->ops = &feeder->ops;
    gf_list_init(&feeder->ready);
    for (uint32_t i = 0; i < count; i++)
        client_open(&feeder->clients[i], feeder, worker);
}

void gf_feeder_deinit(struct gf_feeder *feeder)
{
    feeder->core->driver->ops = feeder->real_ops;
    gf_free(GF_MEMORY_OTHER, feeder->clients);
}
