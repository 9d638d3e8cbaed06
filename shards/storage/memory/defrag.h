/* Wins back the holes that deleted elements of big collections leave in the allocator's pages
 * (core/defrag.h), once memory is nearly full.
 *
 * After visits and loans, one page holds blocks of several cores. So all cores go through a round
 * together, and the last one to finish a phase begins the next:
 *
 *     IDLE -> CENSUS -> MOVE -> COLLECT -> IDLE
 *                '-- too few holes ---------^
 *
 * A round moves only a part of the data, because the copies may need new pages before the old ones
 * are free. Rounds follow each other while they help. Nothing of this is logged.
 */
#pragma once

#include <stdbool.h>

struct gf_defrag;
struct gf_worker;

void gf_defrag_destroy(struct gf_defrag *defrag);

/* gf_defrag_tick - joins a round that another core has begun, or begins one. */
void gf_defrag_tick(struct gf_worker *worker);

/* gf_defrag_brings_room - nothing else can be freed. Returns whether writes should wait for a
 * round, which it begins if need be. */
bool gf_defrag_brings_room(struct gf_worker *worker);
