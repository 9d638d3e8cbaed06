/* Hexadecimal ids and UUIDs of any length, packed two digits to a byte.
 *
 * A coding says what the bytes do not: the case of the letters, and whether there are dashes. The
 * dashes of a UUID are counted from its end, so what is left of one behind a prefix still packs.
 */
#pragma once

#include <stdint.h>

#include "core/bytes.h"

enum gf_coding {
    GF_CODING_PLAIN, /* not packed */
    GF_CODING_HEX,
    GF_CODING_HEX_UPPER,
    GF_CODING_UUID,
    GF_CODING_UUID_UPPER,
};

/* gf_digits_codings - a bit (1 << coding) for each coding that can pack the text. 0 also for a text
 * that is too short to gain. */
uint32_t gf_digits_codings(struct gf_bytes text);

/* gf_digits_choose - one of such a set; GF_CODING_PLAIN if it is empty. */
static inline enum gf_coding gf_digits_choose(uint32_t codings)
{
    return codings ? (enum gf_coding)__builtin_ctz(codings) : GF_CODING_PLAIN;
}

/* gf_digits_size - bytes that so many characters take, in any coding. */
uint32_t gf_digits_size(enum gf_coding coding, uint32_t characters);

/* gf_digits_pack - a text that the coding can pack. Returns the end of the bytes. */
char *gf_digits_pack(enum gf_coding coding, struct gf_bytes text, char *ret_bytes);
void gf_digits_unpack(enum gf_coding coding, const char *bytes, uint32_t characters,
                      char *ret_text);
