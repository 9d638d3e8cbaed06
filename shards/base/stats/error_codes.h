/* Counts errors by their code, which is their first word. Scripts can invent codes, so those that
 * do not fit count as ERR. A zeroed table is empty. */
#pragma once

#include <stdint.h>

#include "core/bytes.h"

#define GF_ERROR_CODES_MAX 160u
#define GF_ERROR_CODE_SIZE_MAX 31u

struct gf_error_codes {
    uint32_t count;
    struct gf_error_code {
        char name[GF_ERROR_CODE_SIZE_MAX + 1];
        uint64_t count;
    } codes[GF_ERROR_CODES_MAX]; /* ERR, then in the order of their first use */
};

/* gf_error_codes_add - `text` is an error without its '-', or the beginning of one. */
void gf_error_codes_add(struct gf_error_codes *table, struct gf_bytes text, uint64_t count);
void gf_error_codes_merge(struct gf_error_codes *table, const struct gf_error_codes *more);
