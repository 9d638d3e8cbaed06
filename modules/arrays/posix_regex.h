/* POSIX extended regular expressions over bytes, with the additions that Redis knows in ARGREP:
 * \d \s \w \b \< \> \x41 \Q..\E, lazy repetitions, and (?i) (?n) (?:..) (?#..). */
#pragma once

#include "modules/jsonpath/regex.h"

/* gf_posix_regex_compile - returns NULL, or the error to answer. `pattern` is short. */
const char *gf_posix_regex_compile(struct gf_bytes pattern, bool ignores_case,
                                   struct gf_budget *budget, struct gf_regex **ret_regex);
