/* The record of CLUSTER SPREAD in the log (one_leader/conversion.h). */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_bytes;
struct gf_worker;

/* gf_conversion_record_replay - the hook `replay` of log/hooks.h. */
bool gf_conversion_record_replay(struct gf_worker *keeper, const struct gf_bytes *words,
                                 uint32_t count);
