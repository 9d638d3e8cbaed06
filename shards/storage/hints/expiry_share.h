/* How fast keys and fields may expire under a feed.
 *
 * The search for them is faster than a courier, and must not build a backlog that writers wait for.
 * Nor may writers stop the search, or live keys would be evicted instead. So beside a backlog, each
 * core's search has a *credit*: half of the bytes that its courier delivers.
 */
#pragma once

#include "shards/storage/hints/feed_hint.h"

/* gf_expiry_share_is_spent - one of these feeds takes such events, and has no room for more. The
 * search is started again when it has. */
bool gf_expiry_share_is_spent(struct gf_worker *worker, uint32_t feeds, uint32_t classes);

/* gf_expiry_share_add - gf_feed_hints_add for an expiry. The credits pay if the search has found
 * it, and not a command. */
void gf_expiry_share_add(struct gf_key_edit *edit, const struct gf_feed_change *change);

/* gf_expiry_share_spend - the search has left a key to the sweeper, whose hints take `size`. */
void gf_expiry_share_spend(struct gf_worker *worker, uint32_t feeds, uint64_t size);

/* gf_expiry_share_renew - this core's courier has delivered a round of `size` bytes, perhaps 0.
 *
 * is_behind   the round has left hints out
 */
void gf_expiry_share_renew(struct gf_worker *worker, uint32_t feed, uint64_t size, bool is_behind);
