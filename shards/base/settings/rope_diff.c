/* A hunk lies between two shared blocks, less the bytes that agree at its ends. See rope_diff.h. */
#include "shards/base/settings/rope_diff.h"

#include <inttypes.h>

#include "core/text.h"
#include "shards/base/settings/splice.h"

/* The bytes of one block at the front or the end of a range. */
static struct gf_bytes edge_of(const struct gf_rope *rope, struct gf_rope_range range, bool at_end)
{
    size_t end = range.offset + range.size;
    const struct gf_rope_piece *piece = gf_rope_piece_at(rope, at_end ? end - 1 : range.offset);

    return gf_text_skip(gf_text_head(piece->bytes, end - piece->offset),
                        range.offset > piece->offset ? range.offset - piece->offset : 0);
}

static void hunk_trim(struct gf_rope_diff *diff, bool at_end)
{
    for (size_t size = 1; size > 0 && diff->removed.size > 0 && diff->added.size > 0;) {
        struct gf_bytes a = edge_of(diff->before, diff->removed, at_end);
        struct gf_bytes b = edge_of(diff->after, diff->added, at_end);

        size = a.data == b.data && a.size == b.size ? a.size : gf_splice_shared_size(a, b, at_end);
        diff->removed.size -= size;
        diff->added.size -= size;
        diff->removed.offset += at_end ? 0 : size;
        diff->added.offset += at_end ? 0 : size;
    }
}

/* Whether the ropes share the block that is so many pieces ahead in each. */
static bool is_shared(const struct gf_rope_diff *diff, uint32_t before_count, uint32_t after_count)
{
    uint32_t i = diff->before_index + before_count, k = diff->after_index + after_count;

    return i < diff->before->pieces_count && k < diff->after->pieces_count &&
           diff->before->pieces[i].block == diff->after->pieces[k].block;
}

static struct gf_rope_range pieces_take(const struct gf_rope *rope, uint32_t *index, uint32_t count)
{
    struct gf_rope_range range = {.offset = rope->size};

    if (*index < rope->pieces_count)
        range.offset = rope->pieces[*index].offset;
    for (; count > 0; count--)
        range.size += rope->pieces[(*index)++].bytes.size;
    return range;
}

static void hunk_take(struct gf_rope_diff *diff, uint32_t before_count, uint32_t after_count)
{
    diff->removed = pieces_take(diff->before, &diff->before_index, before_count);
    diff->added = pieces_take(diff->after, &diff->after_index, after_count);
    hunk_trim(diff, false);
    hunk_trim(diff, true);
}

/* Takes the pieces before the nearest shared block; without one, all. */
static void hunk_find(struct gf_rope_diff *diff)
{
    uint32_t before_left = diff->before->pieces_count - diff->before_index;
    uint32_t after_left = diff->after->pieces_count - diff->after_index;

    for (uint32_t sum = 1; sum < before_left + after_left; sum++) {
        for (uint32_t i = sum > after_left ? sum - after_left : 0; i <= sum && i < before_left;
             i++) {
            if (is_shared(diff, i, sum - i)) {
                hunk_take(diff, i, sum - i);
                return;
            }
        }
    }
    hunk_take(diff, before_left, after_left);
}

bool gf_rope_diff_next(struct gf_rope_diff *diff)
{
    while (diff->before_index < diff->before->pieces_count ||
           diff->after_index < diff->after->pieces_count) {
        for (; is_shared(diff, 0, 0); diff->before_index++)
            diff->after_index++;
        hunk_find(diff);
        if (diff->removed.size > 0 || diff->added.size > 0)
            return true;
    }
    return false;
}

bool gf_rope_equal(const struct gf_rope *a, const struct gf_rope *b)
{
    struct gf_rope_diff diff = {
        .before = a, .after = b, .removed.size = a->size, .added.size = b->size};

    if (a == b || a->size != b->size || a->digest != b->digest)
        return a == b;
    hunk_trim(&diff, false);
    return diff.added.size == 0;
}

/* ---- splices --------------------------------------------------------------------------------- */

static void hunk_write(const struct gf_rope_diff *diff, size_t head_size, size_t tail_size,
                       struct gf_buf *splice)
{
    size_t head = head_size + diff->added.offset;
    size_t tail = tail_size + diff->before->size - diff->removed.offset - diff->removed.size;

    gf_splice_write_frame(splice, head + diff->removed.size + tail, head, tail);
    gf_rope_copy(diff->after, diff->added, splice);
}

void gf_rope_diff_write(const struct gf_rope_diff *diff, struct gf_buf *splice)
{
    hunk_write(diff, 0, 0, splice);
}

void gf_rope_diff_write_all(struct gf_rope_diff diff, size_t head_size, size_t tail_size,
                            struct gf_buf *out)
{
    while (gf_rope_diff_next(&diff)) {
        struct gf_buf splice = {0};

        hunk_write(&diff, head_size, tail_size, &splice);
        gf_text_format(out, "%zu ", splice.size);
        gf_buf_add(out, gf_buf_bytes(&splice));
        gf_buf_deinit(&splice);
    }
}

bool gf_rope_splice(struct gf_rope **rope, struct gf_bytes splice)
{
    struct gf_splice it;

    if (!gf_splice_read(splice, (*rope)->size, &it))
        return false;
    gf_rope_replace(rope, (struct gf_rope_range){it.head, (*rope)->size - it.head - it.tail},
                    it.middle, NULL);
    return true;
}

void gf_rope_write_patch(const struct gf_rope *before, const struct gf_rope *after,
                         struct gf_buf *patch)
{
    gf_text_format(patch, "%" PRIu64 " %" PRIu64 " ", before->digest, after->digest);
    gf_rope_diff_write_all((struct gf_rope_diff){.before = before, .after = after}, 0, 0, patch);
}

bool gf_rope_patch(struct gf_rope **rope, struct gf_bytes patch)
{
    uint64_t digest, size;

    if (!gf_bytes_parse_u64(gf_text_cut(&patch, ' '), &digest) || digest != (*rope)->digest ||
        !gf_bytes_parse_u64(gf_text_cut(&patch, ' '), &digest))
        return false;
    for (; patch.size > 0; patch = gf_text_skip(patch, size)) {
        if (!gf_bytes_parse_u64(gf_text_cut(&patch, ' '), &size) || size > patch.size ||
            !gf_rope_splice(rope, gf_text_head(patch, size)))
            return false;
    }
    return digest == (*rope)->digest;
}

/* ---- lines ----------------------------------------------------------------------------------- */

/* With the bytes on both sides of the range, whose lines it may have joined or parted. */
static void lines_visit(const struct gf_rope *rope, struct gf_rope_range range,
                        gf_rope_visitor *visit, void *context)
{
    size_t at = range.offset - (range.offset > 0);

    while (at < rope->size && at <= range.offset + range.size) {
        struct gf_rope_line line = gf_rope_line_at(rope, at);

        visit(context, line.text);
        at = line.range.offset + line.range.size;
    }
}

void gf_rope_diff_visit(const struct gf_rope *before, const struct gf_rope *after,
                        gf_rope_visitor *visit, void *context)
{
    static const struct gf_rope empty;
    struct gf_rope_diff diff = {.before = before ?: &empty, .after = after};

    while (gf_rope_diff_next(&diff)) {
        lines_visit(diff.after, diff.added, visit, context);
        lines_visit(diff.before, diff.removed, visit, context);
    }
}
