/* APPEND replaces a string, like SET. But its message has only the *tail*: what lies behind the
 * bytes that the other site should have. A hash tells the receiver whether it has them. If not, it
 * asks for all. */
#pragma once

#include "modules/sites/merge.h"

/* For gf_site_resend: the same floor is to come again, with the whole string. */
#define GF_SITE_RESEND_UNCUT 2u

/* gf_site_tail_prepare - before a write: notes the size of a string that it appends to. */
void gf_site_tail_prepare(struct gf_site_key *key, struct gf_site_write *write);

/* gf_site_tail_start - head.tail_start after that write, from the head before it. */
uint64_t gf_site_tail_start(const struct gf_site_head *head, const struct gf_site_write *write);

/* gf_site_tail_string_size - 0 for any other value. */
uint64_t gf_site_tail_string_size(struct gf_site_key *key);

/* gf_site_tail_known - the bytes that the next message leaves out; usually none. */
struct gf_bytes gf_site_tail_known(struct gf_site_hint *hint);

/* gf_site_tail_fits - this site has the bytes that the message leaves out. */
bool gf_site_tail_fits(const struct gf_site_merge *merge);

/* gf_site_tail_join - makes the message's string whole, in merge->joined. It must fit. */
void gf_site_tail_join(struct gf_site_merge *merge, struct gf_site_cell *cell);

/* gf_site_tail_append - turns this site's string into `value` by an APPEND, if that can be. */
bool gf_site_tail_append(struct gf_site_merge *merge, struct gf_bytes value);
