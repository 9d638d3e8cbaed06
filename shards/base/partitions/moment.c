/* Gives out moments in the node's order. See moment.h. */
#include "shards/base/partitions/moment.h"

#include "core/multicast.h"
#include "shards/server.h"
#include "shards/worker.h"

#define BEHIND_SET (UINT64_C(1) << 32) /* no row has such a step */

/* While nobody uses moments, the counter is only read, and so stays in all caches. */
struct gf_moment gf_moment_next(struct gf_worker *worker)
{
    const struct gf_moments *moments = &worker->events.moments;
    _Atomic uint64_t *counter = &worker->server->last_step;
    uint64_t step = moments->step;

    if (step == 0)
        step = BEHIND_SET + GF_MOMENT_STRIDE * (moments->are_used ? atomic_fetch_add(counter, 1) + 1
                                                                  : atomic_load(counter));
    return (struct gf_moment){.number = gf_multicast_position(worker->core), .step = step};
}

struct gf_moment gf_moment_now(struct gf_worker *worker)
{
    struct gf_moment kept = worker->events.moments.kept;

    return kept.step != 0 ? kept : gf_moment_next(worker);
}

struct gf_moment gf_moment_keep(struct gf_worker *worker, struct gf_moment moment)
{
    struct gf_moment outer = worker->events.moments.kept;

    worker->events.moments.kept = moment;
    return outer;
}
