/* Finds what two texts share at both ends. See splice.h. */
#include "shards/base/settings/splice.h"

#include "core/text.h"

#define STRIDE 256u /* bytes that are compared at once, until they differ */

size_t gf_splice_shared_size(struct gf_bytes a, struct gf_bytes b, bool at_end)
{
    size_t limit = a.size < b.size ? a.size : b.size;
    size_t size = 0;

    for (size_t step = STRIDE; step > 0; step /= STRIDE) {
        while (size + step <= limit &&
               memcmp(a.data + (at_end ? a.size - size - step : size),
                      b.data + (at_end ? b.size - size - step : size), step) == 0)
            size += step;
    }
    return size;
}

void gf_splice_write_frame(struct gf_buf *splice, size_t size, size_t head, size_t tail)
{
    gf_text_format(splice, "%zu %zu %zu ", size, head, tail);
}

void gf_splice_write(struct gf_buf *splice, struct gf_bytes before, struct gf_bytes after)
{
    size_t head = gf_splice_shared_size(before, after, false);
    size_t tail =
        gf_splice_shared_size(gf_text_skip(before, head), gf_text_skip(after, head), true);

    gf_splice_write_frame(splice, before.size, head, tail);
    gf_buf_add(splice, gf_text_skip(gf_text_head(after, after.size - tail), head));
}

bool gf_splice_read(struct gf_bytes splice, size_t before_size, struct gf_splice *ret_splice)
{
    uint64_t size, head, tail;

    if (!gf_bytes_parse_u64(gf_text_cut(&splice, ' '), &size) || size != before_size ||
        !gf_bytes_parse_u64(gf_text_cut(&splice, ' '), &head) || head > size ||
        !gf_bytes_parse_u64(gf_text_cut(&splice, ' '), &tail) || tail > size - head)
        return false;
    *ret_splice = (struct gf_splice){.head = head, .tail = tail, .middle = splice};
    return true;
}

bool gf_splice_apply(struct gf_bytes splice, struct gf_bytes before, struct gf_buf *after)
{
    struct gf_splice it;

    if (!gf_splice_read(splice, before.size, &it))
        return false;
    gf_buf_add(after, gf_text_head(before, it.head));
    gf_buf_add(after, it.middle);
    gf_buf_add(after, gf_text_skip(before, before.size - it.tail));
    return true;
}
