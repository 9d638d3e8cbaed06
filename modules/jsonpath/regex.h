/* Regular expressions over UTF-8: I-Regexp (RFC 9485), and the common extensions that Redis knows.
 *
 * A pattern becomes a program for Thompson's automaton, which follows all alternatives at once.
 * So a match costs at most the size of the text times the size of the program.
 */
#pragma once

#include "modules/budget.h"

#define GF_REGEX_CODES_MAX 16384 /* of a program; counted repetitions are written out */

enum gf_regex_mode {
    GF_REGEX_WHOLE, /* match(): the whole text */
    GF_REGEX_PART,  /* search(): any part of it */
    GF_REGEX_REDIS, /* =~: any part, and a dot also matches a carriage return */
    GF_REGEX_BYTES, /* any part of a text whose bytes are gf_regex_character_of; knows \< and \> */
};

struct gf_regex;

/* gf_regex_character_of - a byte beyond ASCII is a private character: no letter, digit or space. */
static inline int32_t gf_regex_character_of(uint8_t byte)
{
    return byte < 0x80 ? byte : 0xe000 + byte;
}

/* gf_regex_compile - gives a program for one core. Returns NULL for an invalid pattern, or if the
 * budget ends. A pattern that is too large or too deep ends the budget. */
struct gf_regex *gf_regex_compile(struct gf_bytes pattern, enum gf_regex_mode mode,
                                  struct gf_budget *budget);
void gf_regex_free(struct gf_regex *regex);

/* gf_regex_check - whether the syntax is valid. The work is in proportion to the pattern's size. */
bool gf_regex_check(struct gf_bytes pattern, enum gf_regex_mode mode, struct gf_budget *budget);

/* gf_regex_matches - also false if the budget ends. */
bool gf_regex_matches(struct gf_regex *regex, struct gf_bytes text, struct gf_budget *budget);
