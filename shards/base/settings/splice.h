/* The difference between two texts, as one range that is replaced.
 *
 * All users are one setting, and so are all indexes. Storing the whole text at each change would
 * write a number of bytes that is quadratic in their number.
 */
#pragma once

#include "core/buf.h"

#define GF_SPLICE_TEXT_MIN 4096u /* bytes; a shorter text takes one block of the disk anyway */

/* gf_splice_write - appends "size head tail middle": of a text of `size` bytes, the first `head`
 * and the last `tail` stay, and `middle` replaces those between. */
void gf_splice_write(struct gf_buf *splice, struct gf_bytes before, struct gf_bytes after);

/* gf_splice_read - the new text's head, middle and tail, borrowed. false: the splice is malformed,
 * or for another size. gf_splice_apply - the same, but it appends them. */
bool gf_splice_read(struct gf_bytes splice, struct gf_bytes before, struct gf_bytes ret_pieces[3]);
bool gf_splice_apply(struct gf_bytes splice, struct gf_bytes before, struct gf_buf *after);
