/* Small collections as Redis keeps them in one block, read element by element.
 *
 *   ZIPLIST    size 4, offset of the last 4, count 2, elements, 0xff
 *              an element: size of the one before (1, or 0xfe and 4), kind and size, bytes
 *   LISTPACK   size 4, count 2, elements, 0xff
 *              an element: kind and size, bytes, size of all that (1 .. 5)
 *   INTSET     bytes per number 4, count 4, numbers
 *   ZIPMAP     count 1, pairs, 0xff
 *              a pair: size (1, or 0xfe and 4), field, size, bytes not used 1, value, those
 *
 * Numbers are low byte first, but for the sizes of texts. Sizes and counts of the whole block are
 * not believed: elements are read until the byte that ends them.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"
#include "protocol/rdb/cursor.h"

#define GF_RDB_PACKED_END 0xff

enum gf_rdb_packing {
    GF_RDB_PACKED_ZIPLIST,
    GF_RDB_PACKED_LISTPACK,
    GF_RDB_PACKED_INTSET,
    GF_RDB_PACKED_ZIPMAP,
};

struct gf_rdb_packed {
    struct gf_rdb_cursor cursor; /* in the block */
    enum gf_rdb_packing packing;
    uint32_t number_size;           /* of an intset */
    uint64_t index;                 /* elements read */
    char texts[2][GF_I64_TEXT_MAX]; /* of the last two that are numbers */
};

/* gf_rdb_packed_init - in front of the first element of `block`, which is borrowed. */
void gf_rdb_packed_init(struct gf_rdb_packed *packed, enum gf_rdb_packing packing,
                        struct gf_bytes block);
/* gf_rdb_packed_read - the same for the block at `cursor`; room as for gf_rdb_read_string. */
void gf_rdb_packed_read(struct gf_rdb_packed *packed, enum gf_rdb_packing packing,
                        struct gf_rdb_cursor *cursor, struct gf_buf *room);

/* gf_rdb_packed_next - the next element as text, valid until the one after the next is read.
 *
 * Returns    false at the end, and when the block is damaged: cursor.problem says so.
 */
bool gf_rdb_packed_next(struct gf_rdb_packed *packed, struct gf_bytes *ret_element);

/* gf_rdb_packed_number - the next element, which must be a number; 0 when there is none, which is
 * damage. */
int64_t gf_rdb_packed_number(struct gf_rdb_packed *packed);

/* gf_rdb_listpack_size_size - bytes that the size of a listpack's element takes behind it: seven
 * bits each. From the second on, the largest size that would fit takes one more than it needs. */
uint32_t gf_rdb_listpack_size_size(uint64_t size);
