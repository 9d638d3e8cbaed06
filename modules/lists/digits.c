/* A text is groups of digits between dashes. Only the first group can have an odd size, and then
 * its first digit has a byte to itself. See digits.h. */
#include "modules/lists/digits.h"

#include "core/assert.h"
#include "modules/shapes/hex.h"

#define CHARACTERS_MIN 4u

#define LOWER (1u << GF_CODING_HEX | 1u << GF_CODING_UUID)
#define UPPER (1u << GF_CODING_HEX_UPPER | 1u << GF_CODING_UUID_UPPER)
#define DASHED (1u << GF_CODING_UUID | 1u << GF_CODING_UUID_UPPER)

/* Characters from the end of each group of a UUID to the end of the text; the last group first. */
static const uint8_t group_ends[] = {0, 13, 18, 23, 28};

static uint32_t dashes_count(enum gf_coding coding, size_t characters)
{
    uint32_t count = 0;

    while (coding >= GF_CODING_UUID && count + 1 < GF_COUNT(group_ends) &&
           characters >= group_ends[count + 1])
        count++;
    return count;
}

static uint32_t digit_codings(char c)
{
    return ((uint8_t)(c - '0') < 10) * (LOWER | UPPER) | ((uint8_t)(c - 'a') < 6) * LOWER |
           ((uint8_t)(c - 'A') < 6) * UPPER;
}

uint32_t gf_digits_codings(struct gf_bytes text)
{
    uint32_t dashes = 0;
    uint32_t codings = ~DASHED;

    if (text.size < CHARACTERS_MIN || digit_codings(text.data[text.size - 1]) == 0)
        return 0;
    if (text.size >= group_ends[1] && text.data[text.size - group_ends[1]] == '-') {
        dashes = dashes_count(GF_CODING_UUID, text.size);
        codings = DASHED;
    }
    for (size_t at = 0;; dashes--) {
        for (; at < text.size - group_ends[dashes] && codings != 0; at++)
            codings &= digit_codings(text.data[at]);
        if (dashes == 0 || codings == 0)
            return codings;
        if (text.data[at++] != '-')
            return 0;
    }
}

uint32_t gf_digits_size(enum gf_coding coding, uint32_t characters)
{
    if (coding == GF_CODING_PLAIN)
        return characters;
    return (characters - dashes_count(coding, characters) + 1) / 2;
}

/* Letters of both cases have bit 6, and count from 1 in their low bits. */
static int digit_value(char c)
{
    return (c & 15) + (c >> 6) * 9;
}

static char *group_pack(const char *text, const char *end, char *bytes)
{
    if ((end - text) % 2 != 0)
        *bytes++ = (char)digit_value(*text++);
    for (; end - text >= GF_HEX_STEP && gf_hex_pack(text, bytes); text += GF_HEX_STEP)
        bytes += GF_HEX_STEP / 2;
    for (; text < end; text += 2)
        *bytes++ = (char)(digit_value(text[0]) << 4 | digit_value(text[1]));
    return bytes;
}

char *gf_digits_pack(enum gf_coding coding, struct gf_bytes text, char *ret_bytes)
{
    const char *at = text.data;

    GF_VERIFY(gf_digits_codings(text) >> coding & 1);
    for (uint32_t dashes = dashes_count(coding, text.size);; dashes--) {
        const char *end = text.data + text.size - group_ends[dashes];

        ret_bytes = group_pack(at, end, ret_bytes);
        if (dashes == 0)
            return ret_bytes;
        at = end + 1;
    }
}

static const char *group_unpack(const char *bytes, bool is_upper, char *text, const char *end)
{
    const char *digits = is_upper ? "0123456789ABCDEF" : "0123456789abcdef";

    if ((end - text) % 2 != 0)
        *text++ = digits[*bytes++ & 15];
    for (; !is_upper && end - text >= GF_HEX_STEP; text += GF_HEX_STEP, bytes += GF_HEX_STEP / 2)
        gf_hex_unpack(bytes, text);
    while (text < end) {
        uint8_t byte = (uint8_t)*bytes++;

        *text++ = digits[byte >> 4];
        *text++ = digits[byte & 15];
    }
    return bytes;
}

void gf_digits_unpack(enum gf_coding coding, const char *bytes, uint32_t characters, char *ret_text)
{
    char *at = ret_text;

    for (uint32_t dashes = dashes_count(coding, characters);; dashes--) {
        char *end = ret_text + characters - group_ends[dashes];

        bytes = group_unpack(bytes, UPPER >> coding & 1, at, end);
        if (dashes == 0)
            return;
        *end = '-';
        at = end + 1;
    }
}
