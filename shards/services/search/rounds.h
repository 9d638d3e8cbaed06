/* A client's query from its words to its reply: the loop of modules/search/engine.h.
 *
 * It begins again if a partition moves, a node fails or the index is altered meanwhile.
 */
#pragma once

#include "shards/services/search/origin.h"

/* gf_search_rounds - the `main` of an origin whose order has an engine. */
void gf_search_rounds(struct gf_origin *origin);

/* gf_search_portion - runs steps of origin->cursor until it has a portion, and answers that. */
void gf_search_portion(struct gf_origin *origin);
