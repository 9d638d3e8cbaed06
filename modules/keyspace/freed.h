/* How far a keyspace has run ahead in freeing what has expired. No log has those removals, so they
 * are right only if no command with an earlier time follows. */
#pragma once

#include <stdint.h>

struct gf_keyspace;

/* gf_keyspace_note_freed - a key, or a part of a value, was freed because it had expired by
 * now_ms. */
void gf_keyspace_note_freed(struct gf_keyspace *keyspace, uint64_t now_ms);

/* gf_keyspace_take_freed_ms - the latest such time since the last call; or 0. */
uint64_t gf_keyspace_take_freed_ms(struct gf_keyspace *keyspace);
