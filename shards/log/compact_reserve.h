/* The last room on the disk, which is kept so that deleting keys can end a full disk.
 *
 * No file can go before the remaining keys are rewritten. So the data may not grow once the room is
 * just enough to delete three quarters of the keys, and to rewrite the rest.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_worker;

/* gf_compact_is_at_reserve - no round runs, and only the reserve is left. */
bool gf_compact_is_at_reserve(const struct gf_worker *worker);

/* The ways out of a full disk. gf_compact_needed_size - so many free bytes will do for this core.
 * gf_compact_excess_percent - so much of the data has to be deleted, in the cheapest way,
 * before a round fits. */
uint64_t gf_compact_needed_size(const struct gf_worker *worker);
uint32_t gf_compact_excess_percent(const struct gf_worker *worker);
