/* The shortest decimal number that reads as a given double, for those who lay it out themselves. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define GF_DECIMAL_DIGITS_MAX 17 /* that a double can need */

/* digits * 10^exponent, without a zero at the end. */
struct gf_decimal {
    char digits[GF_DECIMAL_DIGITS_MAX + 1];
    int count;
    int exponent;
};

/* gf_decimal_of_double - `value` is finite, and more than 0. */
struct gf_decimal gf_decimal_of_double(double value);

/* gf_decimal_of - `digits` is 1 .. 10^17. */
struct gf_decimal gf_decimal_of(uint64_t digits, int exponent);

/* gf_decimal_put_plain - writes 0.001, 12.25 or 1200, and returns the end. */
char *gf_decimal_put_plain(char *place, const struct gf_decimal *decimal);

/* gf_decimal_put_power - the same for 1.234e-7, and for 1e+30 or 1e30. */
char *gf_decimal_put_power(char *place, const struct gf_decimal *decimal, bool has_plus);
