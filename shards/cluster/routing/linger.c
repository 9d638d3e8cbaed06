/* Counts connections, and keeps a timer. See linger.h. */
#include "shards/cluster/routing/linger.h"

#include "shards/base/placement/directory.h"
#include "shards/worker.h"

#define COUNT_MIN 3u
#define ROUND_PART 100u /* of an election timeout; a longer round counts as that */
#define SMOOTHING 8u    /* the weight of the past against one sample */

void gf_linger_end(struct gf_linger *linger)
{
    gf_core_defer_once(linger->worker->core, GF_PHASE_WORK, &linger->leave);
}

static void timer_fired(struct gf_timer *timer)
{
    struct gf_linger *linger = gf_container(timer, struct gf_linger, timer);

    linger->usual_count = linger->usual_count * SMOOTHING / (SMOOTHING + 1);
    gf_linger_end(linger);
}

void gf_linger_join(struct gf_linger *linger, uint32_t count_max)
{
    GF_ASSERT(linger->active_count > 0);
    if (linger->usual_count < linger->active_count)
        linger->usual_count = linger->active_count < count_max ? linger->active_count : count_max;
    if (++linger->ready_count >= linger->usual_count || linger->usual_count < COUNT_MIN) {
        gf_linger_end(linger);
    } else if (gf_timer_is_idle(&linger->timer)) {
        linger->timer.fired = timer_fired;
        gf_timer_start(linger->worker->core, &linger->timer, linger->round_ns / 2);
    }
}

void gf_linger_reset(struct gf_linger *linger)
{
    gf_timer_stop(linger->worker->core, &linger->timer);
    gf_core_defer_cancel(linger->worker->core, &linger->leave);
    linger->ready_count = 0;
}

void gf_linger_measure(struct gf_linger *linger, uint64_t left_ns)
{
    uint64_t limit_ns = gf_directory_timeouts_ns(linger->worker, 1) / ROUND_PART;
    uint64_t round_ns = linger->worker->core->now_ns - left_ns;

    round_ns = round_ns < limit_ns ? round_ns : limit_ns;
    linger->round_ns = (linger->round_ns * SMOOTHING + round_ns) / (SMOOTHING + 1);
}
