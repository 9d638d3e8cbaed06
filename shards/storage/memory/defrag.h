/* Wins back the holes that deleted elements of big collections leave in the allocator's pages
 * (core/defrag.h), once memory is nearly full.
 *
 * After visits and loans, one page holds blocks of several cores. So all cores go through a round
 * together, and the last one to finish a phase begins the next:
 *
 *     IDLE -> BEGIN -> CENSUS -> MOVE -> COLLECT -> IDLE
 *                         '-- too few holes ---------^
 *
 * A round moves only a part of the data, because the copies may need new pages before the old ones
 * are free. Rounds follow each other while they help. Nothing of this is logged.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_worker;

/* What the cores of a node share; it outlives them. */
struct gf_rounds *gf_rounds_create(void);
void gf_rounds_destroy(struct gf_rounds *rounds);

/* gf_defrag_stop - the core ends. The last one drops a round that is under way. */
void gf_defrag_stop(struct gf_worker *worker);

/* gf_defrag_tick - joins a round that another core has begun, or begins one. */
void gf_defrag_tick(struct gf_worker *worker);

/* gf_defrag_brings_room - nothing else can be freed. Returns whether writes should wait for a
 * round, which it begins if need be. They should until rounds are in vain, or one stands still. */
bool gf_defrag_brings_room(struct gf_worker *worker);

/* gf_defrag_is_awaited - a round is under way for which writes wait. It has its own deadline. */
bool gf_defrag_is_awaited(const struct gf_worker *worker);

/* gf_defrag_counted_size - how many of these bytes beyond the accounts count towards the limit. It
 * is at most gf_footprint_outside_size_max, and less after rounds that writes have waited for. */
int64_t gf_defrag_counted_size(const struct gf_worker *worker, int64_t outside);
