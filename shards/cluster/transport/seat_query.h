/* One command, sent to all other nodes of a cluster with one leader.
 *
 * Happy path: each connected seat gets the request on a stream of its own, and answers it.
 * Its stream is closed then.
 *
 * Failure: a node that cannot be called, or answers too much, has no reply.
 *
 * On close: nothing waits for a node that has not answered.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"

#define GF_SEAT_QUERY_REST_NS 5000000u /* between two looks at a query */

struct gf_seat_query;
struct gf_worker;

/* gf_seat_query_create - begins to ask. `request` is RESP, and must outlive the query. */
struct gf_seat_query *gf_seat_query_create(struct gf_worker *worker, struct gf_bytes request,
                                           uint64_t patience_ns);
void gf_seat_query_destroy(struct gf_seat_query *query);

/* gf_seat_query_is_over - all nodes have answered or failed, or the patience has run out. */
bool gf_seat_query_is_over(const struct gf_seat_query *query);

/* gf_seat_query_reply - what the node in this seat has answered so far, in RESP2; or empty.
 * gf_seat_query_text - the bytes of that, if it is a bulk string. */
struct gf_bytes gf_seat_query_reply(const struct gf_seat_query *query, uint32_t seat);
struct gf_bytes gf_seat_query_text(const struct gf_seat_query *query, uint32_t seat);
