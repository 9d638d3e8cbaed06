/* See floats.h. It uses only those functions of libm that are exact on every processor. */
#include "modules/document/floats.h"

#include <math.h>

#define HALF_SIGN 0x8000u

union fp64 {
    double value;
    uint64_t bits;
};

union fp32 {
    float value;
    uint32_t bits;
};

/* A format of 16 bits. */
struct half {
    int fraction_bits;
    int exponent_min; /* of a normal number */
    uint32_t infinity;
};

static struct half half_of(uint8_t tag)
{
    return tag == GF_DOC_TAG_FP16 ? (struct half){10, -14, 0x7c00} : (struct half){7, -126, 0x7f80};
}

/* The leading 1 of a normal number carries into the exponent's field. */
static uint32_t half_bits(struct half half, double magnitude)
{
    int exponent = magnitude == 0 ? half.exponent_min : ilogb(magnitude);
    uint32_t bits;

    if (!isfinite(magnitude))
        return half.infinity;
    if (exponent < half.exponent_min)
        exponent = half.exponent_min;
    bits = ((uint32_t)(exponent - half.exponent_min) << half.fraction_bits) +
           (uint32_t)rint(ldexp(magnitude, half.fraction_bits - exponent));
    return bits < half.infinity ? bits : half.infinity;
}

static double half_value(struct half half, uint32_t bits)
{
    uint32_t field = bits >> half.fraction_bits;
    uint32_t scale = field > 0 ? field - 1 : 0;

    if (bits >= half.infinity)
        return bits == half.infinity ? INFINITY : NAN;
    return ldexp(bits - (scale << half.fraction_bits),
                 (int)scale + half.exponent_min - half.fraction_bits);
}

uint64_t gf_doc_float_bits(uint8_t tag, double value)
{
    if (tag == GF_DOC_TAG_FP64)
        return (union fp64){.value = value}.bits;
    if (tag <= GF_DOC_TAG_FP32)
        return (union fp32){.value = (float)value}.bits;
    return (signbit(value) ? HALF_SIGN : 0) | half_bits(half_of(tag), fabs(value));
}

double gf_doc_float_value(uint8_t tag, uint64_t bits)
{
    if (tag == GF_DOC_TAG_FP64)
        return (union fp64){.bits = bits}.value;
    if (tag <= GF_DOC_TAG_FP32)
        return (union fp32){.bits = (uint32_t)bits}.value;
    return (bits & HALF_SIGN ? -1 : 1) * half_value(half_of(tag), bits & (HALF_SIGN - 1));
}
