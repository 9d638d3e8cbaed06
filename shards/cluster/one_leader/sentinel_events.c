/* Compares two views, and publishes the difference in the formats of Redis Sentinel:
 *
 *   +switch-master           NAME OLD-IP OLD-PORT NEW-IP NEW-PORT
 *   +sdown, -sdown           master NAME IP PORT
 *   +sdown, -sdown, +slave   slave|sentinel IP:PORT IP PORT @ NAME MASTER-IP MASTER-PORT
 */
#include "shards/cluster/one_leader/sentinel_events.h"

#include "core/text.h"
#include "shards/execution/clients/cluster.h"
#include "shards/execution/pubsub/publish.h"
#include "shards/execution/pubsub/pubsub.h"
#include "shards/worker.h"

struct gf_sentinel_picture gf_sentinel_picture_of(const struct gf_view *view)
{
    struct gf_sentinel_picture picture = {.master = view->last_leader};

    for (uint32_t seat = 0; seat < view->seats_count; seat++) {
        if (!view->seats[seat].connected)
            continue;
        picture.connected |= 1u << seat;
        if (!(view->seats[seat].status.flags & (GF_NODE_LOADING | GF_NODE_WITNESS)))
            picture.up |= 1u << seat;
    }
    return picture;
}

/* A message that is being written. */
struct event {
    struct gf_worker *worker;
    struct gf_buf text;
};

static void add_address(struct event *event, uint32_t seat, char separator, uint16_t port)
{
    gf_text_format(&event->text, " %s%c%u", gf_cluster_seat_host(event->worker, seat).endpoint,
                   separator, port);
}

static void add_master(struct event *event, const char *prefix, uint32_t seat)
{
    gf_buf_add_text(&event->text, prefix);
    gf_buf_add_text(&event->text, event->worker->settings.sentinel_master_name);
    add_address(event, seat, ' ', gf_seat_port(&event->worker->view.seats[seat]));
}

static void add_instance(struct event *event, const char *type, uint32_t seat, uint16_t port)
{
    gf_buf_add_text(&event->text, type);
    add_address(event, seat, ':', port);
    add_address(event, seat, ' ', port);
}

static void publish(struct event *event, enum gf_subscription_kind kind, const char *channel)
{
    gf_publish_here(event->worker, (int)kind, gf_bytes_of(channel), gf_buf_bytes(&event->text));
    gf_buf_deinit(&event->text);
}

static void publish_node(struct gf_worker *worker, const char *channel, uint32_t seat,
                         uint32_t master)
{
    struct event event = {.worker = worker};

    if (seat != master)
        add_instance(&event, "slave", seat, gf_seat_port(&worker->view.seats[seat]));
    add_master(&event, seat == master ? "master " : " @ ", master);
    publish(&event, GF_SUBSCRIPTION_SENTINEL_CHANNEL, channel);
}

static void publish_sentinel(struct gf_worker *worker, const char *channel, uint32_t seat,
                             uint32_t master)
{
    struct event event = {.worker = worker};

    add_instance(&event, "sentinel", seat, worker->view.seats[seat].status.sentinel_port);
    add_master(&event, " @ ", master);
    publish(&event, GF_SUBSCRIPTION_SENTINEL_CHANNEL, channel);
}

static void publish_switch(struct gf_worker *worker, enum gf_subscription_kind kind,
                           uint32_t former)
{
    const struct gf_view *view = &worker->view;
    struct event event = {.worker = worker};

    add_master(&event, "", former == GF_NO_SEAT ? view->self : former);
    add_address(&event, view->last_leader, ' ', gf_seat_port(&view->seats[view->last_leader]));
    publish(&event, kind, "+switch-master");
}

static void publish_states(struct gf_worker *worker, struct gf_sentinel_picture before,
                           struct gf_sentinel_picture now)
{
    for (uint32_t seat = 0; seat < worker->view.seats_count; seat++) {
        uint32_t bit = 1u << seat;

        if ((before.up ^ now.up) & bit)
            publish_node(worker, now.up & bit ? "-sdown" : "+sdown", seat, before.master);
        if (((before.connected ^ now.connected) & bit) &&
            worker->view.seats[seat].status.sentinel_port != 0)
            publish_sentinel(worker, now.connected & bit ? "-sdown" : "+sdown", seat,
                             before.master);
    }
}

void gf_sentinel_events_publish(struct gf_worker *worker, struct gf_sentinel_picture before)
{
    struct gf_sentinel_picture now = gf_sentinel_picture_of(&worker->view);

    if (now.master != before.master && worker->settings.sentinel_master_name[0])
        publish_switch(worker, GF_SUBSCRIPTION_CHANNEL, before.master);
    if (worker->settings.sentinel_port == 0)
        return;
    if (before.master != GF_NO_SEAT)
        publish_states(worker, before, now);
    if (now.master == before.master)
        return;
    publish_switch(worker, GF_SUBSCRIPTION_SENTINEL_CHANNEL, before.master);
    if (before.master == GF_NO_SEAT)
        return;
    publish_node(worker, "+slave", before.master, now.master);
    if (!(now.up & (1u << before.master)))
        publish_node(worker, "+sdown", before.master, now.master);
}
