/* See number.h.
 *
 * A float of up to 15 digits is kept as a decimal, because 12.5 must not take nine bytes. Its
 * digits and its power of ten are exact doubles, so one operation gives the nearest double.
 */
#include "modules/document/number.h"

#include <math.h>
#include <stdlib.h>

#include "core/decimal.h"
#include "core/text.h"
#include "modules/document/floats.h"

#define DIGITS_END 1000000000000000ull /* 10^15 */
#define EXPONENT_MAX 22
#define EXPONENT_BITS 6

/* digits * 10^exponent */
struct decimal {
    uint64_t digits;
    int exponent;
};

/* ---- reading --------------------------------------------------------------------------------- */

static uint64_t bits_of(struct gf_doc_node number)
{
    return gf_doc_field_read(number.body, number.size);
}

static struct decimal decimal_of(struct gf_doc_node number)
{
    uint64_t bits = bits_of(number);

    return (struct decimal){bits >> EXPONENT_BITS,
                            (int)(bits % (1 << EXPONENT_BITS)) - EXPONENT_MAX};
}

static bool decimal_fits(struct decimal decimal)
{
    return decimal.digits < DIGITS_END && abs(decimal.exponent) <= EXPONENT_MAX;
}

/* value * 10^exponent, rounded once up to EXPONENT_MAX. */
static double scale(double value, int exponent)
{
    static const double powers[EXPONENT_MAX + 1] = {1e0,  1e1,  1e2,  1e3,  1e4,  1e5,  1e6,  1e7,
                                                    1e8,  1e9,  1e10, 1e11, 1e12, 1e13, 1e14, 1e15,
                                                    1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22};

    for (; exponent > EXPONENT_MAX; exponent -= EXPONENT_MAX)
        value *= powers[EXPONENT_MAX];
    for (; exponent < -EXPONENT_MAX; exponent += EXPONENT_MAX)
        value /= powers[EXPONENT_MAX];
    return exponent < 0 ? value / powers[-exponent] : value * powers[exponent];
}

__int128 gf_doc_integer(struct gf_doc_node integer)
{
    if (integer.size == 0)
        return integer.tag - GF_DOC_TAG_SMALL;
    return integer.tag < GF_DOC_TAG_NEGATIVE ? bits_of(integer) : -1 - (__int128)bits_of(integer);
}

double gf_doc_double(struct gf_doc_node number)
{
    struct decimal decimal;

    if (number.kind == GF_DOC_INTEGER)
        return (double)gf_doc_integer(number);
    if (number.tag >= GF_DOC_TAG_FP64)
        return gf_doc_float_value(number.tag, bits_of(number));
    decimal = decimal_of(number);
    return (number.tag < GF_DOC_TAG_DECIMAL_NEGATIVE ? 1 : -1) *
           scale((double)decimal.digits, decimal.exponent);
}

bool gf_doc_number_check(struct gf_doc_node number)
{
    if (number.kind == GF_DOC_INTEGER)
        return gf_doc_integer(number) >= INT64_MIN;
    if (number.tag < GF_DOC_TAG_FP64)
        return decimal_fits(decimal_of(number));
    return isfinite(gf_doc_double(number));
}

/* ---- packing --------------------------------------------------------------------------------- */

/* In as few bytes as hold `bits`. `tag` is the one for a single byte. */
static size_t bits_pack(char *to, uint8_t tag, uint64_t bits)
{
    uint32_t size = 8 - (uint32_t)__builtin_clzll(bits | 1) / 8;

    to[0] = (char)(tag + size - 1);
    gf_doc_field_write(to + 1, size, bits);
    return 1 + size;
}

size_t gf_doc_pack_integer(char *to, __int128 value)
{
    if (value < INT64_MIN || value > UINT64_MAX)
        return 0;
    if (value < 0)
        return bits_pack(to, GF_DOC_TAG_NEGATIVE, (uint64_t)(-1 - value));
    if (value >= GF_DOC_SHORT_COUNT)
        return bits_pack(to, GF_DOC_TAG_POSITIVE, (uint64_t)value);
    to[0] = (char)(GF_DOC_TAG_SMALL + value);
    return 1;
}

static size_t decimal_pack(char *to, struct decimal decimal, bool is_negative)
{
    for (; decimal.digits % 10 == 0 && decimal.exponent < EXPONENT_MAX; decimal.digits /= 10)
        decimal.exponent++;
    return bits_pack(to, is_negative ? GF_DOC_TAG_DECIMAL_NEGATIVE : GF_DOC_TAG_DECIMAL,
                     decimal.digits << EXPONENT_BITS | (uint64_t)(decimal.exponent + EXPONENT_MAX));
}

