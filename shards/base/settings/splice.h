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

/* gf_splice_write_frame - appends all but the middle. */
void gf_splice_write_frame(struct gf_buf *splice, size_t size, size_t head, size_t tail);

/* gf_splice_shared_size - the bytes with which both texts begin, or end. */
size_t gf_splice_shared_size(struct gf_bytes a, struct gf_bytes b, bool at_end);

struct gf_splice {
    size_t head, tail;
    struct gf_bytes middle; /* borrowed */
};

/* gf_splice_read - false: the splice is malformed, or for a text of another size.
 * gf_splice_apply - the same, but it appends the new text. */
bool gf_splice_read(struct gf_bytes splice, size_t before_size, struct gf_splice *ret_splice);
bool gf_splice_apply(struct gf_bytes splice, struct gf_bytes before, struct gf_buf *after);
