/* FT.AGGREGATE on a query fixture with numbered hashes.
 *
 * Document `i` has the key k<i> and the fields n = i, g = G<i % 3> (a tag), s = g (a sortable
 * tag), w = "common word<i % 2>" (a text), and, if `i` is odd, odd = i.
 */
#pragma once

#include "modules/aggregate/scroll.h"
#include "support/query_fixture.h"

void aggregate_fixture_init(struct query_fixture *fixture, uint32_t documents_count);
void aggregate_fixture_init_parts(struct query_fixture *fixture, uint32_t documents_count,
                                  uint32_t parts_count);

/* aggregate_run - `line` is the query and the arguments, separated by spaces. Returns the error, or
 * the reply as text like `[1 [name value]]`, until the next call. */
const char *aggregate_run(struct query_fixture *fixture, struct gf_bytes line);

/* aggregate_step - the same for the next step of a scroll. The reply has the rows that it adds. */
const char *aggregate_step(struct query_fixture *fixture, struct gf_scroll *scroll,
                           uint64_t room_size, struct gf_bytes line);

/* aggregate_format - such a text from what query_run has returned for any engine. */
const char *aggregate_format(struct query_fixture *fixture, const char *resp);
