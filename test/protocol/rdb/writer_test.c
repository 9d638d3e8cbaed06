/* What is written is read again. */
#include "protocol/rdb/writer.h"

#include <criterion/criterion.h>
#include <criterion/new/assert.h>

#include "protocol/rdb/cursor.h"

TestSuite(writer, .timeout = 60);

Test(writer, lengths_are_read_as_they_were_written)
{
    static const uint64_t lengths[] = {0, 63, 64, 16383, 16384, UINT32_MAX, 1ull << 32, UINT64_MAX};
    struct gf_chain chain = {0};
    struct gf_rdb_cursor cursor;

    for (size_t i = 0; i < GF_COUNT(lengths); i++)
        gf_rdb_write_length(&chain, lengths[i]);
    gf_chain_seal(&chain);
    gf_rdb_cursor_init(&cursor,
                       (struct gf_bytes){.data = chain.first->data, .size = chain.first->used});
    for (size_t i = 0; i < GF_COUNT(lengths); i++)
        cr_expect(eq(u64, gf_rdb_read_length(&cursor), lengths[i]));
    cr_expect(gf_rdb_ok(&cursor));
    cr_expect(cursor.at == cursor.end);
    gf_chain_clear(&chain);
}
