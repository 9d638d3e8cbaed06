/* The cores whose work this one may do now (batches/borrow.h). */
#pragma once

#include <stdint.h>

#include "core/core.h"

struct gf_worker;

/* Of one core. */
struct gf_borrowing {
    uint16_t awake_core;     /* the last one that could not be taken */
    uint64_t awake_since_ns; /* since when commands have waited for it; or 0 */
    uint64_t rest_until_ns;  /* until then, no command waits ... */
    bool rests_for_core;     /* ... or until that core sleeps again */
    uint32_t taken_count;
    uint16_t taken[GF_CORES_MAX];
    struct gf_worker *at_hand[GF_CORES_MAX]; /* by core: this one, and those taken; or NULL */
};
