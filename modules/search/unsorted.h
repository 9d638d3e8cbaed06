/* The first matches of a part in the order of gf_key_rank, without a look at the other keys. */
#pragma once

#include "modules/query/match.h"
#include "modules/search/page.h"

/* gf_unsorted_fill - fills an empty page in order. The number of a row is its rank.
 * Returns false if it is cheaper to read the key of each match; the page may have rows then. */
bool gf_unsorted_fill(const struct gf_match *match, struct gf_page *page);
