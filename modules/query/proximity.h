/* How near to each other the children of a clause are in a document.
 *
 * A child is at any of its words. A run, a phrase with a run, and a synonym count as one wide word.
 * Children without words in the document are left out.
 */
#pragma once

#include "modules/query/match.h"

/* gf_proximity_prepare - finds the width of a clause, after those of its children. */
void gf_proximity_prepare(const struct gf_match *match, const struct gf_clause *clause);

/* gf_proximity_of - what an AND asks for. No attribute takes a run apart. */
struct gf_proximity gf_proximity_of(const struct gf_match *match, const struct gf_clause *clause);

/* gf_proximity_holds - whether a document has that. */
bool gf_proximity_holds(const struct gf_match *match, const struct gf_clause *clause, uint32_t doc);

/* gf_proximity_spread - the root of the summed squares of the least distances between neighbouring
 * children, rounded down; at least 1. */
double gf_proximity_spread(const struct gf_match *match, const struct gf_clause *clause,
                           uint32_t doc);
