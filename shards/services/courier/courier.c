/* See courier.h. */
#include "shards/services/courier/courier.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>

#include "core/log.h"
#include "shards/base/placement/wire_format.h"
#include "shards/server.h"
#include "shards/worker.h"

/* Any core may write a hint while it has borrowed the partition, so couriers poll. */
#define BUSY_REST_NS 4000000u
#define IDLE_REST_NS 20000000u
#define FAILED_REST_NS 100000000u
#define WARNING_NS (3 * GF_SECOND_NS) /* longer than a failover */

static struct gf_routines *routines_of(const struct gf_courier *courier)
{
    return &courier->worker->couriers->routines;
}

static void rest_fired(struct gf_timer *timer)
{
    gf_routines_wake(routines_of(gf_container(timer, struct gf_courier, rest)));
}

/* A record is one word, and may be larger than any that a client could send. */
static void client_open(struct gf_courier *courier)
{
    static const struct gf_parser_limits limits = GF_PARSER_LIMITS_DEFAULT;
    struct gf_conn *conn;

    gf_self_client_close(&courier->client);
    gf_self_client_open_for(&courier->client, routines_of(courier));
    conn = courier->client.bridge.conn;
    conn->session.is_courier = conn->session.no_touch = true;
    conn->reply.budgeted = (uint8_t)gf_conn_budget(conn);
    if (conn->parser.limits->bulk_size_max <= limits.bulk_size_max)
        conn->parser.limits = &limits;
}

static void courier_main(struct gf_routine *routine)
{
    struct gf_courier *courier = gf_container(routine, struct gf_courier, routine);

    courier->run(courier);
    gf_self_client_close(&courier->client);
    gf_chain_clear(&courier->commands);
    gf_buf_deinit(&courier->replies);
    if (courier->number != 0)
        courier->worker->hints->figures[courier->index].error[0] = '\0';
    if (courier->ended)
        gf_timer_start(courier->worker->core, courier->ended, 0);
}

void gf_courier_start(struct gf_courier *courier, void (*run)(struct gf_courier *courier))
{
    courier->run = run;
    courier->rest.fired = rest_fired;
    gf_routines_start(routines_of(courier), &courier->routine, courier_main);
}

struct gf_destinations *gf_courier_copy_link(struct gf_courier *courier)
{
    struct gf_destinations *copy =
        gf_destinations_create(gf_bytes_of(courier->worker->settings.hint_destinations));

    courier->index = GF_SITE_INDEX;
    courier->line_hash = copy->all[GF_SITE_INDEX].hash ?: 1;
    return copy;
}

bool gf_courier_goes_on(const struct gf_courier *courier)
{
    const struct gf_worker *worker = courier->worker;
    const struct gf_destination *destination = gf_hints_destination(worker, courier->index);

    if (courier->number != 0 && (!destination || destination->number != courier->number))
        return false;
    if (courier->line_hash != 0 && (!destination || destination->hash != courier->line_hash))
        return false;
    if (courier->is_wanted && !courier->is_wanted(courier))
        return false;
    return !worker->couriers->has_left && worker->shutdown.since_ms == 0 &&
           worker->view.role == GF_ROLE_LEADER && !gf_loading_is_on(worker);
}

/* ---- pipelines ------------------------------------------------------------------------------- */

void gf_courier_add(struct gf_courier *courier, const struct gf_bytes *words, uint32_t count)
{
    gf_resp_put_request(&courier->commands, words, count);
    courier->commands_count++;
}

struct gf_bytes gf_courier_run(struct gf_courier *courier)
{
    struct gf_self_client *client = &courier->client;
    uint32_t count = courier->commands_count;
    struct gf_buf commands = {0};

    gf_buf_deinit(&courier->replies);
    courier->commands_count = 0;
    if (count == 0 || !gf_courier_goes_on(courier)) {
        gf_chain_clear(&courier->commands);
        return GF_BYTES("");
    }
    if (!client->is_open)
        client_open(courier);
    gf_buf_take_chain(&commands, &courier->commands);
    gf_self_client_submit(client, &commands, count);
    while (gf_self_client_is_busy(client) && gf_courier_goes_on(courier))
        gf_routines_wait(routines_of(courier));
    if (client->bridge.has_overflowed)
        (void)gf_courier_fail(courier, "there is no memory to read hints");
    if (client->bridge.has_overflowed || !gf_courier_goes_on(courier))
        gf_self_client_close(&courier->client);
    courier->replies = gf_bridge_take_replies(&client->bridge);
    return gf_buf_bytes(&courier->replies);
}

