/* Elements of ziplists, listpacks, intsets and zipmaps. */
#include "protocol/rdb/packed.h"

#include "core/assert.h"

#define LONG_SIZE 0xfe /* in ziplists and zipmaps: the size is in the next 4 bytes */
#define ZIPLIST_HEADER_SIZE 10
#define LISTPACK_HEADER_SIZE 6

/* One element as it is found: a number, or a text. */
struct element {
    bool is_number;
    int64_t number;
    struct gf_bytes text;
};

/* A number of `size` bytes with a sign. */
static struct element number_read(struct gf_rdb_cursor *cursor, uint32_t size)
{
    uint32_t unused = 64 - 8 * size;
    uint64_t number = gf_rdb_read_number(cursor, size) << unused;

    return (struct element){.is_number = true, .number = (int64_t)number >> unused};
}

static struct element text_read(struct gf_rdb_cursor *cursor, uint64_t size)
{
    return (struct element){.text = gf_rdb_read_raw(cursor, size)};
}

/* ---- ziplist ------------------------------------------------------------------------------- */

static struct element ziplist_number(struct gf_rdb_cursor *cursor, uint64_t kind)
{
    switch (kind) {
    case 0xc0:
        return number_read(cursor, 2);
    case 0xd0:
        return number_read(cursor, 4);
    case 0xe0:
        return number_read(cursor, 8);
    case 0xf0:
        return number_read(cursor, 3);
    case 0xfe:
        return number_read(cursor, 1);
    default:
        break;
    }
    if (kind < 0xf1 || kind > 0xfd)
        gf_rdb_fail(cursor, "an element of no kind");
    return (struct element){.is_number = true, .number = (int64_t)(kind & 0x0f) - 1};
}

static struct element ziplist_next(struct gf_rdb_cursor *cursor)
{
    uint64_t kind;

    if (gf_rdb_read_number(cursor, 1) == LONG_SIZE)
        (void)gf_rdb_read_number(cursor, 4); /* the size of the element before: not needed */
    kind = gf_rdb_read_number(cursor, 1);
    switch (kind >> 6) {
    case 0:
        return text_read(cursor, kind);
    case 1:
        return text_read(cursor, (kind & 0x3f) << 8 | gf_rdb_read_number(cursor, 1));
    case 2:
        return text_read(cursor, gf_rdb_read_number_high(cursor, 4));
    default:
        return ziplist_number(cursor, kind);
    }
}

/* ---- listpack ------------------------------------------------------------------------------ */

/* Where the kind takes all of the first byte. */
static struct element listpack_wide(struct gf_rdb_cursor *cursor, uint64_t kind)
{
    switch (kind) {
    case 0xf0:
        return text_read(cursor, gf_rdb_read_number(cursor, 4));
    case 0xf1:
        return number_read(cursor, 2);
    case 0xf2:
        return number_read(cursor, 3);
    case 0xf3:
        return number_read(cursor, 4);
    case 0xf4:
        return number_read(cursor, 8);
    default:
        gf_rdb_fail(cursor, "an element of no kind");
        return (struct element){0};
    }
}

static struct element listpack_element(struct gf_rdb_cursor *cursor)
{
    uint64_t kind = gf_rdb_read_number(cursor, 1);

    if (kind < 0x80)
        return (struct element){.is_number = true, .number = (int64_t)kind};
    if (kind < 0xc0)
        return text_read(cursor, kind & 0x3f);
    if (kind < 0xe0) { /* 13 bits with a sign */
        uint64_t number = (kind & 0x1f) << 8 | gf_rdb_read_number(cursor, 1);

        return (struct element){.is_number = true, .number = (int64_t)(number << 51) >> 51};
    }
    if (kind < 0xf0)
        return text_read(cursor, (kind & 0x0f) << 8 | gf_rdb_read_number(cursor, 1));
    return listpack_wide(cursor, kind);
}

uint32_t gf_rdb_listpack_size_size(uint64_t size)
{
    uint32_t bytes = 2;

    if (size < 1u << 7)
        return 1;
    while (bytes < 5 && size >= (1ull << 7 * bytes) - 1)
        bytes++;
    return bytes;
}

/* Behind an element stands its size, seven bits a byte, high ones first. Where older servers write
 * one byte more than is needed (gf_rdb_listpack_size_size), Redis 8.8 and Valkey 9.1 do not. So the
 * bytes are read until they spell the size. */
static struct element listpack_next(struct gf_rdb_cursor *cursor)
{
    const char *start = cursor->at;
    struct element element = listpack_element(cursor);
    uint64_t size = (uint64_t)(cursor->at - start);
    uint64_t written = 0;

