/* What one site sends about one key. Numbers are LEB128, and bytes have their size in front.
 *
 *   version, the sender's site
 *   the deadline in ms, its stamp
 *   the floor, or 0; with a floor, the three numbers of struct gf_site_cause
 *   to the end, cells:  id, stamp, two sums, 1 and the base or 0
 *
 * A sum is 0, or its stamp, the distance to its first stamp, and its total. The base of a sorted
 * set's member is its score as text, and that of a whole value is a payload (keyspace/payload.h).
 */
#pragma once

#include "modules/sites/hint.h"

struct gf_site_message {
    uint64_t deadline_ms;
    uint64_t deadline_stamp;
    uint64_t floor;
    struct gf_site_cause cause;
    uint64_t top;           /* the highest of its stamps */
    struct gf_loader cells; /* those not yet read */
};

/* gf_site_message_begin - appends all that comes before the cells. */
void gf_site_message_begin(struct gf_buf *out, const struct gf_site_hint *hint);

/* gf_site_message_add - appends a cell of the key. */
void gf_site_message_add(struct gf_buf *out, struct gf_site_key *key,
                         const struct gf_site_cell *cell);

/* gf_site_message_parse - checks all of it. Returns NULL, or the reason to refuse it. */
const char *gf_site_message_parse(struct gf_site_key *key, struct gf_bytes bytes,
                                  struct gf_site_message *ret_message);

/* gf_site_message_next - false at the end, or if the loader has failed. */
bool gf_site_message_next(struct gf_loader *cells, struct gf_site_cell *ret_cell);
