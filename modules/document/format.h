/* The bytes of a packed document. They are saved as they are, so no tag may change its meaning.
 *
 * A value is a head and a body. The head begins with a tag. Numbers are little-endian.
 *
 *   VALUE        HEAD                                   BODY
 *   string       tag with a size < 64; or tag, size     UTF-8
 *   array        tag with a size < 16; or tag, size8;   the elements
 *                or tag, size16, count16; or tag, size32, count32
 *   object       as for an array                        name, value, name, value ...
 *   floats       tag, size32, the tag of all elements   the elements' bodies
 *   integer      tag with the number < 64               -
 *                tag with a sign and a size             n; or -1 - n, if it is negative
 *   decimal      tag with a sign and a size             digits * 64 + exponent + 22
 *   binary       tag                                    IEEE 754, finite
 */
#pragma once

#include <stdint.h>

enum gf_doc_tag {
    GF_DOC_TAG_STRING = 0x00,   /* + size */
    GF_DOC_TAG_SMALL = 0x40,    /* + the number */
    GF_DOC_TAG_ARRAY = 0x80,    /* + size */
    GF_DOC_TAG_OBJECT = 0x90,   /* + size */
    GF_DOC_TAG_POSITIVE = 0xa0, /* + size - 1, as for the next three */
    GF_DOC_TAG_NEGATIVE = 0xa8,
    GF_DOC_TAG_DECIMAL = 0xb0,
    GF_DOC_TAG_DECIMAL_NEGATIVE = 0xb8,
    GF_DOC_TAG_LONG_STRING = 0xc0, /* + 0, 1 or 2 for a size of 8, 16 or 32 bits, as the next two */
    GF_DOC_TAG_LONG_ARRAY = 0xc3,
    GF_DOC_TAG_LONG_OBJECT = 0xc6,
    GF_DOC_TAG_FLOATS = 0xc9,
    GF_DOC_TAG_NULL,
    GF_DOC_TAG_FALSE,
    GF_DOC_TAG_TRUE,
    GF_DOC_TAG_FP64,
    GF_DOC_TAG_FP64_SHORT, /* a double that loses nothing in 32 bits */
    GF_DOC_TAG_FP32,       /* from here on, floats are printed with fewer digits than a double */
    GF_DOC_TAG_FP16,
    GF_DOC_TAG_BF16,
};

#define GF_DOC_HEAD_SIZE_MAX 9
#define GF_DOC_FLOATS_HEAD_SIZE 6
#define GF_DOC_SHORT_COUNT 64 /* tags for short strings, and for small integers */
#define GF_DOC_TINY_COUNT 16  /* tags for tiny arrays, and for tiny objects */

/* What a tag says. Without a size field, the body has `size + (tag & mask)` bytes. */
struct gf_doc_form {
    uint8_t kind;      /* enum gf_doc_kind */
    uint8_t head_size; /* 0: no value has this tag */
    uint8_t size;      /* in a head of several bytes: the size of its size field */
    uint8_t mask;
};

extern const struct gf_doc_form gf_doc_forms[256];

static inline uint64_t gf_doc_field_read(const char *at, uint32_t size)
{
    uint64_t value = 0;

    while (size-- > 0)
        value = value << 8 | (uint8_t)at[size];
    return value;
}

/* gf_doc_field_write - returns the field's end. */
static inline char *gf_doc_field_write(char *at, uint32_t size, uint64_t value)
{
    for (; size > 0; size--, value >>= 8)
        *at++ = (char)value;
    return at;
}
