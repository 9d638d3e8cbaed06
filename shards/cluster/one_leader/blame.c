/* Weighs the peers' complaints. See blame.h. */
#include "shards/cluster/one_leader/blame.h"

#include "core/log.h"
#include "shards/cluster/one_leader/policy.h"

#define LASTING_TIMEOUTS 6u /* in which the other nodes have probed twice */

static bool cannot_call(const struct gf_view *view, uint32_t caller, uint32_t called)
{
    return (gf_view_uncalled_by(view, called) >> caller & 1) != 0;
}

static uint32_t cuts_count(const struct gf_view *view, uint32_t seat)
{
    uint32_t count = 0;

    for (uint32_t other = 0; other < view->seats_count; other++)
        count += cannot_call(view, seat, other) || cannot_call(view, other, seat);
    return count;
}

static uint32_t accusers_find(const struct gf_view *view)
{
    uint32_t seats = gf_view_uncalled_by(view, view->self);

    for (uint32_t seat = 0; seat < view->seats_count && seats != 0; seat++) {
        if (gf_view_uncalled_by(view, seat) != 0 &&
            cuts_count(view, seat) > cuts_count(view, view->self))
            seats &= ~(1u << seat);
    }
    return seats;
}

/* A peer without a link may be missing through this node's fault. */
static bool is_dispensable(const struct gf_view *view)
{
    for (uint32_t seat = 0; seat < view->seats_count; seat++) {
        if (seat != view->self && !gf_policy_is_unfit(&view->seats[seat]))
            return true;
    }
    return false;
}

static void blame_say(const struct gf_view *view, uint32_t accusers, uint64_t wait_ns)
{
    const struct gf_seat_view *own = &view->seats[view->self];
    const struct gf_seat_view *peer = &view->seats[__builtin_ctz(accusers)];

    gf_log_line(GF_LOG_WARNING,
                "cluster: %s:%u cannot call this node at %s:%u, so another node is to lead: check "
                "port, bind, the firewall and the MTU",
                peer->host, peer->port, own->host, own->port);
    if (wait_ns > 0)
        gf_log_line(GF_LOG_WARNING,
                    "cluster: this node flaps, and must be well for %.1f s before it leads",
                    (double)wait_ns / 1e9);
}

bool gf_blame_judge(struct gf_blame *blame, const struct gf_view *view, uint64_t now_ns,
                    uint64_t timeout_ns)
{
    struct gf_flaps *flaps = &blame->flaps;
    uint32_t accusers = accusers_find(view);
    bool are_most = (uint32_t)__builtin_popcount(accusers) > view->seats_count / 2;
    bool was_out = flaps->is_out;

    if (accusers == 0) {
        blame->accused_ns = 0;
        if (!gf_flaps_must_wait(flaps, now_ns, timeout_ns) || !is_dispensable(view))
            gf_flaps_return(flaps, now_ns);
        if (was_out && !flaps->is_out)
            gf_log_line(GF_LOG_NOTICE, "cluster: no cut keeps this node from leading any more");
        return flaps->is_out;
    }
    if (blame->accused_ns == 0)
        blame->accused_ns = now_ns;
    if (!was_out && !are_most && now_ns - blame->accused_ns < LASTING_TIMEOUTS * timeout_ns)
        return false;
    gf_flaps_fail(flaps, now_ns, timeout_ns);
    if (!was_out)
        blame_say(view, accusers, gf_flaps_wait_ns(flaps, timeout_ns));
    return true;
}
