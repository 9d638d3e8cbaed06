/* Numbers and texts of an RDB file. */
#include "protocol/rdb/cursor.h"

#include <criterion/criterion.h>
#include <criterion/new/assert.h>

static struct gf_rdb_cursor cursor;
static struct gf_buf room;

static void teardown(void)
{
    gf_buf_deinit(&room);
}

TestSuite(cursor, .fini = teardown, .timeout = 60);

static uint64_t length_of(struct gf_bytes file)
{
    gf_rdb_cursor_init(&cursor, file);
    return gf_rdb_read_length(&cursor);
}

static bool is_text(struct gf_bytes file, const char *text)
{
    gf_rdb_cursor_init(&cursor, file);
    return gf_bytes_equal(gf_rdb_read_string(&cursor, &room), gf_bytes_of(text)) &&
           gf_rdb_ok(&cursor) && cursor.at == cursor.end;
}

Test(cursor, reads_lengths_of_every_form)
{
    cr_expect(eq(u64, length_of(GF_BYTES("\077")), 63));
    cr_expect(eq(u64, length_of(GF_BYTES("\101\002")), 258));
    cr_expect(eq(u64, length_of(GF_BYTES("\200\001\002\003\004")), 0x01020304));
    cr_expect(
        eq(u64, length_of(GF_BYTES("\201\001\002\003\004\005\006\007\010")), 0x0102030405060708));
}

Test(cursor, reads_texts_of_every_form)
{
    cr_expect(is_text(GF_BYTES("\003abc"), "abc"));
    cr_expect(is_text(GF_BYTES("\300\200"), "-128"));
    cr_expect(is_text(GF_BYTES("\301\000\001"), "256"));
    cr_expect(is_text(GF_BYTES("\302\377\377\377\377"), "-1"));
    cr_expect(is_text(GF_BYTES("\303\006\006\002abc\040\002"), "abcabc"));
}

/* The first problem counts, and nothing more is read behind it. */
Test(cursor, remembers_the_first_problem)
{
    gf_rdb_cursor_init(&cursor, GF_BYTES("\001a\007abc\001b"));
    (void)gf_rdb_read_string(&cursor, &room);
    cr_expect(gf_rdb_ok(&cursor));
    cr_expect(eq(sz, gf_rdb_read_string(&cursor, &room).size, 0));
    cr_expect(not(gf_rdb_ok(&cursor)));
    cr_expect(eq(u64, cursor.problem_offset, 3));
    cr_expect(eq(u64, gf_rdb_read_length(&cursor), 0));
    cr_expect(eq(u64, cursor.problem_offset, 3));
}

/* A count is not believed when the file has no room for so many, nor is the size of a text. */
Test(cursor, refuses_counts_larger_than_the_file)
{
    gf_rdb_cursor_init(&cursor, GF_BYTES("\004abcdefgh"));
    cr_expect(eq(u64, gf_rdb_read_count(&cursor, 2), 4));
    gf_rdb_cursor_init(&cursor, GF_BYTES("\004abcdefg"));
    cr_expect(eq(u64, gf_rdb_read_count(&cursor, 2), 0));
    cr_expect(not(gf_rdb_ok(&cursor)));
    cr_expect(not(is_text(GF_BYTES("\303\002\201\000\000\377\377\377\377\377\377\000a"), "")));
    cr_expect(eq(sz, room.capacity, 0));
}
