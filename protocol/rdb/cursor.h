/* A place in the bytes of an RDB file, and how its numbers and texts are read there.
 *
 * Anybody may have written the file. After the first thing that cannot be, every function gives
 * zeroes and empty texts, and `problem` says what was wrong, `problem_offset` where.
 *
 *   FIRST BYTE   A LENGTH IS
 *   00xxxxxx     these 6 bits
 *   01xxxxxx     these and 8 more
 *   0x80, 0x81   the next 4, 8 bytes, high one first
 *   11xxxxxx     none: the text is a number of 1, 2 or 4 bytes (0, 1, 2), or compressed (3)
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"
#include "core/bytes.h"
#include "core/pace.h"

struct gf_rdb_cursor {
    const char *start; /* of the file; borrowed */
    const char *at;
    const char *end;
    const char *problem; /* the first; static text. NULL: none */
    uint64_t problem_offset;
    uint64_t room_max;    /* bytes of memory that one compressed text or stream entry may ask for */
    struct gf_pace *pace; /* borrowed; any read may pause; NULL at first */
};

void gf_rdb_cursor_init(struct gf_rdb_cursor *cursor, struct gf_bytes file);

/* gf_rdb_fail - what was read makes no sense. Only the first one counts. */
void gf_rdb_fail(struct gf_rdb_cursor *cursor, const char *problem);
/* gf_rdb_fail_inside - the same for a block that was read from `offset` on; NULL: it was good. */
void gf_rdb_fail_inside(struct gf_rdb_cursor *cursor, uint64_t offset, const char *problem);

static inline bool gf_rdb_ok(const struct gf_rdb_cursor *cursor)
{
    return cursor->problem == NULL;
}

/* gf_rdb_is_cut_short - its problem may be only that the bytes end too early. */
bool gf_rdb_is_cut_short(const struct gf_rdb_cursor *cursor);

static inline uint64_t gf_rdb_offset(const struct gf_rdb_cursor *cursor)
{
    return (uint64_t)(cursor->at - cursor->start);
}

/* gf_rdb_read_number - 1 .. 8 bytes, low one first. */
uint64_t gf_rdb_read_number(struct gf_rdb_cursor *cursor, uint32_t size);
/* gf_rdb_read_number_high - 1 .. 8 bytes, high one first. */
uint64_t gf_rdb_read_number_high(struct gf_rdb_cursor *cursor, uint32_t size);
uint64_t gf_rdb_read_length(struct gf_rdb_cursor *cursor);
/* gf_rdb_read_count - how many things follow, each at least `size_min` bytes long: no more than
 * there is room for. */
uint64_t gf_rdb_read_count(struct gf_rdb_cursor *cursor, uint64_t size_min);
/* gf_rdb_read_raw - that many bytes as they are: a view into the file. */
struct gf_bytes gf_rdb_read_raw(struct gf_rdb_cursor *cursor, uint64_t size);

/* gf_rdb_read_string - a text.
 *
 * room       where it is made when it is not in the file as it is
 * Returns    a view into the file or into `room`.
 */
struct gf_bytes gf_rdb_read_string(struct gf_rdb_cursor *cursor, struct gf_buf *room);
void gf_rdb_skip_string(struct gf_rdb_cursor *cursor);
