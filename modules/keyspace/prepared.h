/* gf_keyspace_give in two steps, of which only the first can fail.
 *
 * A command that stores several values, all or none, prepares all of their objects first. It may
 * pause in between, but must install or discard each object before it returns.
 */
#pragma once

#include "modules/keyspace/keyspace.h"

/* gf_keyspace_prepare - an object with the key's present expiry. It takes over `value`, which is no
 * structure, and zeroes it. NULL: there is no memory, and `value` is still the caller's. */
struct gf_object *gf_keyspace_prepare(struct gf_keyspace *keyspace, uint64_t hash,
                                      struct gf_bytes key, struct gf_value *value, uint64_t now_ms);

void gf_keyspace_install(struct gf_keyspace *keyspace, uint64_t hash, struct gf_object *object,
                         uint64_t now_ms);
void gf_keyspace_discard(struct gf_keyspace *keyspace, struct gf_object *object);
