/* CRC-64 by tables, eight bytes a step: files are as large as memories. */
#include "protocol/rdb/crc64.h"

#include <string.h>

#define POLYNOMIAL 0x95ac9329ac4bc9b5u /* 0xad93d23594c935a9 with its bits turned round */

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "eight bytes are read as one number");

void gf_rdb_crc64_init(struct gf_rdb_crc64 *crc)
{
    crc->value = 0;
    for (uint32_t byte = 0; byte < 256; byte++) {
        uint64_t rest = byte;

        for (int bit = 0; bit < 8; bit++)
            rest = rest >> 1 ^ (rest & 1 ? POLYNOMIAL : 0);
        crc->rows[0][byte] = rest;
    }
    for (uint32_t row = 1; row < 8; row++) {
        for (uint32_t byte = 0; byte < 256; byte++) {
            uint64_t before = crc->rows[row - 1][byte];

            crc->rows[row][byte] = before >> 8 ^ crc->rows[0][before & 0xff];
        }
    }
}

void gf_rdb_crc64_add(struct gf_rdb_crc64 *crc, struct gf_bytes bytes)
{
    const unsigned char *at = (const unsigned char *)bytes.data;
    size_t left = bytes.size;
    uint64_t value = crc->value;

    for (; left >= 8; left -= 8, at += 8) {
        uint64_t word;

        memcpy(&word, at, sizeof(word));
        word ^= value;
        value = 0;
        for (uint32_t byte = 0; byte < 8; byte++)
            value ^= crc->rows[7 - byte][word >> 8 * byte & 0xff];
    }
    for (; left > 0; left--, at++)
        value = value >> 8 ^ crc->rows[0][(value ^ *at) & 0xff];
    crc->value = value;
}
