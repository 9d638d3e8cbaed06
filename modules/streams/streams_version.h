/* Whether a request uses something of streams that nodes of cluster version 1 do not know.
 * Its arity is right, but its words may be wrong. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

/* gf_streams_write_is_new - for XADD and XTRIM. */
bool gf_streams_write_is_new(const struct gf_bytes *words, uint32_t count);
/* gf_streams_read_is_new - for XREADGROUP. */
bool gf_streams_read_is_new(const struct gf_bytes *words, uint32_t count);
/* gf_streams_restore_is_new - the payload may have released entries or idempotent ids. */
bool gf_streams_restore_is_new(const struct gf_bytes *words, uint32_t count);
