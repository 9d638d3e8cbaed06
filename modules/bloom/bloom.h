/* What the files of the BF commands share. */
#pragma once

#include "modules/bloom/filter.h"
#include "modules/place.h"

#define GF_BLOOM_NOT_FOUND "ERR not found"

/* The part of a row that all these commands have. */
#define GF_BLOOM_ROW .group = "bf", .since = "8.0.0", .key_first = 1, .key_last = 1, .key_step = 1

/* gf_bloom_find - the filter of a key, or NULL. False for another type, which is answered. */
bool gf_bloom_find(struct gf_exec *x, const struct gf_place *place, struct gf_bloom **ret_bloom);

/* gf_bloom_budget - lets a filter of `size` bytes grow up to maxmemory. */
struct gf_budget gf_bloom_budget(struct gf_exec *x, uint64_t size);

/* gf_bloom_store - puts a new filter under its key; or frees it, and answers that there is no
 * memory. `bloom` may be NULL. */
bool gf_bloom_store(struct gf_exec *x, const struct gf_place *place, struct gf_bloom *bloom);
