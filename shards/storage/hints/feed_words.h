/* The `command` of a feed's entry: words that make the same change to a copy, at any later time. */
#pragma once

#include "shards/storage/hints/key_edit.h"

#define GF_FEED_COMMAND_SIZE_MAX (1u << 20) /* bytes of its words */

/* gf_feed_words_write - replaces `out` by a command that has run, in RESP. It is left empty if that
 * is too long, or depends on the clock. */
void gf_feed_words_write(struct gf_buf *out, const struct gf_bytes *words, uint32_t count);

/* gf_feed_words_write_xadd - the same for the XADD that has made the last entry of `stream`. */
void gf_feed_words_write_xadd(struct gf_buf *out, const struct gf_bytes *words, uint32_t count,
                              const struct gf_key_edit *stream);
