/* See escape.h, RFC 8259 section 7, and RFC 3629 section 4. */
#include "protocol/json/escape.h"

#define UNIT_SIZE 6  /* \u20ac */
#define PAIR_SIZE 12 /* \ud83d\udc1f */
#define HIGH_SURROGATE 0xd800
#define LOW_SURROGATE 0xdc00
#define SURROGATE_BITS 0x3ff

/* The UTF-16 code unit of a \uXXXX, or -1. */
static int unit_parse(const char *at, size_t size)
{
    int unit = 0;

    if (size < UNIT_SIZE || at[0] != '\\' || at[1] != 'u')
        return -1;
    for (int i = 2; i < UNIT_SIZE; i++) {
        unsigned digit = (unsigned)at[i] - '0';
        unsigned letter = ((unsigned)at[i] | 0x20) - 'a';

        if (digit > 9 && letter > 5)
            return -1;
        unit = unit * 16 + (int)(digit <= 9 ? digit : letter + 10);
    }
    return unit;
}

static char *utf8_put(char *to, int code)
{
    static const uint8_t leads[] = {0x00, 0xc0, 0xe0, 0xf0};
    int following = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);

    *to++ = (char)(leads[following] | code >> 6 * following);
    while (following-- > 0)
        *to++ = (char)(0x80 | (code >> 6 * following & 0x3f));
    return to;
}

static size_t units_parse(struct gf_bytes text, char **to)
{
    int code = unit_parse(text.data, text.size);
    int low;

    if (code < 0 || (code & ~SURROGATE_BITS) == LOW_SURROGATE)
        return 0;
    if ((code & ~SURROGATE_BITS) != HIGH_SURROGATE) {
        *to = utf8_put(*to, code);
        return UNIT_SIZE;
    }
    low = unit_parse(text.data + UNIT_SIZE, text.size - UNIT_SIZE);
    if ((low & ~SURROGATE_BITS) != LOW_SURROGATE)
        return 0;
    *to = utf8_put(*to, 0x10000 + ((code & SURROGATE_BITS) << 10 | (low & SURROGATE_BITS)));
    return PAIR_SIZE;
}

size_t gf_json_unescape(struct gf_bytes text, char **to)
{
    static const uint8_t meanings[256] = {
        ['"'] = '"',  ['\\'] = '\\', ['/'] = '/',  ['b'] = '\b',
        ['f'] = '\f', ['n'] = '\n',  ['r'] = '\r', ['t'] = '\t',
    };
    uint8_t meaning = text.size >= 2 ? meanings[(uint8_t)text.data[1]] : 0;

    if (!meaning)
        return units_parse(text, to);
    *(*to)++ = (char)meaning;
    return 2;
}

char *gf_json_escape(char *to, uint8_t byte)
{
    static const char letters[256] = {
        ['"'] = '"',  ['\\'] = '\\', ['/'] = '/',  ['\b'] = 'b',
        ['\f'] = 'f', ['\n'] = 'n',  ['\r'] = 'r', ['\t'] = 't',
    };

    if (!letters[byte])
        return gf_json_escape_code(to, byte);
    *to++ = '\\';
    *to++ = letters[byte];
    return to;
}

char *gf_json_escape_code(char *to, uint8_t byte)
{
    static const char digits[] = "0123456789abcdef";

    to = mempcpy(to, "\\u00", 4);
    *to++ = digits[byte >> 4];
    *to++ = digits[byte & 15];
    return to;
}

size_t gf_json_utf8_size(struct gf_bytes text)
{
    static const uint32_t codes_min[] = {0, 0, 0x80, 0x800, 0x10000};
    uint8_t lead = (uint8_t)text.data[0];
    size_t size = 2u + (lead >= 0xe0) + (lead >= 0xf0);
    uint32_t code = lead & (0xffu >> size);

    if (lead < 0x80)
        return 1;
    if (lead < 0xc0 || text.size < size)
        return 0;
    for (size_t i = 1; i < size; i++) {
        if ((text.data[i] & 0xc0) != 0x80)
            return 0;
        code = code << 6 | (text.data[i] & 0x3f);
    }
    if (code < codes_min[size] || code > 0x10ffff || (code & ~0x7ffu) == HIGH_SURROGATE)
        return 0;
    return size;
}
