/* CRC-64 by tables, eight bytes a step: files are as large as memories. */
#include "protocol/rdb/crc64.h"

#include <string.h>

#define PIECE_SIZE 4096u /* bytes between two pauses */
#define PIECE_STEPS 32u

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "eight bytes are read as one number");

/* A CRC is linear: the remainder of a byte is the XOR of the remainders of its bits. BITS_8 makes
 * all 256 from those of the eight bits, the highest first. */
#define BITS_1(sum, bit) (sum), (sum) ^ (bit)
#define BITS_2(sum, bit, ...) BITS_1(sum, __VA_ARGS__), BITS_1((sum) ^ (bit), __VA_ARGS__)
#define BITS_3(sum, bit, ...) BITS_2(sum, __VA_ARGS__), BITS_2((sum) ^ (bit), __VA_ARGS__)
#define BITS_4(sum, bit, ...) BITS_3(sum, __VA_ARGS__), BITS_3((sum) ^ (bit), __VA_ARGS__)
#define BITS_5(sum, bit, ...) BITS_4(sum, __VA_ARGS__), BITS_4((sum) ^ (bit), __VA_ARGS__)
#define BITS_6(sum, bit, ...) BITS_5(sum, __VA_ARGS__), BITS_5((sum) ^ (bit), __VA_ARGS__)
#define BITS_7(sum, bit, ...) BITS_6(sum, __VA_ARGS__), BITS_6((sum) ^ (bit), __VA_ARGS__)
#define BITS_8(sum, bit, ...) BITS_7(sum, __VA_ARGS__), BITS_7((sum) ^ (bit), __VA_ARGS__)

/* Row n is for a byte with n more behind it. The first number is the polynomial; each further bit
 * of distance from the end is one more step of the division by it. */
static const uint64_t rows[8][256] = {
    {BITS_8(0, 0x95ac9329ac4bc9b5u, 0xdf7adabd7a6e2d6fu, 0xfa11fe77117cdf02u, 0x7d08ff3b88be6f81u,
            0xab28ecb46814fe75u, 0xc038e5739841b68fu, 0xf5b0e190606b12f2u, 0x7ad870c830358979u)},
    {BITS_8(0, 0xa8c0ab4db4510d09u, 0xc1ccc68f76634f31u, 0xf54af06e177a6e2du, 0xef09eb1ea7f6fea3u,
            0xe22866a6ffb0b6e4u, 0x711433537fd85b72u, 0x388a19a9bfec2db9u, 0x89e99ffd73bddf69u)},
    {BITS_8(0, 0xd1585cd715952601u, 0xfd00bd4226815ab5u, 0xeb2ccd88bf0b64efu, 0xe03af5edf3ce7bc2u,
            0x701d7af6f9e73de1u, 0xada22e52d0b85745u, 0xc37d8400c417e217u, 0xf4125129ce4038beu)},
    {BITS_8(0, 0x7a092894e7201c5fu, 0xa8a80763dfdbc79au, 0x545403b1efede3cdu, 0xbf8692f15bbd3853u,
            0xca6fda510195559cu, 0x6537ed2880caaaceu, 0x329bf69440655567u, 0x8ce168638c796306u)},
    {BITS_8(0, 0x4670b431c63cb183u, 0xb694c9314f559174u, 0x5b4a6498a7aac8bau, 0x2da5324c53d5645du,
            0x837e0a0f85a17b9bu, 0xd413962e6e9b7478u, 0x6a09cb17374dba3cu, 0x3504e58b9ba6dd1eu)},
    {BITS_8(0, 0x1a8272c5cdd36e8fu, 0x98edaa4b4aa27ef2u, 0x4c76d525a5513f79u, 0xb397f9bb7ee35609u,
            0xcc676ff4133a62b1u, 0xf39f24d3a5d6f8edu, 0xec6301407ea0b5c3u, 0xe39d1389931b9354u)},
    {BITS_8(0, 0x71ce89c4c98dc9aau, 0x38e744e264c6e4d5u, 0x89df31589e28bbdfu, 0xd1430b85e35f945au,
            0x68a185c2f1afca2du, 0xa1fc51c8d49c2ca3u, 0xc552bbcdc605dfe4u, 0x62a95de6e302eff2u)},
    {BITS_8(0, 0x3154aef3718177f9u, 0x8d06c450148b7249u, 0xd32ff101a60e7091u, 0xfc3b6ba97f4cf1fdu,
            0xebb126fd13edb14bu, 0xe074005725bd1110u, 0x703a002b92de8888u, 0x381d0015c96f4444u)},
};

static uint64_t piece_add(uint64_t value, struct gf_bytes bytes)
{
    const unsigned char *at = (const unsigned char *)bytes.data;
    size_t left = bytes.size;

    for (; left >= 8; left -= 8, at += 8) {
        uint64_t word;

        memcpy(&word, at, sizeof(word));
        word ^= value;
        value = 0;
#pragma GCC unroll 8
        for (uint32_t byte = 0; byte < 8; byte++)
            value ^= rows[7 - byte][word >> 8 * byte & 0xff];
    }
    for (; left > 0; left--, at++)
        value = value >> 8 ^ rows[0][(value ^ *at) & 0xff];
    return value;
}

uint64_t gf_rdb_crc64(uint64_t crc, struct gf_bytes bytes, struct gf_pace *pace)
{
    for (; bytes.size > PIECE_SIZE; bytes.data += PIECE_SIZE, bytes.size -= PIECE_SIZE) {
        crc = piece_add(crc, (struct gf_bytes){.data = bytes.data, .size = PIECE_SIZE});
        gf_pace_step(pace, PIECE_STEPS);
    }
    return piece_add(crc, bytes);
}
