/* Which values are of one kind, and how they are written without their heads. */
#include "modules/shapes/column.h"

#include "core/assert.h"

#define UUID_SIZE 16u

static bool is_int(uint8_t first)
{
    return first >= GF_PACKED_INT_FIRST && first < GF_PACKED_BYTES16;
}

/* Bytes behind the first one of an integer. */
static uint8_t int_tail(uint8_t first)
{
    return first < GF_PACKED_INT_WIDE ? 0 : (uint8_t)(first - GF_PACKED_INT_WIDE + 1);
}

/* Bytes in front of a value that is no integer. */
static size_t head_size(const struct gf_column *column)
{
    return column->first == GF_PACKED_DIGITS ? 2 : 1;
}

bool gf_column_start(struct gf_column *ret_column, const char *head)
{
    uint8_t first = (uint8_t)head[0];
    uint8_t size = first;

    if (is_int(first)) {
        first = GF_PACKED_INT_WIDE;
        size = int_tail((uint8_t)head[0]);
        size += size == 0;
    } else if (first == GF_PACKED_DIGITS) {
        size = (uint8_t)head[1];
    } else if (first == GF_PACKED_UUID) {
        size = UUID_SIZE;
    } else if (first >= GF_PACKED_INT_FIRST) {
        return false;
    }
    *ret_column = (struct gf_column){.first = first, .size = size};
    return true;
}

bool gf_column_takes(const struct gf_column *column, const char *head)
{
    uint8_t first = (uint8_t)head[0];

    if (column->first == GF_PACKED_INT_WIDE)
        return is_int(first) && (uint8_t)(column->size - int_tail(first)) <= 1;
    return first == column->first &&
           (first != GF_PACKED_DIGITS || (uint8_t)head[1] == column->size);
}

bool gf_column_widen(struct gf_column *column, const char *head)
{
    uint8_t first = (uint8_t)head[0];

    if (column->first != GF_PACKED_INT_WIDE || !is_int(first))
        return gf_column_takes(column, head);
    if (column->size < int_tail(first))
        column->size = int_tail(first);
    return true;
}

void gf_column_strip(const struct gf_column *column, const char *at, char *to)
{
    const char *body = at + head_size(column);
    struct gf_packed_view view;
    uint64_t bits;

    GF_ASSERT(gf_column_takes(column, at));
    if (column->first == GF_PACKED_INT_WIDE) {
        gf_packed_read_long(at, &view);
        bits = htole64((uint64_t)view.number);
        memcpy(to, &bits, column->size);
    } else {
        memcpy(to, body, (size_t)(gf_packed_next(at) - body));
    }
}

void gf_column_write(const struct gf_column *column, const struct gf_packed_draft *draft, char *to)
{
    if (draft->tail.size == 0) {
        gf_column_strip(column, draft->head, to);
        return;
    }
    GF_ASSERT(gf_column_takes(column, draft->head));
    memcpy(to, draft->tail.data, draft->tail.size);
}

/* An integer, which has another length then. */
static struct gf_packed_draft int_draft(const struct gf_column *column, const char *at)
{
    struct gf_packed_view view;

    gf_column_read(column, at, &view);
    return gf_packed_draft_int(view.number);
}

char *gf_column_dress(const struct gf_column *column, const char *at, char *to)
{
    struct gf_packed_draft draft;

    if (column->first == GF_PACKED_INT_WIDE) {
        draft = int_draft(column, at);
        return gf_packed_write(to, &draft);
    }
    *to++ = (char)column->first;
    if (column->first == GF_PACKED_DIGITS)
        *to++ = (char)column->size;
    memcpy(to, at, column->size);
    return to + column->size;
}

size_t gf_column_dressed_size(const struct gf_column *column, const char *at)
{
    if (column->first == GF_PACKED_INT_WIDE)
        return int_draft(column, at).head_size;
    return head_size(column) + column->size;
}
