/* A column: packed values (modules/shapes/packed.h) of one kind. They would all have the same
 * head, so it is stored once.
 *
 *   first        size               what
 *   00 .. 7f     the same           bytes
 *   f0           1 .. 8             integers of so many bytes, signed, low ones first
 *   fb           n                  2n digits
 *   fc           16                 the digits of a UUID
 *
 * Integers are of different lengths when they are packed. A column takes those that need all of its
 * bytes or one less: with its head, none has fewer bytes than here.
 */
#pragma once

#include <endian.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "modules/shapes/packed.h"

#define GF_COLUMN_SIZE_MAX 127u
#define GF_COLUMN_FRONT 8u /* bytes that can be read in front of the end of any value */

struct gf_column {
    uint8_t first;
    uint8_t size; /* bytes of each value */
};

/* The following look at the head of a packed value: in a run, or a draft's. */

/* gf_column_start - a column that takes this value; false when none does. */
bool gf_column_start(struct gf_column *ret_column, const char *head);
/* gf_column_widen - takes this value as well; perhaps no longer all that it took before. */
bool gf_column_widen(struct gf_column *column, const char *head);
bool gf_column_takes(const struct gf_column *column, const char *head);

/* gf_column_strip - the packed value at `at`, which the column takes, without its head. */
void gf_column_strip(const struct gf_column *column, const char *at, char *to);
/* gf_column_write - the same of a draft. */
void gf_column_write(const struct gf_column *column, const struct gf_packed_draft *draft, char *to);

/* gf_column_read - GF_COLUMN_FRONT bytes in front of the value's end must be there. */
static inline void gf_column_read(const struct gf_column *column, const char *at,
                                  struct gf_packed_view *ret_view)
{
    uint64_t bits;

    *ret_view = (struct gf_packed_view){.data = at, .size = column->size};
    if (GF_LIKELY(column->first < GF_PACKED_INT_FIRST))
        return;
    if (column->first == GF_PACKED_INT_WIDE) {
        memcpy(&bits, at + column->size - sizeof(bits), sizeof(bits));
        *ret_view =
            (struct gf_packed_view){.number = (int64_t)le64toh(bits) >> (64 - 8 * column->size)};
        return;
    }
    ret_view->size = column->first == GF_PACKED_UUID ? GF_PACKED_UUID_TEXT : 2u * column->size;
    ret_view->number = column->first;
}

/* gf_column_dress - the value at `at` with its head again. Returns the end of what is written. */
char *gf_column_dress(const struct gf_column *column, const char *at, char *to);
/* gf_column_dressed_size - bytes that this writes. */
size_t gf_column_dressed_size(const struct gf_column *column, const char *at);
