/* The positions of a list's elements. A position names its element at both sites, whatever is
 * pushed or popped around it.
 *
 * GF_SITE_ORDER has a list of positions beside the list, in ascending order. A position is one or
 * more *steps* of 12 bytes, high ones first:
 *
 *   | 2^63 plus or minus a stamp: 64 bits | the element's number in its command: 32 bits |
 *
 * A push at the back has plus, and one at the front minus. An element that is put between two
 * others has as many steps of the one before it as the next one lacks, and a step with plus; or, if
 * the next one has them all, a step with minus. A list that no site has
 * changed since it was linked needs no positions: its stamp is 0, and the numbers are its indexes.
 */
#pragma once

#include "modules/sites/value.h"

#define GF_SITE_ORDER_STEP_SIZE 12u
#define GF_SITE_ORDER_SIZE_MAX (20 * GF_SITE_ORDER_STEP_SIZE) /* of a position */

static inline bool gf_site_order_is_position(struct gf_bytes bytes)
{
    return bytes.size > 0 && bytes.size % GF_SITE_ORDER_STEP_SIZE == 0 &&
           bytes.size <= GF_SITE_ORDER_SIZE_MAX;
}

/* gf_site_order_length - of a list; 0 for NULL, and for any other type. */
uint64_t gf_site_order_length(const struct gf_object *list);

/* gf_site_order_element - `text` has GF_SITE_TEXT_MAX bytes, at which the result may point. */
struct gf_bytes gf_site_order_element(const struct gf_object *list, uint64_t index, char *text);

/* gf_site_order_find - is the position in the key's list, which has `length` elements? If not,
 * *ret_index is where it would be. */
bool gf_site_order_find(struct gf_site_key *key, uint64_t length, struct gf_bytes position,
                        uint64_t *ret_index);

/* gf_site_order_stamp - the highest stamp in a position. */
uint64_t gf_site_order_stamp(struct gf_bytes position);

/* gf_site_order_compare_age - below 0 if `a` is nearer to the middle, which is usually the older
 * one. */
int gf_site_order_compare_age(struct gf_bytes a, struct gf_bytes b);

/* gf_site_order_fill - gives each of `length` elements a position with this stamp.
 * gf_site_order_prepare - the same with the stamp 0, unless they have positions. */
void gf_site_order_fill(struct gf_site_key *key, uint64_t length, uint64_t stamp);
void gf_site_order_prepare(struct gf_site_key *key, uint64_t length);

/* gf_site_order_restore - from the other site's payload, unless those are no positions. */
void gf_site_order_restore(struct gf_site_key *key, struct gf_bytes payload);

/* gf_site_order_clear - the key has no positions. */
void gf_site_order_clear(struct gf_site_key *key);

/* Neighbours in a list. */
struct gf_site_order_span {
    uint64_t index, count;
    bool is_back; /* they are pushed there: in an empty list, the index does not tell */
};

/* These follow a client's change of the list, after gf_site_order_prepare. Each appends the ids of
 * the cells that it is about to `ids`.
 *
 * gf_site_order_add raises *stamp above those of the neighbours. false: the position would be too
 * long.
 */
void gf_site_order_name(struct gf_site_key *key, struct gf_site_order_span span,
                        struct gf_buf *ids);
void gf_site_order_drop(struct gf_site_key *key, struct gf_site_order_span span,
                        struct gf_buf *ids);
bool gf_site_order_add(struct gf_site_key *key, struct gf_site_order_span span, uint64_t *stamp,
                       struct gf_buf *ids);

/* These change both the list and its positions. false: the command has failed. */
bool gf_site_order_set(struct gf_site_key *key, struct gf_bytes position, struct gf_bytes element);
void gf_site_order_remove(struct gf_site_key *key, struct gf_bytes position);
