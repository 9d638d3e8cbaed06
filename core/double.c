/* Doubles as text: the shortest number that reads as the same double, as Redis 7.2 writes it.
 *
 * Most scores are short: 3, 0.5, 12.25. For those the digits are found by a multiplication and
 * proved by a division, which is exact enough as long as there are no more than 15 of them and the
 * power of ten is a double itself. All others get the nearest number of 15, 16 and 17 digits, until
 * one reads as the same: from integers of 128 bits where those suffice, or else from the C library.
 */
#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/assert.h"
#include "core/bytes.h"
#include "core/decimal.h"

#define INTEGER_MAX 0x1p62 /* integers up to it are written with all their digits */
#define DIGITS_SURE 15     /* any so long number is a double's of its own */
#define PLACES_MAX 22      /* 10^22 is the last power that is a double */

struct gf_decimal gf_decimal_of(uint64_t digits, int exponent)
{
    struct gf_decimal decimal = {.exponent = exponent};

    for (; digits % 10 == 0; digits /= 10)
        decimal.exponent++;
    decimal.count = (int)gf_u64_format(decimal.digits, digits);
    return decimal;
}

static bool find_short(double value, struct gf_decimal *ret_decimal)
{
    double power = 1;

    for (int places = 1; places <= PLACES_MAX; places++) {
        uint64_t digits;

        power *= 10;
        if (value * power >= 1e15)
            return false;
        digits = (uint64_t)(value * power + 0.5);
        if ((double)digits / power != value)
            continue;
        *ret_decimal = gf_decimal_of(digits, -places);
        return true;
    }
    return false;
}

/* value * 10^places is mantissa * 5^places / 2^shift. In units of 2^-shift, the neighbouring
 * doubles are 5^places away. A power of two has a nearer neighbour, and is left to find_long. */
static bool find_medium(double value, struct gf_decimal *ret_decimal)
{
    int exponent;
    uint64_t mantissa = (uint64_t)(frexp(value, &exponent) * 0x1p53);
    unsigned __int128 gap = 1;

    if (value < 1e-14 || value > 1e12 || mantissa == 1ull << 52)
        return false;
    for (int places = 0, shift = 53 - exponent;; places++, shift--, gap *= 5) {
        unsigned __int128 exact = mantissa * gap;
        unsigned __int128 unit = (unsigned __int128)1 << shift;
        unsigned __int128 rest = exact & (unit - 1);
        uint64_t digits = (uint64_t)(exact >> shift);
        bool rounds_up = 2 * rest + (digits & 1) > unit;

        if (2 * (rounds_up ? unit - rest : rest) < gap) {
            *ret_decimal = gf_decimal_of(digits + rounds_up, -places);
            return true;
        }
    }
}

/* What "%e" wrote behind its e: +05. */
static int exponent_read(const char *text)
{
    int exponent = 0;

    for (const char *digit = text + 1; *digit; digit++)
        exponent = 10 * exponent + (*digit - '0');
    return *text == '-' ? -exponent : exponent;
}

static void find_long(double value, struct gf_decimal *ret_decimal)
{
    int count = value < DBL_MIN ? 1 : DIGITS_SURE; /* the smallest ones have fewer digits */
    char text[GF_DOUBLE_TEXT_MAX];

    for (;; count++) {
        int size = snprintf(text, sizeof(text), "%.*e", count - 1, value); /* 1.234e+05 */
        double read = 0;

        GF_ASSERT(size > 0);
        GF_ASSERT(size < (int)sizeof(text));
        if (count == GF_DECIMAL_DIGITS_MAX ||
            (gf_bytes_parse_double((struct gf_bytes){.data = text, .size = (size_t)size}, &read) &&
             read == value))
            break;
    }
    ret_decimal->exponent = exponent_read(strchr(text, 'e') + 1) - (count - 1);
    ret_decimal->digits[0] = text[0];
    if (count > 1)
        memcpy(ret_decimal->digits + 1, text + 2, (size_t)count - 1);
    while (count > 1 && ret_decimal->digits[count - 1] == '0') {
        count--;
        ret_decimal->exponent++;
    }
    ret_decimal->count = count;
}

struct gf_decimal gf_decimal_of_double(double value)
{
    struct gf_decimal decimal;

    if (!find_short(value, &decimal) && !find_medium(value, &decimal))
        find_long(value, &decimal);
    return decimal;
}

static char *put(char *place, const char *from, int count)
{
    memcpy(place, from, (size_t)count);
    return place + count;
}

static char *put_zeros(char *place, int count)
{
    memset(place, '0', (size_t)count);
    return place + count;
}

char *gf_decimal_put_power(char *place, const struct gf_decimal *decimal, bool has_plus)
{
    int exponent = decimal->exponent + decimal->count - 1;

    *place++ = decimal->digits[0];
    if (decimal->count > 1) {
        *place++ = '.';
        place = put(place, decimal->digits + 1, decimal->count - 1);
    }
    *place++ = 'e';
    if (exponent < 0 || has_plus)
        *place++ = exponent < 0 ? '-' : '+';
    return place + gf_u64_format(place, (uint64_t)abs(exponent));
}

char *gf_decimal_put_plain(char *place, const struct gf_decimal *decimal)
{
    int whole = decimal->count + decimal->exponent; /* digits before the point */

    if (decimal->exponent >= 0)
        return put_zeros(put(place, decimal->digits, decimal->count), decimal->exponent);
    if (whole <= 0) {
        place = put_zeros(put(place, "0.", 2), -whole);
        return put(place, decimal->digits, decimal->count);
    }
    place = put(place, decimal->digits, whole);
    *place++ = '.';
    return put(place, decimal->digits + whole, decimal->count - whole);
}

size_t gf_double_format(char *text, double value)
{
    struct gf_decimal decimal;
    char *place = text;
    int power;

    if (isnan(value))
        return (size_t)(put(place, "nan", 3) - text);
    if (value == 0 && signbit(value))
        return (size_t)(put(place, "-0", 2) - text);
    if (fabs(value) <= INTEGER_MAX && value == (double)(int64_t)value)
        return gf_i64_format(text, (int64_t)value);
    if (value < 0)
        *place++ = '-';
    value = fabs(value);
    if (isinf(value))
        return (size_t)(put(place, "inf", 3) - text);
    decimal = gf_decimal_of_double(value);
    power = abs(decimal.exponent + decimal.count - 1);
    if (decimal.exponent >= 0 ? power < decimal.count + 7 : decimal.exponent > -7 || power < 4)
        place = gf_decimal_put_plain(place, &decimal);
    else
        place = gf_decimal_put_power(place, &decimal, true);
    return (size_t)(place - text);
}
