/* CLIENT PAUSE and UNPAUSE on all nodes, by the setting of clients/pause.h. */
#pragma once

#include "shards/spread/job.h"

/* gf_pause_call_share - the call has succeeded on this node. Gives it its reply: OK when all
 * serving nodes have the change, and no write from before a pause is under way. */
void gf_pause_call_share(struct gf_batch *batch, const struct gf_call *call);
