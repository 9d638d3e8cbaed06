/* What one site sends about one key. Numbers are LEB128, and bytes have their size in front.
 *
 *   version, the sender's site
 *   the deadline in ms, its stamp
 *   the floor, or 0; with a floor, the three numbers of struct gf_site_cause
 * + enum gf_site_part, and the floor of that value; 1 if the deadline is over and done with
 * + with a part, the sender's gf_site_head.attempt
 * + with a floor, `seen` or 0, and `dropped` of struct gf_site_message
 * + with a floor, how many bytes of a string are left out (tail.h); and if any, their hash
 *   to the end, cells:  id, stamp, two sums, + their floats, 1 and the base or 0
 *                       + behind the base of a whole value, the payload of its positions, or
 *                       nothing
 *
 * Version 1 lacks what has a +.
 *
 * A sum is 0, or its stamp, the distance to its first stamp, and its total. The base of a sorted
 * set's member is its score as text, and that of a whole value is a payload (keyspace/payload.h).
 * A cell with floats always has 1, and its value in the place of the base.
 */
#pragma once

#include "modules/sites/hint.h"

/* How much of the value the cells are. */
enum gf_site_part {
    GF_SITE_PART_NONE,  /* they are changes */
    GF_SITE_PART_ALL,   /* all of it, and then changes */
    GF_SITE_PART_FIRST, /* of several */
    GF_SITE_PART_NEXT,
    GF_SITE_PART_END, /* the receiver has had all parts; they are changes */
};

struct gf_site_message {
    uint64_t version;
    uint64_t deadline_ms;
    uint64_t deadline_stamp;
    bool is_deadline_over; /* its value is gone, and the receiver has had it */
    uint64_t floor;
    struct gf_site_cause cause;
    uint64_t seen;       /* the value has the receiver's marks up to then, or has erased them */
    uint64_t dropped;    /* it has all that the sender has dropped up to then */
    uint64_t part;       /* enum gf_site_part */
    uint64_t part_floor; /* the sender's; GF_STAMP_OLD if it has none */
    uint64_t attempt;    /* as in the sender's head */
    uint64_t top;        /* the highest of its stamps */
    uint64_t live_top;   /* ... of cells that are there */
    uint64_t known_size, known_hash;
    bool has_marks;
    struct gf_loader cells; /* those not yet read */
};

/* gf_site_message_begin - appends all that comes before the cells. Returns the offset of the byte
 * for enum gf_site_part, which is GF_SITE_PART_NONE; 0 in version 1. */
size_t gf_site_message_begin(struct gf_buf *out, struct gf_site_hint *hint);

/* gf_site_message_add - appends a cell of the key. */
void gf_site_message_add(struct gf_buf *out, uint64_t version, struct gf_site_key *key,
                         const struct gf_site_cell *cell);

/* gf_site_message_parse - checks all of it. Returns NULL, or the reason to refuse it. */
const char *gf_site_message_parse(struct gf_site_key *key, struct gf_bytes bytes,
                                  struct gf_site_message *ret_message);

/* gf_site_message_next - false at the end, or if the loader has failed. */
bool gf_site_message_next(struct gf_loader *cells, uint64_t version, struct gf_site_cell *ret_cell);
