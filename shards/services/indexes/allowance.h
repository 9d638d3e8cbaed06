/* The memory that one document may use while it is indexed.
 *
 * It is what the node has left below maxmemory plus an eighth. It shrinks if others take that room
 * meanwhile. It never grows, so a document cannot evict a whole cache.
 */
#pragma once

#include "modules/budget.h"

struct gf_worker;

struct gf_allowance {
    struct gf_budget budget; /* of the current document */
    uint64_t size;           /* bytes of that budget, used or not */
    uint64_t room;           /* bytes that the node had left at the last look */
};

/* gf_allowance_look - at the start of a pass, and after each pause. */
void gf_allowance_look(struct gf_allowance *allowance, struct gf_worker *worker);

/* gf_allowance_begin - a new budget, for the next document. */
void gf_allowance_begin(struct gf_allowance *allowance, struct gf_pace *pace);

/* gf_allowance_is_outgrown - the budget has ended although it was large. The document then counts
 * as a failure, and the index does not wait for room for it. */
bool gf_allowance_is_outgrown(const struct gf_allowance *allowance, const struct gf_worker *worker);
