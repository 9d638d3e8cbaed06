/* Runs FT.AGGREGATE on an index of hashes in several parts, without a server.
 *
 * Document `i` has the key k<i> and the fields n = i, g = G<i % 3> (a tag), s = g (a sortable
 * tag), w = "common word<i % 2>" (a text), and, if `i` is odd, odd = i.
 */
#pragma once

#include "modules/aggregate/aggregate.h"
#include "support/exec_fixture.h"

#define AGGREGATE_PARTS 3

struct aggregate_fixture {
    /* The test's to change at any time: */
    struct exec_fixture exec;
    struct gf_budget budget; /* of each part, and of the origin */
    struct gf_bytes damage;  /* is added byte by byte to the last part's answers */

    /* The fixture's own: */
    struct gf_search_host host;
    struct gf_schema *schema;
    struct gf_index *indexes[AGGREGATE_PARTS];
    bool is_in_gate;
    size_t shipped_size; /* of the answers in the last round */
    struct gf_buf text;
};

void aggregate_fixture_init(struct aggregate_fixture *fixture, uint32_t documents_count);
void aggregate_fixture_deinit(struct aggregate_fixture *fixture);

/* aggregate_run - `line` is the query and the arguments, separated by spaces. Returns the error, or
 * the reply as text like `[1 [name value]]`, until the next call. */
const char *aggregate_run(struct aggregate_fixture *fixture, struct gf_bytes line);
