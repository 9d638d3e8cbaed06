/* One command, sent to all other nodes of a cluster with one leader.
 *
 * Happy path: each connected seat gets the request on a stream of its own, and answers with a bulk
 * string. Its stream is closed then.
 *
 * Failure: a node that cannot be called, or answers anything else, has no text.
 *
 * On close: nothing waits for a node that has not answered.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"

struct gf_seat_query;
struct gf_worker;

/* gf_seat_query_create - begins to ask. `request` is RESP, and must outlive the query. */
struct gf_seat_query *gf_seat_query_create(struct gf_worker *worker, struct gf_bytes request,
                                           uint64_t patience_ns);
void gf_seat_query_destroy(struct gf_seat_query *query);

/* gf_seat_query_is_over - all nodes have answered or failed, or the patience has run out. */
bool gf_seat_query_is_over(const struct gf_seat_query *query);

/* gf_seat_query_text - what the node in this seat has answered so far; or empty. */
struct gf_bytes gf_seat_query_text(const struct gf_seat_query *query, uint32_t seat);
