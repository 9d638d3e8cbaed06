/* A large block of zeroes, for a caller that must not stall its core. */
#pragma once

#include "core/alloc.h"
#include "core/pace.h"

/* gf_alloc_zero_paced - gf_alloc_zero_try, which clears reused memory in one go, with pauses. A
 * block of up to 64 KB needs none. */
void *gf_alloc_zero_paced(enum gf_memory_kind kind, size_t size, struct gf_pace *pace);
