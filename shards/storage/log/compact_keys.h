/* The walk of a rewrite over the keys of its partition. Private to compact.c and supply.c.
 *
 * Small values go several at a time. The walk stops in front of a large one, and stays there while
 * that value goes in pieces (modules/keyspace/pieces.h), one a step:
 *
 *     keys  WALKED  PIECE  HSET k …  PIECE  HDEL k …  PIECE  keys  WALKED  HSET k …
 *                            |                                               |
 *        who begins to read at ANEW passes over this,                 and runs this
 *        because the next piece has its effect
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_keyspace;
struct gf_object;
struct gf_worker;

/* gf_compact_keys_stop - the cursor up to which keys may be written now. Sets gf_compact.claimed to
 * the key that is in the way; any key will do to wait for a partition that is away. */
uint64_t gf_compact_keys_stop(struct gf_worker *worker);

/* gf_compact_keys_write - some more keys before `stop`, or a piece. False when none is left. */
bool gf_compact_keys_write(struct gf_worker *worker, uint64_t stop);

bool gf_compact_keys_need_pieces(const struct gf_worker *worker, const struct gf_object *object);

/* gf_compact_keys_tap - the pieces of that value begin. Each time that the same key begins again,
 * it may have twice the patches. So it ends some time. */
void gf_compact_keys_tap(const struct gf_worker *worker, struct gf_keyspace *keyspace,
                         const struct gf_object *object, uint32_t restarts);

/* gf_compact_keys_are_fetching - the walk waits for gf_cold_rewrite_fetch. */
bool gf_compact_keys_are_fetching(const struct gf_worker *worker);

/* gf_compact_keys_abandon - the rewrite ends, perhaps between two pieces. */
void gf_compact_keys_abandon(struct gf_worker *worker);