struct gf_bytes gf_courier_next(struct gf_courier *courier, struct gf_bytes *replies)
{
    struct gf_bytes reply = gf_resp_next(replies);

    if (reply.size == 0) {
        (void)gf_courier_fail(courier, "a connection was closed");
    } else if (gf_text_take(&reply, "-")) {
        reply = gf_text_head(gf_text_cut(&reply, '\r'), GF_HINTS_ERROR_SIZE);
        (void)gf_courier_fail(courier, "%.*s", (int)reply.size, reply.data);
        return GF_BYTES("");
    }
    return reply;
}

/* The text may come from another server, and goes into replies and the log. */
bool gf_courier_fail(struct gf_courier *courier, const char *format, ...)
{
    va_list arguments;

    if (courier->error[0])
        return false;
    va_start(arguments, format);
    if (vsnprintf(courier->error, sizeof(courier->error), format, arguments) <= 0)
        snprintf(courier->error, sizeof(courier->error), "an error without a text");
    va_end(arguments);
    for (char *at = courier->error; *at; at++)
        *at = isprint((uint8_t)*at) ? *at : '?';
    return false;
}

/* ---- waiting --------------------------------------------------------------------------------- */

void gf_courier_step(struct gf_courier *courier)
{
    gf_pace_step(&routines_of(courier)->pace, 1);
}

void gf_courier_sleep(struct gf_courier *courier, uint64_t duration_ns)
{
    struct gf_core *core = courier->worker->core;

    courier->rest_end_ns = core->now_ns + duration_ns;
    gf_timer_start(core, &courier->rest, duration_ns);
    do
        gf_routines_wait(routines_of(courier));
    while (core->now_ns < courier->rest_end_ns && gf_courier_goes_on(courier));
    gf_timer_stop(core, &courier->rest);
}

void gf_courier_hurry(struct gf_courier *courier)
{
    if (!gf_routine_runs(&courier->routine) || gf_timer_is_idle(&courier->rest) ||
        courier->failing_ns != 0 || courier->rest_end_ns == 0)
        return;
    courier->rest_end_ns = 0;
    gf_timer_start(courier->worker->core, &courier->rest, 0);
}

static void error_publish(struct gf_courier *courier)
{
    const char *whom = courier->index == GF_SITE_INDEX ? "the other site" : "a feed's stream";
    uint64_t now_ns = courier->worker->core->now_ns;
    bool lasts;

    memcpy(courier->worker->hints->figures[courier->index].error, courier->error,
           sizeof(courier->error));
    courier->failing_ns = courier->error[0] ? courier->failing_ns ?: now_ns : 0;
    lasts = courier->error[0] && now_ns > courier->failing_ns + WARNING_NS;
    if (lasts && !courier->has_warned)
        gf_log_line(GF_LOG_WARNING, "hints: changes cannot reach %s: %s", whom, courier->error);
    else if (!lasts && courier->has_warned)
        gf_log_line(GF_LOG_NOTICE, "hints: changes reach %s again", whom);
    courier->has_warned = lasts;
}

void gf_courier_end_round(struct gf_courier *courier, enum gf_courier_load load)
{
    uint64_t now_ns = courier->worker->core->now_ns;
    bool has_failed = courier->error[0];

    if (courier->number != 0 && gf_courier_goes_on(courier))
        error_publish(courier);
    memcpy(courier->last_error, courier->error, sizeof(courier->error));
    courier->error[0] = '\0';
    gf_buf_deinit(&courier->replies);
    if (load != GF_COURIER_IDLE)
        courier->busy_ns = now_ns;
    if (has_failed)
        gf_courier_sleep(courier, FAILED_REST_NS);
    else if (load != GF_COURIER_BEHIND)
        gf_courier_sleep(courier,
                         now_ns < courier->busy_ns + GF_SECOND_NS ? BUSY_REST_NS : IDLE_REST_NS);
}
