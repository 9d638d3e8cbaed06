/* Small collections in one block. */
#include "protocol/rdb/packed.h"

#include <criterion/criterion.h>
#include <criterion/new/assert.h>

TestSuite(packed, .timeout = 60);

/* The elements, each followed by a space; "?" when the block is damaged. */
static const char *elements_of(enum gf_rdb_packing packing, struct gf_bytes block)
{
    static char text[300];
    struct gf_rdb_packed packed;
    struct gf_bytes element;
    size_t size = 0;

    gf_rdb_packed_init(&packed, packing, block);
    while (gf_rdb_packed_next(&packed, &element)) {
        memcpy(text + size, element.data, element.size);
        size += element.size;
        text[size++] = ' ';
    }
    text[size] = '\0';
    return gf_rdb_ok(&packed.cursor) ? text : "?";
}

Test(packed, reads_each_kind_of_block)
{
    cr_expect(eq(str,
                 (char *)elements_of(GF_RDB_PACKED_LISTPACK,
                                     GF_BYTES("123456\177\001\337\377\002\202ab\003\361\000"
                                              "\200\003\377")),
                 "127 -1 ab -32768 "));
    cr_expect(eq(str,
                 (char *)elements_of(GF_RDB_PACKED_ZIPLIST,
                                     GF_BYTES("1234567890\000\361\002\375\002\376\200\003\002"
                                              "ab\377")),
                 "0 12 -128 ab "));
    cr_expect(eq(str,
                 (char *)elements_of(GF_RDB_PACKED_INTSET,
                                     GF_BYTES("\002\000\000\000\002\000\000\000\376\377\001"
                                              "\000")),
                 "-2 1 "));
    cr_expect(eq(str,
                 (char *)elements_of(GF_RDB_PACKED_ZIPMAP, GF_BYTES("\001\001f\003\002val??\377")),
                 "f val "));
}

Test(packed, says_when_a_block_is_damaged)
{
    cr_expect(
        eq(str, (char *)elements_of(GF_RDB_PACKED_LISTPACK, GF_BYTES("123456\177\001")), "?"));
    cr_expect(
        eq(str, (char *)elements_of(GF_RDB_PACKED_LISTPACK, GF_BYTES("123456\377\001")), "?"));
    cr_expect(
        eq(str, (char *)elements_of(GF_RDB_PACKED_LISTPACK, GF_BYTES("123456\365\001\377")), "?"));
    cr_expect(
        eq(str, (char *)elements_of(GF_RDB_PACKED_INTSET, GF_BYTES("\003\000\000\000....")), "?"));
}

/* Redis takes one byte more than needed for the largest size of two bytes. */
Test(packed, knows_how_long_sizes_are)
{
    cr_expect(eq(u32, gf_rdb_listpack_size_size(127), 1));
    cr_expect(eq(u32, gf_rdb_listpack_size_size(128), 2));
    cr_expect(eq(u32, gf_rdb_listpack_size_size(16382), 2));
    cr_expect(eq(u32, gf_rdb_listpack_size_size(16383), 3));
    cr_expect(eq(u32, gf_rdb_listpack_size_size(UINT32_MAX), 5));
}
