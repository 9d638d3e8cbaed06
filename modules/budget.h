/* The work and memory that one path or query may use.
 *
 * A budget that has ended stays ended. So inner loops only need to stop, and the outermost function
 * answers the error. Steps are counted and not timed: a write ends alike on every replica.
 */
#pragma once

#include "core/pace.h"

enum gf_budget_end {
    GF_BUDGET_OPEN,
    GF_BUDGET_NO_STEPS,
    GF_BUDGET_NO_BYTES,  /* `bytes_left` is used up */
    GF_BUDGET_NO_MEMORY, /* an allocation failed */
    GF_BUDGET_CANCELLED, /* during a pause: the time is over, or the client has left */
};

struct gf_budget {
    struct gf_pace *pace; /* borrowed; or NULL */
    uint64_t steps_left;  /* a step is an element of the pace: some 20 to 100 ns */
    uint64_t bytes_left;
    enum gf_budget_end end;
    bool is_for_client; /* its scratch memory obeys the limit on the buffers of all clients */
};

static inline struct gf_budget gf_budget_unlimited(struct gf_pace *pace)
{
    return (struct gf_budget){.pace = pace, .steps_left = UINT64_MAX, .bytes_left = INT64_MAX};
}

static inline bool gf_budget_is_open(const struct gf_budget *budget)
{
    return budget->end == GF_BUDGET_OPEN;
}

/* gf_budget_close - ends the budget, unless it has ended already. Returns false. */
static inline bool gf_budget_close(struct gf_budget *budget, enum gf_budget_end end)
{
    if (gf_budget_is_open(budget))
        budget->end = end;
    return false;
}

/* gf_budget_step - counts work, and may pause. Returns whether the work may go on. */
static inline bool gf_budget_step(struct gf_budget *budget, uint64_t count)
{
    if (count > budget->steps_left)
        return gf_budget_close(budget, GF_BUDGET_NO_STEPS);
    budget->steps_left -= count;
    gf_pace_step(budget->pace, count < UINT32_MAX ? (uint32_t)count : UINT32_MAX);
    return gf_budget_is_open(budget);
}

/* gf_budget_take - counts bytes that are about to be allocated. Returns whether they may be. */
static inline bool gf_budget_take(struct gf_budget *budget, uint64_t size)
{
    if (size > budget->bytes_left)
        return gf_budget_close(budget, GF_BUDGET_NO_BYTES);
    budget->bytes_left -= size;
    return gf_budget_is_open(budget);
}

/* gf_budget_give - bytes that were taken have been freed. */
static inline void gf_budget_give(struct gf_budget *budget, uint64_t size)
{
    budget->bytes_left += size;
}
