/* Reading and writing an array. See array.h. */
#include "protocol/rdb/array.h"

#include "core/text.h"
#include "protocol/rdb/writer.h"

#define SHORT_SIZE_MAX 7u
#define TAG_BITS 3u /* Redis keeps a double without its two lowest bits */
#define TEXT_MAX (GF_DOUBLE_TEXT_MAX + 2)

enum tag { TAG_STRING, TAG_INTEGER, TAG_DOUBLE, TAG_SHORT };

/* A whole number gets ".0". */
static struct gf_bytes double_text(uint64_t bits, char *room)
{
    struct gf_bytes text = {.data = room};
    double number;

    bits &= ~(uint64_t)TAG_BITS;
    memcpy(&number, &bits, sizeof(number));
    text.size = gf_double_format(room, number);
    if (!gf_text_has_any(text, GF_BYTES(".en"))) {
        room[text.size++] = '.';
        room[text.size++] = '0';
    }
    return text;
}

bool gf_rdb_array_keeps_double(struct gf_bytes text, double *ret_number)
{
    char room[TEXT_MAX];
    uint64_t bits;

    if (text.size > TEXT_MAX || gf_text_has_any(text, GF_BYTES("en")) ||
        !gf_bytes_parse_double(text, ret_number))
        return false;
    memcpy(&bits, ret_number, sizeof(bits));
    return (bits & TAG_BITS) == 0 && gf_bytes_equal(text, double_text(bits, room));
}

static struct gf_bytes value_read(struct gf_rdb_reader *reader, char *room)
{
    struct gf_rdb_cursor *cursor = &reader->cursor;
    uint64_t tag = gf_rdb_read_length(cursor);
    struct gf_bytes text;

    if (tag == TAG_INTEGER)
        return gf_bytes_of_i64(room, (int64_t)gf_rdb_read_number(cursor, 8));
    if (tag == TAG_DOUBLE)
        return double_text(gf_rdb_read_number(cursor, 8), room);
    text = gf_rdb_read_string(cursor, &reader->text_room);
    if (tag > TAG_SHORT || (tag == TAG_SHORT && text.size > SHORT_SIZE_MAX))
        gf_rdb_fail(cursor, "an element of an array of no kind");
    return text;
}

static uint64_t index_read(struct gf_rdb_cursor *cursor)
{
    uint64_t index = gf_rdb_read_length(cursor);

    if (index == UINT64_MAX)
        gf_rdb_fail(cursor, "an index that no array has");
    return index;
}

uint64_t gf_rdb_array_read(struct gf_rdb_reader *reader, gf_rdb_visit *visit, void *context)
{
    struct gf_rdb_cursor *cursor = &reader->cursor;
    uint64_t count = gf_rdb_read_count(cursor, 3); /* an index, a tag and a size */
    uint64_t has_cursor = gf_rdb_read_length(cursor);
    uint64_t next = has_cursor ? index_read(cursor) + 1 : 0;
    char room[TEXT_MAX];

    if (count == 0 || has_cursor > 1)
        gf_rdb_fail(cursor, "an array that is empty, or has a cursor of no kind");
    for (; count > 0 && gf_rdb_ok(cursor); count--) {
        struct gf_rdb_element element = {.iterator = index_read(cursor)};

        element.text = value_read(reader, room);
        if (gf_rdb_ok(cursor))
            visit(context, &element);
    }
    return next;
}

/* ---- as requests ----------------------------------------------------------------------------- */

struct filling {
    struct gf_rdb_reader *reader;
    struct gf_rdb_requests *requests;
};

static void index_add(struct gf_rdb_requests *requests, uint64_t index)
{
    char room[GF_I64_TEXT_MAX];

    gf_rdb_request_add(requests, gf_bytes_of_u64(room, index));
}

static void element_add(void *context, const struct gf_rdb_element *element)
{
    const struct filling *filling = context;
    struct gf_rdb_requests *requests = filling->requests;

    if (requests->words == 0)
        gf_rdb_request_begin(requests, "ARMSET", filling->reader->key);
    index_add(requests, element->iterator);
    gf_rdb_request_add(requests, element->text);
    if (gf_rdb_request_is_large(requests))
        gf_rdb_request_end(requests);
    if (requests->stopped)
        gf_rdb_fail(&filling->reader->cursor, GF_RDB_STOPPED);
}

void gf_rdb_array_requests(struct gf_rdb_reader *reader, struct gf_rdb_requests *requests)
{
    uint64_t next = gf_rdb_array_read(reader, element_add, &(struct filling){reader, requests});

    if (requests->words > 0)
        gf_rdb_request_end(requests);
    if (next == 0 || !gf_rdb_ok(&reader->cursor))
        return;
    if (requests->stopped) {
        gf_rdb_fail(&reader->cursor, GF_RDB_STOPPED);
        return;
    }
    gf_rdb_request_begin(requests, "ARSEEK", reader->key);
    index_add(requests, next);
    gf_rdb_request_end(requests);
}

/* ---- writing --------------------------------------------------------------------------------- */

void gf_rdb_array_write_head(struct gf_chain *chain, uint64_t count, uint64_t cursor)
{
    gf_rdb_write_number(chain, GF_RDB_ARRAY, 1);
    gf_rdb_write_length(chain, count);
    gf_rdb_write_length(chain, cursor != 0);
    if (cursor != 0)
        gf_rdb_write_length(chain, cursor - 1);
}

/* Redis finds the numbers and the short texts among the strings itself. */
void gf_rdb_array_write(struct gf_chain *chain, uint64_t index, struct gf_bytes text,
                        struct gf_pace *pace)
{
    gf_rdb_write_length(chain, index);
    gf_rdb_write_length(chain, TAG_STRING);
    gf_rdb_write_string_paced(chain, text, pace);
    gf_pace_step(pace, 1);
}
