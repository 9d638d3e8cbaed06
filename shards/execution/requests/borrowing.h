/* The cores whose work this one may do now (batches/borrow.h). */
#pragma once

#include <stdint.h>

#include "core/core.h"

struct gf_worker;

/* Of one core. */
struct gf_borrowing {
    uint32_t taken_count;
    uint16_t taken[GF_CORES_MAX];
    struct gf_worker *at_hand[GF_CORES_MAX]; /* by core: this one, and those taken; or NULL */
};
