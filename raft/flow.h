/* Flow control for a reader of the log that has fallen behind its writer.
 *
 * A reader that is no faster than its writer never catches up, and it keeps the log's files. So
 * once it has been behind for an election timeout, the writer may add only one byte for every two
 * that the reader takes. That ends when the reader has caught up.
 *
 *   writer                 reader                   what is held back
 *   a leader's clients     a follower's lane        their writes (gf_journal_outruns_follower)
 *   the leader's lane      the follower's applying  the lane's credit
 *
 * A reader that stands still, or crawls, must not stop the cluster: nobody waits for one that has
 * taken less than a window, or GF_FLOW_SIZE_MIN, in the last election timeout. Nor does anybody
 * wait for one that has stood aside (vitals.h).
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define GF_FLOW_SIZE_MIN (1u << 20)

/* Zeroed: the reader is not behind. */
struct gf_flow {
    bool is_paced;
    uint32_t ticks;    /* for which the reader has been behind                  */
    uint64_t taken;    /* bytes, by the reader, in this election timeout        */
    int64_t allowance; /* bytes that the writer may add; at most half a window  */
};

/* gf_flow_tick, gf_flow_take - `window` is that of a lane, in bytes. */
void gf_flow_tick(struct gf_flow *flow, bool is_behind, uint64_t window);
void gf_flow_take(struct gf_flow *flow, uint64_t size, uint64_t window);

/* gf_flow_release - after a tick: nobody is to wait for this reader. */
static inline void gf_flow_release(struct gf_flow *flow)
{
    flow->is_paced = false;
}

/* gf_flow_crawls - the reader is behind, and too slow to be waited for. */
bool gf_flow_crawls(const struct gf_flow *flow);

static inline void gf_flow_add(struct gf_flow *flow, uint64_t size)
{
    if (flow->is_paced)
        flow->allowance -= (int64_t)size;
}

/* gf_flow_allowance - below 0 after a large write; INT64_MAX: there is no limit. */
static inline int64_t gf_flow_allowance(const struct gf_flow *flow)
{
    return flow->is_paced ? flow->allowance : INT64_MAX;
}
