/* CLIENT PAUSE and UNPAUSE on all nodes, by the setting of clients/pause.h, and in transactions. */
#pragma once

#include "shards/cluster/routing/job.h"
#include "shards/base/placement/shared.h"

/* gf_pause_call_share - the call has succeeded on this node. Gives it its reply: OK when all
 * serving nodes have the change, and no write from before a pause is under way. */
void gf_pause_call_share(struct gf_batch *batch, const struct gf_call *call,
                         const struct gf_proposal *proposal);

/* gf_pause_call_delay_exec - the connection's running EXEC has begun a pause, on any kind of
 * server. The writes under way may need the transaction's keys, so it runs to its end. Only its
 * reply and the connection's later commands wait for them. If that fails, the connection closes. */
void gf_pause_call_delay_exec(struct gf_conn *conn);
