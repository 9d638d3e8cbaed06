/* Binary floats of 64, 32 and 16 bits. `tag` is one of GF_DOC_TAG_FP64 .. GF_DOC_TAG_BF16. */
#pragma once

#include "core/half.h"
#include "modules/document/format.h"

union gf_doc_double_bits {
    uint64_t bits;
    double number;
};

static inline enum gf_half_format gf_doc_half_format(uint8_t tag)
{
    return tag == GF_DOC_TAG_FP16 ? GF_FLOAT16 : GF_BFLOAT16;
}

/* gf_doc_float_bits - of the nearest float; too large a value becomes infinity. */
static inline uint64_t gf_doc_float_bits(uint8_t tag, double value)
{
    if (tag == GF_DOC_TAG_FP64)
        return (union gf_doc_double_bits){.number = value}.bits;
    if (tag <= GF_DOC_TAG_FP32)
        return (union gf_float_bits){.number = (float)value}.bits;
    return gf_half_of(gf_doc_half_format(tag), value);
}

/* gf_doc_float_value - exact, if it is finite. */
static inline double gf_doc_float_value(uint8_t tag, uint64_t bits)
{
    enum gf_half_format format = gf_doc_half_format(tag);

    if (tag == GF_DOC_TAG_FP64)
        return (union gf_doc_double_bits){.bits = bits}.number;
    if (tag <= GF_DOC_TAG_FP32)
        return (union gf_float_bits){.bits = (uint32_t)bits}.number;
    return (bits & format) == format ? INFINITY : gf_half_value(format, (uint32_t)bits);
}
