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
        struct gf_rdb_crc64 crc;

        gf_rdb_crc64_init(&crc);
        gf_rdb_crc64_add(&crc, (struct gf_bytes){.data = text.data, .size = first});
        gf_rdb_crc64_add(&crc,
                         (struct gf_bytes){.data = text.data + first, .size = text.size - first});
        cr_expect(eq(u64, crc.value, 0xe9c6d914c4b8d9ca));
    }
}
