/* How far a keyspace has run ahead in freeing what has expired. No log has those removals, so they
 * are right only if no command with an earlier time follows. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_buf;
struct gf_keyspace;

/* gf_keyspace_note_freed - a key, or a part of a value, was freed because it had expired by
 * now_ms. */
void gf_keyspace_note_freed(struct gf_keyspace *keyspace, uint64_t now_ms);

/* gf_keyspace_take_freed_ms - the latest such time since the last call; or 0. */
uint64_t gf_keyspace_take_freed_ms(struct gf_keyspace *keyspace);

/* gf_keyspace_purged_names - while the keyspace has a value purged: the list (subkeys.h) to which
 * gf_type.purge adds the parts, and which gf_keyspace_context.purged may read. Otherwise NULL. */
struct gf_buf *gf_keyspace_purged_names(const struct gf_keyspace *keyspace);

/* gf_keyspace_name_parts - whether gf_keyspace_purge_slice is to name the parts of a large value
 * that has ended as a whole, too. That takes longer than freeing it. */
void gf_keyspace_name_parts(struct gf_keyspace *keyspace, bool is_on);
