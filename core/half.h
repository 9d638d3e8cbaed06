/* Floats of 16 bits: IEEE 754's binary16, and bfloat16. The results are the same on every
 * machine. */
#pragma once

#include <math.h>
#include <stdint.h>

/* A format is named by the mask of its exponent. With all of these bits, a number is not finite. */
enum gf_half_format {
    GF_FLOAT16 = 0x7c00,
    GF_BFLOAT16 = 0x7f80,
};

union gf_float_bits {
    uint32_t bits;
    float number;
};

/* gf_half_of - the nearest to a finite number; infinity if that is too large. */
static inline uint16_t gf_half_of(enum gf_half_format format, double number)
{
    int mask = (int)format;
    int fraction_bits = __builtin_ctz(format);
    int exponent_min = 1 - (mask >> fraction_bits) / 2;
    int exponent = ilogb(number) > exponent_min ? ilogb(number) : exponent_min;
    int significand = (int)rint(ldexp(fabs(number), fraction_bits - exponent));
    int bits = ((exponent - exponent_min) << fraction_bits) + significand;

    return (uint16_t)((bits < mask ? bits : mask) | (signbit(number) ? 0x8000 : 0));
}

/* gf_half_value - of a finite number. It does not branch on `half`, so that loops use SIMD. */
static inline __attribute__((always_inline)) float gf_half_value(enum gf_half_format format,
                                                                 uint32_t half)
{
    int32_t magnitude = (int32_t)(half & 0x7fff);
    uint32_t normal = (uint32_t)(magnitude + ((127 - 15) << 10)) << 13;
    union gf_float_bits tiny = {.number = (float)magnitude * 0x1p-24f};
    uint32_t is_tiny = -(uint32_t)(magnitude < 0x400);
    uint32_t bits = (tiny.bits & is_tiny) | (normal & ~is_tiny) | (half & 0x8000) << 16;

    return (union gf_float_bits){.bits = format == GF_FLOAT16 ? bits : half << 16}.number;
}
