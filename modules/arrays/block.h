/* Neighbouring elements of an array, as packed values (modules/shapes/packed.h) in their order.
 *
 * An index is not stored. Each value has the index after that of the value before it, unless a gap
 * stands between them. Gaps begin with bytes that begin no packed value:
 *
 *   fd              one index is empty
 *   ff, LEB128 n    n + 1 indexes are empty
 *
 * So removing values never makes a block longer, and cannot fail.
 */
#pragma once

#include "modules/shapes/packed.h"
#include "modules/streams/id_tree.h"

#define GF_ARRAY_INDEX_MAX (UINT64_MAX - 1)
#define GF_ARRAY_BLOCK_COUNT_MAX 112u /* so many values of 8 or 9 bytes just fill an allocation */
#define GF_ARRAY_BLOCK_SIZE_MAX 4096u
#define GF_ARRAY_GAP_ONE 0xfdu
#define GF_ARRAY_GAP_MANY 0xffu
#define GF_ARRAY_GAP_SIZE_MAX 11u

/* Indexes from `first` to `last`, both included. */
struct gf_array_range {
    uint64_t first;
    uint64_t last;
};

#define GF_ARRAY_ALL ((struct gf_array_range){0, GF_ARRAY_INDEX_MAX})

struct gf_array_block {
    struct gf_id id; /* id.ms is the index from which the first gap counts */
    uint64_t end;    /* the index after the last value */
    char *data;
    uint32_t size; /* bytes */
    uint32_t count;
};

/* The place of a value in a block, or the end of the block. */
struct gf_array_spot {
    uint64_t index;    /* of the value; UINT64_MAX at the end */
    uint64_t gap_from; /* the index after the value before it */
    uint32_t gap_at;   /* offset of its gap, which may have no bytes */
    uint32_t value_at; /* offset of the value */
    uint32_t rank;     /* values before it */
};

/* gf_array_gap_write - returns the size, which is 0 for a gap of 0. */
uint32_t gf_array_gap_write(char *at, uint64_t gap);

/* gf_array_gap_read - adds the gap at `at`, if there is one, to *index. Returns its end. */
static inline const char *gf_array_gap_read(const char *at, uint64_t *index)
{
    uint32_t shift = 0;

    if (GF_LIKELY((uint8_t)*at < GF_ARRAY_GAP_ONE))
        return at;
    *index += 1;
    if ((uint8_t)*at++ == GF_ARRAY_GAP_ONE)
        return at;
    do {
        *index += (uint64_t)(*at & 0x7f) << shift;
        shift += 7;
    } while (*at++ & 0x80);
    return at;
}

/* gf_array_block_seek - the first value whose index is at least `index`. */
struct gf_array_spot gf_array_block_seek(const struct gf_array_block *block, uint64_t index);

/* gf_array_block_step - moves a spot that is not the end to the next value. */
void gf_array_block_step(const struct gf_array_block *block, struct gf_array_spot *spot);

/* A value for an index, and what gf_array_block_seek has found for that index. */
struct gf_array_change {
    uint64_t index;
    const struct gf_packed_draft *draft;
    struct gf_array_spot spot;
};

/* gf_array_block_has_room - the block stays within its limits after the change. */
bool gf_array_block_has_room(const struct gf_array_block *block,
                             const struct gf_array_change *change);

/* These two edit `bytes`, which begins with the block's data. Neither frees a far value. */

/* gf_array_block_put - false: there is no memory, and nothing has changed. */
bool gf_array_block_put(struct gf_array_block *block, struct gf_block *bytes,
                        const struct gf_array_change *change);

/* gf_array_block_cut - removes the values from `first` up to, but without, `stop`. */
void gf_array_block_cut(struct gf_array_block *block, struct gf_block *bytes,
                        struct gf_array_spot first, struct gf_array_spot stop);
