/* The writer's allowance. See flow.h. */
#include "raft/flow.h"

#include "raft/replica.h"

/* A debt ends with the election timeout, so that one large write does not hold up all others. */
void gf_flow_tick(struct gf_flow *flow, bool is_behind, uint64_t window)
{
    if (!is_behind) {
        *flow = (struct gf_flow){0};
        return;
    }
    if (++flow->ticks % GF_ELECTION_TICKS != 0)
        return;
    flow->is_paced = flow->taken >= window || flow->taken >= GF_FLOW_SIZE_MIN;
    flow->taken = 0;
    if (flow->allowance < 0)
        flow->allowance = 0;
}

void gf_flow_take(struct gf_flow *flow, uint64_t size, uint64_t window)
{
    flow->taken += size;
    flow->allowance += (int64_t)(size / 2);
    if (flow->allowance > (int64_t)(window / 2))
        flow->allowance = (int64_t)(window / 2);
}

bool gf_flow_crawls(const struct gf_flow *flow)
{
    return flow->ticks >= GF_ELECTION_TICKS && !flow->is_paced;
}
