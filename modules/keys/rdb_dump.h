/* A value as the payload that Redis's RESTORE takes (protocol/rdb/payload.h).
 *
 * Each value is written in the oldest RDB type that can hold it, and the payload carries the
 * version of that type, so that old servers take it.
 */
#pragma once

#include <stdbool.h>

#include "modules/keyspace/object.h"
#include "modules/module.h"

/* gf_rdb_dump_steps - as gf_type_steps, but lists and streams count by elements, not by blocks. */
uint64_t gf_rdb_dump_steps(const struct gf_type *type, const struct gf_object *object);

/* gf_rdb_dump - write the payload of `object` to an empty chain. May pause.
 *
 * Returns    false, and an empty chain, when the RDB format cannot hold the value: its type is a
 *            plug-in's, it is a stream with a block of more than 1 GB, or a set whose members
 *            expire.
 */
bool gf_rdb_dump(struct gf_exec *x, struct gf_object *object, struct gf_chain *chain);

/* gf_rdb_dump_members - the same for any set. Its members lose their expiry. */
void gf_rdb_dump_members(struct gf_exec *x, const struct gf_object *set, struct gf_chain *chain);
