/* One command of a transaction over nodes, wherever its keys are.
 *
 *   its keys                                    how it runs
 *   on one node                                 there
 *   on several; it treats each on its own       split, one part for each node, and merged
 *   all keys                                    on each node, and merged
 *   on several; it touches little of a value    as a few commands on one key each (sequence.h)
 *   on several; any other command               here, on copies of its keys (copies.h)
 */
#pragma once

#include "shards/cluster/routing/coordinator.h"
#include "shards/cluster/routing/where.h"

/* gf_calls_on_keys - the `on_keys` of gf_over_nodes_hooks. */
bool gf_calls_on_keys(struct gf_batch *batch, struct gf_call *call,
                      enum gf_txn_verdict *ret_verdict);

/* gf_calls_split - commands with a `merge` or with one key, in one round trip. The transaction has
 * their keys. */
void gf_calls_split(struct gf_coordinator *c, const struct gf_call *calls, uint32_t count);

/* gf_calls_merge - appends one reply that is made of the next reply of each party with `is_asked`.
 * false: one of them is lost, or has bounced.
 *
 * key_parties  the party of each key, for GF_MERGE_KEYS
 */
bool gf_calls_merge(struct gf_round_of_nodes *round, const struct gf_call *call,
                    struct gf_party *const *key_parties, uint32_t keys_count);
