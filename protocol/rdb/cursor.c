/* Reading an RDB file's numbers and texts. */
#include "protocol/rdb/cursor.h"

#include "core/assert.h"
#include "core/error.h"
#include "protocol/rdb/lzf.h"

#define TRUNCATED "it ends too early"
#define TOO_MANY "more elements than the rest of the file has room for"
#define WORD_4 0x80 /* first bytes of lengths */
#define WORD_8 0x81
#define SPECIAL 0xc0

/* What the low bits of a special length say. */
enum special {
    SPECIAL_INT8,
    SPECIAL_INT16,
    SPECIAL_INT32,
    SPECIAL_LZF,
    SPECIAL_NONE, /* an ordinary length */
};

void gf_rdb_cursor_init(struct gf_rdb_cursor *cursor, struct gf_bytes file)
{
    *cursor = (struct gf_rdb_cursor){
        .start = file.data,
        .at = file.data,
        .end = file.data + file.size,
        .room_max = UINT64_MAX,
    };
}

void gf_rdb_fail(struct gf_rdb_cursor *cursor, const char *problem)
{
    if (cursor->problem)
        return;
    cursor->problem = problem;
    cursor->problem_offset = gf_rdb_offset(cursor);
}

void gf_rdb_fail_inside(struct gf_rdb_cursor *cursor, uint64_t offset, const char *problem)
{
    if (cursor->problem || problem == NULL)
        return;
    cursor->problem = problem;
    cursor->problem_offset = offset;
}

bool gf_rdb_is_cut_short(const struct gf_rdb_cursor *cursor)
{
    return cursor->problem &&
           (strcmp(cursor->problem, TRUNCATED) == 0 || strcmp(cursor->problem, TOO_MANY) == 0);
}

struct gf_bytes gf_rdb_read_raw(struct gf_rdb_cursor *cursor, uint64_t size)
{
    struct gf_bytes bytes = {.data = cursor->at, .size = size};

    if (size > (uint64_t)(cursor->end - cursor->at))
        gf_rdb_fail(cursor, TRUNCATED);
    if (!gf_rdb_ok(cursor))
        return (struct gf_bytes){.data = ""};
    cursor->at += size;
    return bytes;
}

uint64_t gf_rdb_read_number(struct gf_rdb_cursor *cursor, uint32_t size)
{
    struct gf_bytes bytes = gf_rdb_read_raw(cursor, size);
    uint64_t number = 0;

    GF_ASSERT(size <= sizeof(number));
    for (size_t i = 0; i < bytes.size; i++)
        number |= (uint64_t)(unsigned char)bytes.data[i] << 8 * i;
    return number;
}

uint64_t gf_rdb_read_number_high(struct gf_rdb_cursor *cursor, uint32_t size)
{
    return __builtin_bswap64(gf_rdb_read_number(cursor, size)) >> (64 - 8 * size);
}

/* A length; or, when ret_special is not SPECIAL_NONE, what else the text is. */
static uint64_t length_read(struct gf_rdb_cursor *cursor, enum special *ret_special)
{
    uint64_t first = gf_rdb_read_number(cursor, 1);

    gf_pace_step(cursor->pace, 1);
    *ret_special = SPECIAL_NONE;
    switch (first >> 6) {
    case 0:
        return first;
    case 1:
        return (first & 0x3f) << 8 | gf_rdb_read_number(cursor, 1);
    case 2:
        if (first == WORD_4 || first == WORD_8)
            return gf_rdb_read_number_high(cursor, first == WORD_4 ? 4 : 8);
        break;
    default:
        if (first - SPECIAL < SPECIAL_NONE) {
            *ret_special = (enum special)(first - SPECIAL);
            return 0;
        }
        break;
    }
    gf_rdb_fail(cursor, "no length begins like this");
    return 0;
}

uint64_t gf_rdb_read_length(struct gf_rdb_cursor *cursor)
{
    enum special special;
    uint64_t length = length_read(cursor, &special);

    if (special != SPECIAL_NONE)
        gf_rdb_fail(cursor, "a text where a length should be");
    return gf_rdb_ok(cursor) ? length : 0;
}

uint64_t gf_rdb_read_count(struct gf_rdb_cursor *cursor, uint64_t size_min)
{
    uint64_t count = gf_rdb_read_length(cursor);

    if (count <= (uint64_t)(cursor->end - cursor->at) / size_min)
        return count;
    gf_rdb_fail(cursor, TOO_MANY);
    return 0;
}

/* Room for a text of `size` bytes, which may be 0; NULL when it failed. */
static char *room_make(struct gf_rdb_cursor *cursor, struct gf_buf *room, uint64_t size)
{
    room->size = 0;
    if (gf_rdb_ok(cursor) && gf_buf_try_reserve(room, size + 1) != GF_OK)
        gf_rdb_fail(cursor, "no memory for a text as large as this");
    if (!gf_rdb_ok(cursor))
        return NULL;
    room->size = size;
    return room->data;
}

static struct gf_bytes compressed_read(struct gf_rdb_cursor *cursor, struct gf_buf *room)
{
    uint64_t packed_size = gf_rdb_read_length(cursor);
    uint64_t size = gf_rdb_read_length(cursor);
    struct gf_bytes packed = gf_rdb_read_raw(cursor, packed_size);
    char *text;

    if (size / GF_RDB_LZF_GROWTH_MAX > packed.size || size > cursor->room_max)
        gf_rdb_fail(cursor, "a compressed text larger than can be");
    text = room_make(cursor, room, size);
    if (text && !gf_rdb_lzf_expand(packed, text, size, cursor->pace))
        gf_rdb_fail(cursor, "a damaged compressed text");
    if (!gf_rdb_ok(cursor))
        return (struct gf_bytes){.data = ""};
    return (struct gf_bytes){.data = text, .size = size};
}

struct gf_bytes gf_rdb_read_string(struct gf_rdb_cursor *cursor, struct gf_buf *room)
{
    enum special special;
    uint64_t size = length_read(cursor, &special);
    uint32_t number_size = 1u << special;
    uint64_t number;
    char *text;

    if (special == SPECIAL_NONE)
        return gf_rdb_read_raw(cursor, size);
    if (special == SPECIAL_LZF)
        return compressed_read(cursor, room);
    /* NOLINTNEXTLINE(clang-analyzer-core.UndefinedBinaryOperatorResult): 1, 2 or 4 bytes */
    number = gf_rdb_read_number(cursor, number_size) << (64 - 8 * number_size);
    text = room_make(cursor, room, GF_I64_TEXT_MAX);
    if (text == NULL)
        return (struct gf_bytes){.data = ""};
    room->size = gf_i64_format(text, (int64_t)number >> (64 - 8 * number_size));
    return (struct gf_bytes){.data = text, .size = room->size};
}

void gf_rdb_skip_string(struct gf_rdb_cursor *cursor)
{
    enum special special;
    uint64_t size = length_read(cursor, &special);

    if (special == SPECIAL_LZF) {
        size = gf_rdb_read_length(cursor);
        (void)gf_rdb_read_length(cursor); /* its size when it is expanded */
    } else if (special != SPECIAL_NONE) {
        size = 1u << special;
    }
    (void)gf_rdb_read_raw(cursor, size); /* a failure is remembered */
}
