/* Keyspace notifications: a sink of key events that publishes them. */
#include "shards/execution/pubsub/notify.h"

#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/text.h"
#include "modules/keyspace/heap.h"
#include "modules/subkeys.h"
#include "shards/execution/pubsub/pubsub.h"
#include "shards/server.h"
#include "shards/storage/hints/departure.h"
#include "shards/storage/log/upkeep.h"
#include "shards/worker.h"

static void publish(void *context, struct gf_notification it)
{
    struct gf_notify *notify = context;
    const struct gf_router *router = &notify->worker->server->router;
    /* Not always this core: a command over several cores runs on one of them. */
    uint16_t owner = router->owners[gf_router_partition(router, it.key)];
    struct gf_bytes channel;
    char start[40];

    snprintf(start, sizeof(start), "__%s@%u__:", it.kind, it.db);
    notify->channel.size = 0;
    gf_buf_add_text(&notify->channel, start);
    gf_buf_add(&notify->channel, it.subject);
    channel = (struct gf_bytes){.data = notify->channel.data, .size = notify->channel.size};
    notify->worker->audience.events_count += notify->worker->audience.sends_events_away;
    gf_publish_event(notify->worker, owner, channel, it.message);
}

static void notify_take(struct gf_event_sink *sink, const struct gf_event *event)
{
    struct gf_notify *notify = gf_container(sink, struct gf_notify, sink);
    struct gf_bytes key = event->key, name = gf_bytes_of(event->name ?: "");

    if (!event->name || !(notify->worker->layout.splits_keys ||
                          gf_publish_is_wanted(notify->worker, GF_SUBSCRIPTION_CHANNEL)))
        return;
    if (event->classes & GF_EVENT_SUBKEYS) {
        gf_subkeys_publish((struct gf_subkey_event){event->classes, event->name, event->db, key},
                           notify->flags, publish, notify);
        return;
    }
    if (notify->flags & GF_NOTIFY_KEYSPACE)
        publish(notify, (struct gf_notification){"keyspace", event->db, key, key, name});
    if (notify->flags & GF_NOTIFY_KEYEVENT)
        publish(notify, (struct gf_notification){"keyevent", event->db, key, name, key});
}

void gf_notify_init(struct gf_worker *worker)
{
    worker->notify = gf_alloc(GF_MEMORY_OTHER, sizeof(*worker->notify));
    *worker->notify = (struct gf_notify){.worker = worker, .sink.take = notify_take};
    gf_events_add(&worker->events, &worker->notify->sink);
}

void gf_notify_deinit(struct gf_worker *worker)
{
    gf_events_remove(&worker->events, &worker->notify->sink);
    gf_buf_deinit(&worker->notify->channel);
    gf_free(GF_MEMORY_OTHER, worker->notify);
    worker->notify = NULL;
}

static bool key_is_awaited(const struct gf_worker *worker, struct gf_bytes key)
{
    uint64_t hash = gf_keyspace_hash(worker->server->hash_seed, key);

    return gf_locks_has_holder(&worker->locks, hash) ||
           gf_locks_has_placed(&worker->locks, gf_router_partition(&worker->server->router, key),
                               &hash);
}

/* A late command's events would come before the expiry of its key, or of that key's fields. */
static bool key_stays(const struct gf_keyspace *keyspace, const struct gf_object *object,
                      uint32_t class)
{
    struct gf_worker *worker = gf_worker_of(gf_core_here());
    bool is_told = class == GF_EVENT_HASH ? gf_keyspace_context_of(keyspace)->purged != NULL
                                          : class == GF_EVENT_EXPIRED;

    if (is_told && !gf_locks_idle(&worker->locks) && !gf_worker_follows(worker) &&
        key_is_awaited(worker, gf_object_key(object)))
        return true;
    return worker->destinations && gf_departure_keeps(keyspace, object, class);
}

void gf_notify_apply(struct gf_worker *worker)
{
    struct gf_notify *notify = worker->notify;
    const uint32_t channels = GF_NOTIFY_KEYSPACE | GF_NOTIFY_KEYEVENT | GF_SUBKEY_CHANNELS;
    bool good = gf_notify_parse(worker->settings.notify_keyspace_events, &notify->flags);
    uint32_t classes = (notify->flags & ~channels) | gf_subkeys_wanted(notify->flags);

    GF_ASSERT(good); /* gf_settings_check has looked */
    gf_events_want(&worker->events, &notify->sink, notify->flags & channels ? classes : 0);
    worker->audience.sends_events_away = notify->sink.wanted != 0 && worker->layout.splits_keys;
    worker->events.moments.are_used = notify->sink.wanted != 0 && !worker->layout.splits_keys;
    if (worker->events.moments.are_used)
        worker->heap->keeps = key_stays;
    worker->audience.wants_command_events =
        (notify->sink.wanted & ~(uint32_t)(GF_EVENT_EXPIRED | GF_EVENT_EVICTED)) != 0;
}

bool gf_notify_is_hidden(const struct gf_user *user, struct gf_bytes channel,
                         struct gf_bytes message)
{
    struct gf_bytes kind, db, key;

    if (!gf_text_take(&channel, "__"))
        return false;
    kind = gf_text_cut(&channel, '@');
    db = gf_text_cut(&channel, '_');
    return gf_text_take(&channel, "_:") && gf_notification_key(kind, channel, message, &key) &&
           !gf_rights_allow_news(user, db, key);
}
