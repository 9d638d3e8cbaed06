/* What the files of the bitmaps module share. A bitmap is a string; its bits are counted from the
 * highest of the first byte on (modules/strings/bits.h).
 *
 *   bitmaps.c         SETBIT, GETBIT
 *   bitmaps_range.c   BITCOUNT, BITPOS
 *   bitmaps_op.c      BITOP
 *   bitmaps_field.c   BITFIELD: several integers of any width
 */
#pragma once

#include "modules/strings/bits.h"
#include "modules/strings/strings.h"

/* gf_bitmap_offset_next - the next word as the place of a bit.
 *
 * width      not 0: the word may be "#n", the n-th of fields of that many bits
 */
uint64_t gf_bitmap_offset_next(struct gf_exec *x, uint32_t width);