static size_t binary_pack(char *to, double value)
{
    uint8_t tag = (double)(float)value == value ? GF_DOC_TAG_FP64_SHORT : GF_DOC_TAG_FP64;

    to[0] = (char)tag;
    gf_doc_field_write(to + 1, gf_doc_forms[tag].size, gf_doc_float_bits(tag, value));
    return isfinite(value) ? 1 + gf_doc_forms[tag].size : 0;
}

size_t gf_doc_pack_double(char *to, double value)
{
    struct decimal decimal = {0};

    if (!isfinite(value))
        return 0;
    if (value != 0) {
        struct gf_decimal shortest = gf_decimal_of_double(fabs(value));

        gf_bytes_parse_u64((struct gf_bytes){shortest.digits, (size_t)shortest.count},
                           &decimal.digits);
        decimal.exponent = shortest.exponent;
    }
    return decimal_fits(decimal) ? decimal_pack(to, decimal, signbit(value))
                                 : binary_pack(to, value);
}

/* Takes digits off `text` as long as `number` can hold them. Returns their count. */
static int digits_take(struct gf_bytes *text, uint64_t *number)
{
    size_t count = 0;

    for (uint64_t next; count < text->size && (unsigned)(text->data[count] - '0') <= 9; count++) {
        if (__builtin_mul_overflow(*number, 10, &next) ||
            __builtin_add_overflow(next, text->data[count] - '0', &next))
            break;
        *number = next;
    }
    *text = gf_text_skip(*text, count);
    return (int)count;
}

size_t gf_doc_pack_text(char *to, struct gf_bytes text)
{
    bool is_negative = text.data[0] == '-';
    struct gf_bytes rest = gf_text_skip(text, is_negative);
    struct decimal decimal = {0};
    double value;

    if (text.size >= GF_LONG_DOUBLE_TEXT_MAX)
        return 0;
    digits_take(&rest, &decimal.digits);
    if (rest.size == 0 && (!is_negative || decimal.digits - 1 <= INT64_MAX)) /* -0 is a float */
        return gf_doc_pack_integer(to, is_negative ? -(__int128)decimal.digits : decimal.digits);
    if (gf_text_take(&rest, "."))
        decimal.exponent = -digits_take(&rest, &decimal.digits);
    if (rest.size == 0 && decimal_fits(decimal))
        return decimal_pack(to, decimal, is_negative);
    if (!gf_bytes_parse_double_loose(text, &value))
        return 0;
    return decimal.digits < DIGITS_END ? gf_doc_pack_double(to, value) : binary_pack(to, value);
}

/* ---- printing -------------------------------------------------------------------------------- */

/* The fewest digits that round to the same float of 32 or 16 bits. A whole part is not rounded
 * while it is short: 65504 must not read as 65500. */
static struct gf_decimal narrow_digits(uint8_t tag, double magnitude)
{
    uint64_t bits = gf_doc_float_bits(tag, magnitude);
    int exponent = (ilogb(magnitude) + 1) * 31 / 100 + 1; /* more than its logarithm */

    if (exponent > 0 && magnitude < 0x1p24)
        exponent = 0;
    for (;; exponent--) {
        double digits = rint(scale(magnitude, -exponent));

        if (gf_doc_float_bits(tag, scale(digits, exponent)) == bits)
            return gf_decimal_of((uint64_t)digits, exponent);
    }
}

static char *magnitude_put(char *place, struct gf_doc_node number, double magnitude)
{
    struct gf_decimal decimal;
    int power;

    if (magnitude == 0)
        return mempcpy(place, "0.0", 3);
    if (number.tag < GF_DOC_TAG_FP64)
        decimal = gf_decimal_of(decimal_of(number).digits, decimal_of(number).exponent);
    else if (number.tag < GF_DOC_TAG_FP32)
        decimal = gf_decimal_of_double(magnitude);
    else
        decimal = narrow_digits(number.tag, magnitude);
    power = decimal.exponent + decimal.count - 1;
    if (power < -5 || power > 15)
        return gf_decimal_put_power(place, &decimal, false);
    place = gf_decimal_put_plain(place, &decimal);
    return decimal.exponent >= 0 ? mempcpy(place, ".0", 2) : place;
}

size_t gf_doc_number_format(char *text, struct gf_doc_node number)
{
    double value;

    if (number.kind == GF_DOC_INTEGER) {
        __int128 integer = gf_doc_integer(number);

        return integer < 0 ? gf_i64_format(text, (int64_t)integer)
                           : gf_u64_format(text, (uint64_t)integer);
    }
    value = gf_doc_double(number);
    text[0] = '-';
    return (size_t)(magnitude_put(signbit(value) ? text + 1 : text, number, fabs(value)) - text);
}
