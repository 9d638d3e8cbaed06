/* Finds lost nodes in the map, and closes subscribers. See missed_events.h. */
#include "shards/cluster/routing/missed_events.h"

#include "shards/base/placement/directory.h"
#include "shards/base/placement/losses.h"
#include "shards/cluster/routing/state.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/pubsub/pubsub.h"
#include "shards/worker.h"

static bool may_begin_with(const struct gf_channel *channel, struct gf_bytes prefix)
{
    struct gf_bytes name = channel->name;

    for (size_t i = 0; i < prefix.size && i < name.size; i++) {
        if (name.data[i] != prefix.data[i])
            return channel->kind == GF_SUBSCRIPTION_PATTERN && strchr("*?[\\", name.data[i]);
    }
    return name.size > prefix.size;
}

static bool wants_events(const struct gf_conn *conn, enum gf_subscription_kind kind)
{
    const struct gf_list *list = &conn->subscriber->subscriptions[kind];

    for (struct gf_link *link = gf_list_peek_front(list); link; link = gf_list_next(list, link)) {
        struct gf_channel *it = gf_container(link, struct gf_subscription, conn_link)->channel;

        if (may_begin_with(it, GF_BYTES("__key")) || may_begin_with(it, GF_BYTES("__subkey")))
            return true;
    }
    return false;
}

static void subscribers_close(struct gf_worker *worker)
{
    struct gf_link *link = gf_list_peek_front(&worker->conns);

    while (link) {
        struct gf_conn *conn = gf_container(link, struct gf_conn, link);

        link = gf_list_next(&worker->conns, link);
        if (!conn->subscriber || !(wants_events(conn, GF_SUBSCRIPTION_CHANNEL) ||
                                   wants_events(conn, GF_SUBSCRIPTION_PATTERN)))
            continue;
        gf_conn_log(conn, GF_INCIDENT_CLOSED, "closed: keyspace events of a lost node are missing");
        gf_conn_close(conn, true);
    }
}

void gf_missed_events_look(struct gf_worker *worker)
{
    const struct gf_cluster_map *map = &worker->directory->map;
    uint64_t seen = worker->spread->map_version;

    worker->spread->map_version = map->version;
    if (seen != 0 && worker->settings.notify_keyspace_events[0] && gf_losses_any_after(map, seen))
        subscribers_close(worker);
}
