/* The checksum of RDB files. */
#include "protocol/rdb/crc64.h"

#include <criterion/criterion.h>
#include <criterion/new/assert.h>

TestSuite(crc64, .timeout = 60);

/* The value that its specification gives, whatever pieces the text comes in. */
Test(crc64, is_the_known_one_in_any_pieces)
{
    struct gf_bytes text = GF_BYTES("123456789");

    for (size_t first = 0; first <= text.size; first++) {
        struct gf_bytes head = {.data = text.data, .size = first};
        struct gf_bytes tail = {.data = text.data + first, .size = text.size - first};

        cr_expect(
            eq(u64, gf_rdb_crc64(gf_rdb_crc64(0, head, NULL), tail, NULL), 0xe9c6d914c4b8d9ca));
    }
}

Test(crc64, tables_agree_with_the_division_bit_by_bit)
{
    for (uint32_t shift = 0; shift < 64; shift += 8) {
        for (uint64_t byte = 0; byte < 256; byte++) {
            uint64_t word = byte << shift;
            struct gf_bytes bytes = {.data = (const char *)&word, .size = sizeof(word)};
            uint64_t rest = word;

            for (int bit = 0; bit < 64; bit++)
                rest = rest >> 1 ^ (rest & 1 ? 0x95ac9329ac4bc9b5u : 0);
            cr_assert(eq(u64, gf_rdb_crc64(0, bytes, NULL), rest));
        }
    }
}
