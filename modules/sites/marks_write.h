/* The marks that a client's write leaves on a string, a list or a Bloom filter. */
#pragma once

#include "modules/sites/hint.h"
#include "modules/sites/sites.h"

/* gf_site_marks_prepare - for a write that GF_SITE_EDITS, before it runs. Sets `marks` if the write
 * can be told by them. `cells` and `length` are then this file's. */
void gf_site_marks_prepare(struct gf_site_key *key, struct gf_site_write *write);

/* gf_site_marks_stamp - after it. false: it must count as a replacement instead. */
bool gf_site_marks_stamp(struct gf_site_hint *hint, const struct gf_site_write *write,
                         uint64_t stamp);

/* The same for lists, in list_write.c. gf_site_list_follow changes the positions, and appends the
 * ids of the cells to stamp. */
void gf_site_list_prepare(struct gf_site_key *key, struct gf_site_write *write);
bool gf_site_list_follow(struct gf_site_hint *hint, const struct gf_site_write *write,
                         struct gf_buf *ids);

/* gf_site_list_moved - how many elements LMOVE or one of its kin takes, if it takes any. */
uint64_t gf_site_list_moved(const struct gf_site_write *write, const struct gf_object *source);
