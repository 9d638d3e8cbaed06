/* One round of a query on all nodes that own partitions; outside a spread cluster, on this one.
 *
 * The request on a circuit, which speaks for the client's user:
 *
 *     @search index-id layout first-part parts-count flags question command words...
 *
 * Bit 0 of the flags is `skips_log`. From cluster version 3 on, bits 1 and 2 are `dialect` - 1.
 * The reply is an array with the answer of each core, or an error. Closing the circuit cancels it.
 */
#pragma once

#include "shards/services/search/origin.h"

/* The owner zeroes it, and sets `origin`. The arrays are in the origin's work. */
struct gf_search_nodes {
    struct gf_origin *origin;
    struct gf_search_node *others;
    uint32_t others_count;
    uint32_t unanswered_count;
    bool has_self;
    struct gf_bytes *answers; /* of the last round, by part */
};

/* These two run on the origin's fiber, and return whether its work may go on.
 * gf_search_nodes_choose - numbers the parts by the current map, and completes the order.
 * gf_search_nodes_ask - gets the answers to the order's question. */
bool gf_search_nodes_choose(struct gf_search_nodes *nodes);
bool gf_search_nodes_ask(struct gf_search_nodes *nodes);

/* gf_search_nodes_clear - frees the answers. */
void gf_search_nodes_clear(struct gf_search_nodes *nodes);

/* gf_search_step - serves a request of a circuit. false: it is not @search. */
bool gf_search_step(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);
