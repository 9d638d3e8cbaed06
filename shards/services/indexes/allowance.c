/* Fits a document's budget to the node's memory. See allowance.h. */
#include "shards/services/indexes/allowance.h"

#include "shards/worker.h"

#define EXCESS_PART 8u /* of maxmemory */
#define LARGE_PART 16u /* of maxmemory; even a full node has so much room, unless it is busy */
#define ALLOWANCE_MIN (256u << 10)

static uint64_t room_of(struct gf_worker *worker)
{
    uint64_t limit = worker->settings.maxmemory, used;

    if (limit == 0 || limit > INT64_MAX / 2)
        return INT64_MAX;
    limit += limit / EXCESS_PART;
    used = (uint64_t)gf_server_memory(worker->server);
    return used < limit ? limit - used : 0;
}

void gf_allowance_look(struct gf_allowance *allowance, struct gf_worker *worker)
{
    struct gf_budget *budget = &allowance->budget;
    uint64_t lost;

    allowance->room = room_of(worker);
    if (!gf_budget_is_open(budget) || budget->bytes_left <= allowance->room)
        return;
    lost = budget->bytes_left - allowance->room;
    if (lost > allowance->size - ALLOWANCE_MIN)
        lost = allowance->size - ALLOWANCE_MIN;
    allowance->size -= lost;
    budget->bytes_left -= lost;
}

void gf_allowance_begin(struct gf_allowance *allowance, struct gf_pace *pace)
{
    allowance->size = allowance->room > ALLOWANCE_MIN ? allowance->room : ALLOWANCE_MIN;
    allowance->budget = gf_budget_unlimited(pace);
    allowance->budget.bytes_left = allowance->size;
}

bool gf_allowance_is_outgrown(const struct gf_allowance *allowance, const struct gf_worker *worker)
{
    return allowance->budget.end == GF_BUDGET_NO_BYTES &&
           allowance->size >= worker->settings.maxmemory / LARGE_PART;
}
