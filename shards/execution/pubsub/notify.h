/* Keyspace notifications: changes of keys, published as messages.
 *
 *   SET k v in database 0, with notify-keyspace-events KE$:
 *       __keyspace@0__:k    "set"
 *       __keyevent@0__:set  "k"
 *
 * The core that makes a change publishes it, with the moment of its command (publish_order.h). No
 * message is built while the server has no subscribers.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/buf.h"
#include "shards/base/partitions/events.h"
#include "shards/base/settings/notify_flags.h"

struct gf_user;
struct gf_worker;

struct gf_notify {
    struct gf_event_sink sink;
    struct gf_worker *worker;
    uint32_t flags;
    struct gf_buf channel; /* scratch: a channel's name */
};

void gf_notify_init(struct gf_worker *worker);
void gf_notify_deinit(struct gf_worker *worker);

/* gf_notify_apply - the setting may have changed. It follows gf_hints_apply_settings. */
void gf_notify_apply(struct gf_worker *worker);

/* gf_notify_is_hidden - the message is a notification about a key that is not this user's. */
bool gf_notify_is_hidden(const struct gf_user *user, struct gf_bytes channel,
                         struct gf_bytes message);
