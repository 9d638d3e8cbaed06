/* How a coordinator gets keys on other nodes. README.md says why nobody waits for ever.
 *
 * All nodes are tried at once. After a refusal, a transaction without keys gives everything back,
 * and waits node by node in ascending order. One that has keys waits where it was refused.
 */
#pragma once

#include "shards/cluster/routing/coordinator.h"

#define GF_DEADLOCK_TIMEOUTS 2u /* of a script that has written, and lacks the token */

/* All but the last return false if the transaction has failed. */

bool gf_node_locks_want(struct gf_coordinator *c, const struct gf_hold_key *keys, uint32_t count);

/* gf_node_locks_try_each - a transaction without keys gets those of these that are free. */
bool gf_node_locks_try_each(struct gf_coordinator *c, const struct gf_hold_key *keys,
                            uint32_t count);

/* gf_node_locks_want_all - all keys of all nodes. Afterwards the parties that have begun and are
 * not the token's are those of the owners; the job's own hold stands for this node. */
bool gf_node_locks_want_all(struct gf_coordinator *c);

/* gf_node_locks_want_here - all keys of this node, whatever the others do. Sets c->here.
 * No partition can arrive meanwhile, so the transaction should have all its other keys. */
bool gf_node_locks_want_here(struct gf_coordinator *c);

/* gf_node_locks_want_token - the cluster's: that of the node which owns partition 0. */
enum gf_txn_verdict gf_node_locks_want_token(struct gf_batch *batch);

/* gf_node_locks_is_own - the job's own hold has this key, or may take it. */
bool gf_node_locks_is_own(struct gf_batch *batch, struct gf_hold_key key);
