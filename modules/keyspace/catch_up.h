/* For a user of a keyspace whose clock is behind that of the users before it: a running script.
 * What has expired for them must not come back for it.
 */
#pragma once

#include "modules/keyspace/keyspace.h"

enum gf_catch_up {
    GF_CATCH_UP_DONE,
    GF_CATCH_UP_EXPIRED, /* done: the key's own expiry had passed, and it is removed */
    GF_CATCH_UP_MORE,    /* call again */
};

/* gf_keyspace_catch_up - remove the key if it has expired by now_ms, or else a bounded number of
 * the expired parts of its value. Listeners are told, as in the background. */
enum gf_catch_up gf_keyspace_catch_up(struct gf_keyspace *keyspace, uint64_t hash,
                                      struct gf_bytes key, uint64_t now_ms);

/* gf_object_access_rewind - an access between then_ms and now_ms counts as one at then_ms. Access
 * times wrap, so a time in the future would look very old. */
void gf_object_access_rewind(const struct gf_keyspace_context *context, struct gf_object *object,
                             uint64_t then_ms, uint64_t now_ms);

/* Tells a walk the time by which it judges whether a key has expired. */
struct gf_walk_clock {
    uint64_t (*time_of)(const struct gf_walk_clock *clock, struct gf_bytes key);
};

/* gf_keyspace_set_walk_clock - scans and random choices ask `clock` instead of using their now_ms,
 * until it is set to NULL. Borrowed. */
void gf_keyspace_set_walk_clock(struct gf_keyspace *keyspace, const struct gf_walk_clock *clock);
