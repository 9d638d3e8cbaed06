/* Why requests wait at the gate, and for how long. See state.h. */
#include "shards/cluster/one_leader/state.h"

#include "shards/worker.h"

#define PATIENCE 3 /* election timeouts; an election usually takes fewer than two */

bool gf_gate_is_overdue(const struct gf_worker *worker, uint64_t since_ns)
{
    return (worker->core->now_ns - since_ns) / 1000000u >
           PATIENCE * worker->settings.cluster_election_timeout;
}

bool gf_gate_lacks_sync(const struct gf_view *view, uint32_t seat)
{
    return view->leader != GF_NO_SEAT && (view->seats[seat].status.flags & GF_NODE_WANTS_SYNC) &&
           !(view->seats[view->leader].status.flags & GF_NODE_SERVES_SYNC);
}
