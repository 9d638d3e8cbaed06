/* The node's Unix time: the same on all cores, never going back, never standing still.
 *
 * It is the monotonic clock, slowed by 1 %, plus a base that can only rise. Each core keeps raising
 * the base to what the system's clock shows. So the node follows the system's clock, also in a jump
 * forwards. After a jump backwards nothing raises the base, and the node runs on at 99 % until the
 * system's clock has caught up.
 *
 * Any thread may read and raise it.
 */
#pragma once

#include <stdatomic.h>
#include <stdint.h>

#include "core/assert.h"

#define GF_CLOCK_NS_PER_US 1010u /* of the monotonic clock, for a microsecond of this one */
/* How often a busy core reads the system's clock; the node falls 5 us behind it meanwhile. */
#define GF_CLOCK_FOLLOW_NS 500000u

/* Zeroed: it shows 1970. */
struct gf_clock {
    _Alignas(GF_CACHE_LINE) _Atomic uint64_t base_us;
};

/* gf_clock_read_us - what it shows when the monotonic clock shows now_ns. */
static inline uint64_t gf_clock_read_us(const struct gf_clock *clock, uint64_t now_ns)
{
    return atomic_load_explicit(&clock->base_us, memory_order_relaxed) +
           now_ns / GF_CLOCK_NS_PER_US;
}

/* gf_clock_raise - at now_ns it shows floor_us at least. */
static inline void gf_clock_raise(struct gf_clock *clock, uint64_t now_ns, uint64_t floor_us)
{
    uint64_t base_us = atomic_load_explicit(&clock->base_us, memory_order_relaxed);
    uint64_t run_us = now_ns / GF_CLOCK_NS_PER_US;

    while (base_us + run_us < floor_us &&
           !atomic_compare_exchange_weak(&clock->base_us, &base_us, floor_us - run_us))
        continue;
}

/* gf_clock_lower - for a node of a cluster whose clock is wrong, while it runs no writes. Such a
 * node does not follow the system's clock, so only one thread sets it. */
static inline void gf_clock_lower(struct gf_clock *clock, uint64_t now_ns, uint64_t time_us)
{
    uint64_t run_us = now_ns / GF_CLOCK_NS_PER_US;

    atomic_store(&clock->base_us, time_us > run_us ? time_us - run_us : 0);
}
