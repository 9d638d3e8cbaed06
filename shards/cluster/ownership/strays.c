/* Remembers the nodes whose beats were turned away. See strays.h. */
#include "shards/cluster/ownership/strays.h"

#include "shards/base/placement/directory.h"
#include "shards/cluster/ownership/map_group.h"
#include "shards/cluster/ownership/state.h"
#include "shards/worker.h"

#define STRAY_TIMEOUTS 2u  /* for which a node keeps coming back, until it counts as a stray */
#define RETURN_TIMEOUTS 4u /* within which a stray has tried the other founders, and is back */

static bool is_recent(const struct gf_worker *worker, const struct gf_stray *stray)
{
    uint64_t end_ns = stray->last_ns + gf_directory_timeouts_ns(worker, RETURN_TIMEOUTS);

    return stray->life != 0 && worker->core->now_ns < end_ns;
}

void gf_strays_note(struct gf_worker *worker, uint64_t life)
{
    struct gf_stray *place = NULL;

    if (gf_map_group_leader(worker) == GF_NO_SEAT)
        return;
    for (uint32_t i = 0; i < GF_STRAYS_MAX; i++) {
        struct gf_stray *stray = &worker->nodes->strays[i];

        if (!is_recent(worker, stray)) {
            place = stray;
        } else if (stray->life == life) {
            stray->last_ns = worker->core->now_ns;
            return;
        }
    }
    if (place)
        *place = (struct gf_stray){life, worker->core->now_ns, worker->core->now_ns};
}

bool gf_strays_are_several(const struct gf_worker *worker)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < GF_STRAYS_MAX; i++) {
        const struct gf_stray *stray = &worker->nodes->strays[i];

        count +=
            is_recent(worker, stray) &&
            stray->last_ns > stray->first_ns + gf_directory_timeouts_ns(worker, STRAY_TIMEOUTS);
    }
    return count >= 2;
}
