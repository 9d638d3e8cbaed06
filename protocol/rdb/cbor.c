/* Each item is written as it is read. See cbor.h. */
#include "protocol/rdb/cbor.h"

#include <math.h>
#include <string.h>

#include "core/half.h"
#include "core/text.h"
#include "protocol/json/reader.h"
#include "protocol/json/writer.h"

#define DAMAGED "a document with damaged CBOR"
#define INLINE_MAX 23u /* a larger argument follows its first byte */
#define SIMPLE_FALSE 20u

enum major {
    MAJOR_UNSIGNED,
    MAJOR_NEGATIVE,
    MAJOR_BYTES,
    MAJOR_TEXT,
    MAJOR_ARRAY,
    MAJOR_MAP,
    MAJOR_TAG,
    MAJOR_SIMPLE, /* and floats */
};

struct head {
    enum major major;
    uint32_t width; /* bytes of the argument; 0: it was in the first byte */
    uint64_t argument;
};

enum number_kind { UNSIGNED, SIGNED, FLOAT, BFLOAT };

static const struct typed_array {
    uint32_t tag;
    enum number_kind kind;
    uint32_t width;
} typed_arrays[] = {
    {64, UNSIGNED, 1}, {69, UNSIGNED, 2}, {70, UNSIGNED, 4}, {71, UNSIGNED, 8},
    {72, SIGNED, 1},   {77, SIGNED, 2},   {78, SIGNED, 4},   {79, SIGNED, 8},
    {84, FLOAT, 2},    {85, FLOAT, 4},    {86, FLOAT, 8},    {0x10000, BFLOAT, 2},
};

struct conversion {
    struct gf_rdb_cursor in;
    struct gf_json_writer json;
};

static bool goes_on(struct conversion *c)
{
    gf_pace_step(c->json.pace, 1);
    c->json.has_failed |= c->json.out->size > c->in.room_max;
    return gf_rdb_ok(&c->in) && !c->json.has_failed;
}

static struct head head_read(struct conversion *c)
{
    uint8_t first = (uint8_t)gf_rdb_read_number(&c->in, 1);
    struct head head = {.major = (enum major)(first >> 5), .argument = first & 31u};

    if (head.argument > INLINE_MAX + 4) {
        gf_rdb_fail(&c->in, DAMAGED);
    } else if (head.argument > INLINE_MAX) {
        head.width = 1u << (head.argument - INLINE_MAX - 1);
        head.argument = gf_rdb_read_number_high(&c->in, head.width);
    }
    return head;
}

static uint64_t size_read(struct conversion *c, enum major major)
{
    struct head head = head_read(c);

    if (head.major != major)
        gf_rdb_fail(&c->in, DAMAGED);
    return head.argument;
}

static double float_of(uint64_t bits, uint32_t width)
{
    union {
        uint64_t bits;
        float single;
        double wide;
    } number = {.bits = bits};

    if (width == 2)
        return (bits & GF_FLOAT16) == GF_FLOAT16 ? NAN : gf_half_value(GF_FLOAT16, (uint32_t)bits);
    return width == 4 ? number.single : number.wide;
}

/* A whole number keeps its point, so that it stays a float. */
static struct gf_bytes float_format(char text[GF_DOUBLE_TEXT_MAX + 2], double number)
{
    size_t size;

    if (!isfinite(number))
        return GF_BYTES("null");
    size = gf_double_format(text, number);
    if (!gf_text_has_any((struct gf_bytes){text, size}, GF_BYTES(".e"))) {
        text[size++] = '.';
        text[size++] = '0';
    }
    return (struct gf_bytes){text, size};
}

static void number_write(struct conversion *c, enum number_kind kind, uint32_t width, uint64_t bits)
{
    uint64_t sign = (uint64_t)1 << (8 * width - 1);
    char text[GF_DOUBLE_TEXT_MAX + 2];

    if (kind == UNSIGNED)
        gf_json_write_literal(&c->json, gf_bytes_of_u64(text, bits));
    else if (kind == SIGNED)
        gf_json_write_literal(&c->json, gf_bytes_of_i64(text, (int64_t)((bits ^ sign) - sign)));
    else if (kind == FLOAT)
        gf_json_write_literal(&c->json, float_format(text, float_of(bits, width)));
    else
        gf_json_write_literal(&c->json, float_format(text, float_of(bits << 16, 4)));
}

static void typed_array_convert(struct conversion *c, uint64_t tag)
{
    const struct typed_array *type = NULL;
    uint64_t size = size_read(c, MAJOR_BYTES);

    for (size_t i = 0; i < GF_COUNT(typed_arrays); i++) {
        if (typed_arrays[i].tag == tag)
            type = &typed_arrays[i];
    }
    if (!type || size % type->width != 0) {
        gf_rdb_fail(&c->in, DAMAGED);
        return;
    }
    gf_json_write_begin(&c->json, '[');
    for (; size > 0 && goes_on(c); size -= type->width)
        number_write(c, type->kind, type->width, gf_rdb_read_number(&c->in, type->width));
    gf_json_write_end(&c->json, ']');
}

static void leaf_convert(struct conversion *c, struct head head)
{
    static const char *const words[] = {"false", "true", "null"};

    if (head.major == MAJOR_UNSIGNED)
        number_write(c, UNSIGNED, 8, head.argument);
    else if (head.major == MAJOR_NEGATIVE && head.argument <= INT64_MAX)
        number_write(c, SIGNED, 8, ~head.argument);
    else if (head.major == MAJOR_TEXT)
        gf_json_write_string(&c->json, gf_rdb_read_raw(&c->in, head.argument));
    else if (head.major == MAJOR_TAG)
        typed_array_convert(c, head.argument);
    else if (head.major == MAJOR_SIMPLE && head.width > 1)
        number_write(c, FLOAT, head.width, head.argument);
    else if (head.major == MAJOR_SIMPLE && head.argument - SIMPLE_FALSE < GF_COUNT(words))
        gf_json_write_literal(&c->json, gf_bytes_of(words[head.argument - SIMPLE_FALSE]));
    else
        gf_rdb_fail(&c->in, DAMAGED);
}

static void item_convert(struct conversion *c, uint32_t depth)
{
    struct head head = head_read(c);
    bool is_map = head.major == MAJOR_MAP;

    if (!is_map && head.major != MAJOR_ARRAY) {
        leaf_convert(c, head);
        return;
    }
    if (depth == GF_JSON_NESTING_MAX)
        gf_rdb_fail(&c->in, DAMAGED);
    gf_json_write_begin(&c->json, is_map ? '{' : '[');
    for (uint64_t left = head.argument; left > 0 && goes_on(c); left--) {
        if (is_map)
            gf_json_write_name(&c->json, gf_rdb_read_raw(&c->in, size_read(c, MAJOR_TEXT)));
        item_convert(c, depth + 1);
    }
    gf_json_write_end(&c->json, is_map ? '}' : ']');
}

void gf_cbor_to_json(struct gf_rdb_cursor *file, struct gf_bytes cbor, struct gf_buf *text)
{
    struct conversion c = {.json = {.out = text, .pace = file->pace}};

    gf_rdb_cursor_init(&c.in, cbor);
    c.in.room_max = file->room_max;
    text->size = 0;
    item_convert(&c, 0);
    if (c.json.has_failed)
        gf_rdb_fail(file, "no room for the text of a document");
    else if (!gf_rdb_ok(&c.in) || c.in.at != c.in.end)
        gf_rdb_fail(file, DAMAGED);
}
