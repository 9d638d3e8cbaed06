/* What differs between two ropes. It reads only the blocks that they do not share. */
#pragma once

#include "shards/base/settings/rope.h"

/* The caller sets the ropes, and zeroes the rest. */
struct gf_rope_diff {
    const struct gf_rope *before, *after;
    struct gf_rope_range removed; /* of `before` */
    struct gf_rope_range added;   /* of `after` */
    uint32_t before_index, after_index;
};

/* gf_rope_diff_next - finds the next hunk, from the front. false: there is none.
 * For equal ropes, it then has made an empty one. */
bool gf_rope_diff_next(struct gf_rope_diff *diff);

/* gf_rope_diff_write - appends the hunk as a splice (splice.h), which follows those of the earlier
 * hunks. */
void gf_rope_diff_write(const struct gf_rope_diff *diff, struct gf_buf *splice);

/* gf_rope_diff_write_all - appends the splices of all hunks, each behind its size and a space.
 * They are for a text with so many bytes around the rope. */
void gf_rope_diff_write_all(struct gf_rope_diff diff, size_t head_size, size_t tail_size,
                            struct gf_buf *out);

/* gf_rope_splice - an edit, as in rope.h. false: the splice is malformed, or for another size. */
bool gf_rope_splice(struct gf_rope **rope, struct gf_bytes splice);

/* A patch is for a reader who may have another text. It has the digests before and after, and then
 * the splices, each behind its size. A space follows each number.
 *
 * gf_rope_patch - an edit. false: the patch does not fit, and the rope may be half changed. */
void gf_rope_write_patch(const struct gf_rope *before, const struct gf_rope *after,
                         struct gf_buf *patch);
bool gf_rope_patch(struct gf_rope **rope, struct gf_bytes patch);

/* gf_rope_diff_visit - each line that only one of the ropes has, and some lines near those.
 * `before` may be NULL, for an empty one. */
typedef void gf_rope_visitor(void *context, struct gf_bytes line);
void gf_rope_diff_visit(const struct gf_rope *before, const struct gf_rope *after,
                        gf_rope_visitor *visit, void *context);

bool gf_rope_equal(const struct gf_rope *a, const struct gf_rope *b);
