/* WATCH in a spread cluster.
 *
 * The keys' nodes watch them for a circuit that the client keeps, this node too. EXEC locks the
 * watched keys with its own, and then has each participant look at the watches of its node. A watch
 * ends with its circuit, and when its partition changes hands: EXEC answers null then.
 */
#pragma once

#include "shards/cluster/routing/coordinator.h"

struct gf_remote;

/* gf_watches_add - WATCH, on the fiber of its job. */
enum gf_txn_verdict gf_watches_add(struct gf_batch *batch, const struct gf_call *call,
                                   struct gf_conn *conn);

/* gf_watches_forget - all of a connection's. gf_watches_leave - the same; it does not tidy. */
void gf_watches_forget(struct gf_conn *conn);
void gf_watches_leave(struct gf_remote *remote);

/* gf_watches_lock - the keys of the EXEC, and the watched ones. false: the transaction has failed.
 * gf_watches_check - no watched key has changed. */
bool gf_watches_lock(struct gf_coordinator *c, const struct gf_job *job);
bool gf_watches_check(struct gf_coordinator *c, const struct gf_conn *conn);

/* gf_watches_hold - "@watched circuit", for the participant with this connection and hold. */
bool gf_watches_hold(const struct gf_conn *conn, struct gf_bytes circuit, struct gf_hold *hold);
