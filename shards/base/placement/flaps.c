/* Counts relapses. See flaps.h. */
#include "shards/base/placement/flaps.h"

#define FIRST_TIMEOUTS 5u
#define RELAPSES_MAX 7u
#define FORGIVEN_TIMEOUTS 240u

void gf_flaps_fail(struct gf_flaps *flaps, uint64_t now_ns, uint64_t timeout_ns)
{
    flaps->ill_ns = now_ns;
    if (flaps->is_out)
        return;
    flaps->is_out = true;
    if (flaps->returned_ns == 0 || now_ns - flaps->returned_ns > FORGIVEN_TIMEOUTS * timeout_ns)
        flaps->relapses_count = 0;
    else if (flaps->relapses_count < RELAPSES_MAX)
        flaps->relapses_count++;
}

void gf_flaps_return(struct gf_flaps *flaps, uint64_t now_ns)
{
    if (flaps->is_out)
        flaps->returned_ns = now_ns;
    flaps->is_out = false;
}

uint64_t gf_flaps_wait_ns(const struct gf_flaps *flaps, uint64_t timeout_ns)
{
    if (flaps->relapses_count == 0)
        return 0;
    return FIRST_TIMEOUTS * timeout_ns << (flaps->relapses_count - 1);
}

bool gf_flaps_must_wait(const struct gf_flaps *flaps, uint64_t now_ns, uint64_t timeout_ns)
{
    return flaps->is_out && now_ns < flaps->ill_ns + gf_flaps_wait_ns(flaps, timeout_ns);
}