    for (uint32_t left = gf_rdb_listpack_size_size(size); left > 0 && written != size; left--)
        written = written << 7 | (gf_rdb_read_number(cursor, 1) & 0x7f);
    if (written != size)
        gf_rdb_fail(cursor, "an element with a wrong size behind it");
    return element;
}

/* ---- zipmap -------------------------------------------------------------------------------- */

static struct element zipmap_next(struct gf_rdb_cursor *cursor, bool is_value)
{
    uint64_t size = gf_rdb_read_number(cursor, 1);
    uint64_t unused = 0;
    struct element element;

    if (size == LONG_SIZE)
        size = gf_rdb_read_number(cursor, 4);
    if (is_value)
        unused = gf_rdb_read_number(cursor, 1);
    element = text_read(cursor, size);
    (void)gf_rdb_read_raw(cursor, unused);
    return element;
}

/* ---- any of them --------------------------------------------------------------------------- */

void gf_rdb_packed_init(struct gf_rdb_packed *packed, enum gf_rdb_packing packing,
                        struct gf_bytes block)
{
    struct gf_rdb_cursor *cursor = &packed->cursor;

    gf_rdb_cursor_init(cursor, block);
    packed->packing = packing;
    packed->index = 0;
    packed->number_size = 0;
    switch (packing) {
    case GF_RDB_PACKED_ZIPLIST:
        (void)gf_rdb_read_raw(cursor, ZIPLIST_HEADER_SIZE);
        break;
    case GF_RDB_PACKED_LISTPACK:
        (void)gf_rdb_read_raw(cursor, LISTPACK_HEADER_SIZE);
        break;
    case GF_RDB_PACKED_INTSET:
        packed->number_size = (uint32_t)gf_rdb_read_number(cursor, 4);
        if (packed->number_size != 2 && packed->number_size != 4 && packed->number_size != 8)
            gf_rdb_fail(cursor, "numbers of a size that there is not");
        (void)gf_rdb_read_number(cursor, 4); /* the count */
        break;
    case GF_RDB_PACKED_ZIPMAP:
        (void)gf_rdb_read_number(cursor, 1); /* the count, if it is small */
        break;
    }
}

void gf_rdb_packed_read(struct gf_rdb_packed *packed, enum gf_rdb_packing packing,
                        struct gf_rdb_cursor *cursor, struct gf_buf *room)
{
    gf_rdb_packed_init(packed, packing, gf_rdb_read_string(cursor, room));
    packed->cursor.pace = cursor->pace;
}

/* Whether the next thing in the block is its end. */
static bool at_end(struct gf_rdb_packed *packed)
{
    struct gf_rdb_cursor *cursor = &packed->cursor;

    if (!gf_rdb_ok(cursor))
        return true;
    if (packed->packing == GF_RDB_PACKED_INTSET)
        return cursor->at == cursor->end;
    if (cursor->at == cursor->end)
        gf_rdb_fail(cursor, "a block without an end");
    else if ((unsigned char)*cursor->at != GF_RDB_PACKED_END)
        return false;
    else if (cursor->at + 1 != cursor->end)
        gf_rdb_fail(cursor, "a block that ends too early");
    return true;
}

/* The next element; false at the end. */
static bool element_next(struct gf_rdb_packed *packed, struct element *ret_element)
{
    struct gf_rdb_cursor *cursor = &packed->cursor;

    if (at_end(packed))
        return false;
    gf_pace_step(cursor->pace, 1);
    switch (packed->packing) {
    case GF_RDB_PACKED_ZIPLIST:
        *ret_element = ziplist_next(cursor);
        break;
    case GF_RDB_PACKED_LISTPACK:
        *ret_element = listpack_next(cursor);
        break;
    case GF_RDB_PACKED_INTSET:
        *ret_element = number_read(cursor, packed->number_size);
        break;
    case GF_RDB_PACKED_ZIPMAP:
        *ret_element = zipmap_next(cursor, packed->index % 2 == 1);
        break;
    }
    packed->index++;
    return gf_rdb_ok(cursor);
}

bool gf_rdb_packed_next(struct gf_rdb_packed *packed, struct gf_bytes *ret_element)
{
    struct element element;

    if (!element_next(packed, &element))
        return false;
    if (element.is_number)
        element.text = gf_bytes_of_i64(packed->texts[packed->index % 2], element.number);
    *ret_element = element.text;
    return true;
}

int64_t gf_rdb_packed_number(struct gf_rdb_packed *packed)
{
    struct element element;

    if (!element_next(packed, &element) || !element.is_number) {
        gf_rdb_fail(&packed->cursor, "no number where one should be");
        return 0;
    }
    return element.number;
}
