/* Ropes against plain texts, and what an edit costs. */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "core/text.h"
#include "shards/base/settings/rope_diff.h"

static size_t below(unsigned *seed, size_t limit)
{
    return (size_t)rand_r(seed) % limit;
}

static void line_note(void *seen, struct gf_bytes line)
{
    gf_text_format(seen, ";%.*s;", (int)line.size, line.data);
}

static bool has_line(struct gf_bytes text, struct gf_bytes line)
{
    while (text.size > 0) {
        if (gf_bytes_equal(gf_text_cut(&text, ';'), line))
            return true;
    }
    return false;
}

/* Anywhere, so that it also joins and parts lines. */
static void edit_both(unsigned *seed, struct gf_rope **rope, struct gf_buf *text)
{
    struct gf_rope_range range = {.offset = below(seed, text->size + 1)};
    struct gf_buf added = {0}, next = {0};

    if (text->size > 0 && below(seed, 3) == 0)
        range.offset = (*rope)->pieces[below(seed, (*rope)->pieces_count)].offset;
    range.size = below(seed, text->size - range.offset + 1) % (below(seed, 12) ? 200 : 60000);
    for (size_t count = below(seed, 5); count > 0; count--)
        gf_text_format(&added, "index %zu %*s%s", below(seed, 1000),
                       (int)below(seed, below(seed, 30) ? 500 : 12000), "",
                       below(seed, 5) ? ";" : "");
    gf_buf_add(&next, gf_text_head(gf_buf_bytes(text), range.offset));
    gf_buf_add(&next, gf_buf_bytes(&added));
    gf_buf_add(&next, gf_text_skip(gf_buf_bytes(text), range.offset + range.size));
    if (below(seed, 4))
        gf_rope_replace(rope, range, gf_buf_bytes(&added), NULL);
    else
        gf_rope_assign(rope, gf_buf_bytes(&next));
    gf_buf_deinit(&added);
    gf_buf_deinit(text);
    *text = next;
}

static void assert_visited(struct gf_rope *before, struct gf_rope *after)
{
    struct gf_rope *both[] = {before, after};
    struct gf_buf seen = {0};
    bool is_complete = true;

    gf_rope_diff_visit(before, after, line_note, &seen);
    for (size_t i = 0; i < 2; i++) {
        for (struct gf_bytes rest = gf_rope_flatten(both[i]); rest.size > 0;) {
            struct gf_bytes line = gf_text_cut(&rest, ';');

            is_complete &=
                has_line(gf_rope_flatten(both[!i]), line) || has_line(gf_buf_bytes(&seen), line);
        }
    }
    cr_assert(is_complete);
    gf_buf_deinit(&seen);
}

Test(rope, edits_and_patches_give_the_plain_text)
{
    struct gf_rope *rope = gf_rope_create(GF_ROPE_DEFINITIONS);
    struct gf_buf text = {0};
    unsigned seed = 1;

    for (int turn = 0; turn < 1000; turn++) {
        struct gf_rope *old = gf_rope_acquire(rope), *other = gf_rope_create(GF_ROPE_DEFINITIONS);
        struct gf_buf patch = {0};

        gf_rope_assign(&other, gf_buf_bytes(&text)); /* with other blocks */
        for (size_t count = below(&seed, 4); count > 0; count--)
            edit_both(&seed, &rope, &text);
        cr_assert(gf_bytes_equal(gf_rope_flatten(rope), gf_buf_bytes(&text)));
        assert_visited(old, rope);
        gf_rope_write_patch(old, rope, &patch);
        cr_assert(gf_rope_patch(&other, gf_buf_bytes(&patch)) && gf_rope_equal(other, rope));
        cr_assert_eq(gf_rope_patch(&other, gf_buf_bytes(&patch)), gf_rope_equal(old, rope));
        gf_buf_deinit(&patch);
        gf_rope_release(old);
        gf_rope_release(other);
    }
    gf_rope_release(rope);
    gf_buf_deinit(&text);
}

Test(rope, a_name_is_found_however_it_is_written)
{
    struct gf_rope *rope = gf_rope_create(GF_ROPE_DEFINITIONS);
    struct gf_rope_line line = {0};

    gf_rope_append(&rope, GF_BYTES("index a%3b x;index a y;alias b %61%3B"));
    gf_rope_append(&rope, GF_BYTES("synonyms a%3B z ;"));
    cr_assert(gf_rope_find(rope, 1, GF_BYTES("a;"), &line) && line.range.offset == 0);
    cr_assert(gf_rope_find(rope, 2, GF_BYTES("a;"), &line) && line.text.data[0] == 'a');
    cr_assert(gf_rope_find(rope, 1, GF_BYTES("a;"), &line) && line.text.data[0] == 's');
    cr_assert_not(gf_rope_find(rope, 1, GF_BYTES("a;"), &line));
    gf_rope_release(rope);
}

Test(rope, edits_at_both_ends_leave_the_lines_between_alone)
{
    struct gf_rope *rope = gf_rope_create(GF_ROPE_DEFINITIONS), *old;
    struct gf_buf text = {0}, seen = {0}, patch = {0};

    for (int i = 0; i < 4000; i++) {
        text.size = 0;
        gf_text_format(&text, "index i%d PREFIX 1 p%d SCHEMA title TEXT;", i, i);
        gf_rope_replace(&rope, (struct gf_rope_range){0}, gf_buf_bytes(&text), NULL);
    }
    cr_expect_lt(rope->pieces_count, rope->size / 1024);
    old = gf_rope_acquire(rope);
    gf_rope_replace(&rope, gf_rope_line_at(rope, 100).range, GF_BYTES(""), NULL);
    gf_rope_append(&rope, GF_BYTES("alias a i7;"));
    gf_rope_diff_visit(old, rope, line_note, &seen);
    gf_rope_write_patch(old, rope, &patch);
    cr_expect_lt(seen.size, 400);
    cr_expect_lt(patch.size, 120);
    gf_rope_release(rope);
    gf_rope_release(old);
    gf_buf_deinit(&text);
    gf_buf_deinit(&seen);
    gf_buf_deinit(&patch);
}
