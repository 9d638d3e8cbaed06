/* FT.AGGREGATE on a query fixture with numbered hashes.
 *
 * Document `i` has the key k<i> and the fields n = i, g = G<i % 3> (a tag), s = g (a sortable
 * tag), w = "common word<i % 2>" (a text), and, if `i` is odd, odd = i.
 */
#pragma once

#include "support/query_fixture.h"

void aggregate_fixture_init(struct query_fixture *fixture, uint32_t documents_count);

/* aggregate_run - `line` is the query and the arguments, separated by spaces. Returns the error, or
 * the reply as text like `[1 [name value]]`, until the next call. */
const char *aggregate_run(struct query_fixture *fixture, struct gf_bytes line);
