/* The clauses KNN and VECTOR_RANGE during a match, and the distances that they yield. */
#pragma once

#include "modules/query/match.h"

/* gf_nearest_narrow - keeps the documents of the set that a VECTOR clause finds among them. */
void gf_nearest_narrow(struct gf_match *match, const struct gf_clause *clause,
                       struct gf_subset *set);

/* gf_nearest_distance - a document's value for one of the tree's distances; or NAN. */
double gf_nearest_distance(const struct gf_match *match, uint32_t index, uint32_t doc);
