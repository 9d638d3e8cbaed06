/* See json_number.h. */
#include "modules/lualibs/json_number.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

#include "core/list.h"

#define EXACT_DIGITS_MAX 15  /* an integer of so many digits is exact as a double */
#define NUMBER_SIZE_MAX 4096 /* longer numbers are refused, because strtod cannot pause */

static bool is_digit(char byte)
{
    return byte >= '0' && byte <= '9';
}

/* Whether a number starts here that only a lenient scanner accepts. */
static bool number_is_irregular(const char *at)
{
    if (*at == '+')
        return true;
    at += *at == '-';
    if (*at == '0')
        return is_digit(at[1]) || at[1] == 'x' || at[1] == 'X';
    return strncasecmp(at, "inf", 3) == 0 || strncasecmp(at, "nan", 3) == 0;
}

/* Whether strtod may read this byte as a part of a number, as in -0x1.8p+3 or nan(a_b). */
static bool number_may_have(uint8_t byte)
{
    return isalnum(byte) || byte == '.' || byte == '+' || byte == '-' || byte == '(' || byte == '_';
}

/* The fast path, for numbers like -12.5. Both operands of the division are exact, so the result is
 * the one that strtod gives. */
static size_t scan_short_number(struct gf_json_numbers *numbers, const char *start)
{
    bool is_negative = *start == '-';
    const char *at = start + is_negative;
    int64_t digits = 0, scale = 1;
    int count = 0;

    for (; is_digit(*at) && count < EXACT_DIGITS_MAX; count++)
        digits = digits * 10 + (*at++ - '0');
    if (*at == '.') {
        for (at++; is_digit(*at) && count < EXACT_DIGITS_MAX; count++, scale *= 10)
            digits = digits * 10 + (*at++ - '0');
    }
    if (count == 0 || number_may_have(*at))
        return 0;
    numbers->value = (double)digits / (double)(is_negative ? -scale : scale);
    return (size_t)(at - start);
}

static size_t scan_any_number(struct gf_json_numbers *numbers, const char *start)
{
    size_t size = 0;
    char *end;

    while (number_may_have(start[size])) {
        if (++size > NUMBER_SIZE_MAX)
            return 0;
    }
    gf_meter_add(numbers->meter, 4 * size);
    /* tidy: allow banned - a number ends where strtod stops, as in Redis */
    numbers->value = strtod(start, &end);
    return (size_t)(end - start);
}

size_t gf_json_number_scan(struct gf_json_dialect *dialect, struct gf_bytes rest)
{
    struct gf_json_numbers *numbers = gf_container(dialect, struct gf_json_numbers, dialect);
    const char *start = rest.data;
    size_t size = 0;

    if (!is_digit(*start) && *start != '-' &&
        !(numbers->is_lenient && number_is_irregular(start))) {
        numbers->mistake = "invalid token";
        return 0;
    }
    if (numbers->is_lenient || !number_is_irregular(start)) {
        size = scan_short_number(numbers, start);
        if (size == 0)
            size = scan_any_number(numbers, start);
    }
    if (size == 0)
        numbers->mistake = "invalid number";
    return size;
}
