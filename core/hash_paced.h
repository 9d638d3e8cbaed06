/* The hash of more bytes than a core may read in one go. */
#pragma once

#include "core/pace.h"

/* gf_hash64_paced - gf_hash64 with seed 0, pausing on the way. */
uint64_t gf_hash64_paced(struct gf_pace *pace, struct gf_bytes bytes);
