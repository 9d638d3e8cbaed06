/* See parse.h. Mistakes are named as RedisJSON names them. The reader bounds the recursion. */
#include "modules/document/parse.h"

#include "modules/document/number.h"
#include "protocol/json/escape.h"
#include "protocol/json/reader.h"

_Static_assert(GF_DOC_DEPTH_MAX == GF_JSON_NESTING_MAX, "the reader checks the depth");

struct parser {
    struct gf_json_reader reader;
    struct gf_doc_output *out;
    struct gf_doc_parsing *parsing;
};

static const char *string_mistake(struct gf_bytes rest)
{
    if (rest.size == 0)
        return "EOF while parsing a string";
    if ((uint8_t)rest.data[0] < ' ')
        return "control character (\\u0000-\\u001F) found while parsing a string";
    return rest.data[0] == '\\' ? "invalid escape" : "invalid unicode code point";
}

static const char *syntax_mistake(const struct gf_json_reader *reader)
{
    if (reader->found == GF_JSON_END) {
        if (reader->expected == GF_JSON_EXPECT_VALUE)
            return "EOF while parsing a value";
        return reader->is_in_object ? "EOF while parsing an object" : "EOF while parsing a list";
    }
    if (reader->expected == GF_JSON_EXPECT_NEXT) {
        if (reader->depth == 0)
            return "trailing characters";
        return reader->is_in_object ? "expected `,` or `}`" : "expected `,` or `]`";
    }
    if (reader->expected == GF_JSON_EXPECT_COLON)
        return "expected `:`";
    if (*reader->start == '"')
        return string_mistake(reader->rest);
    if (reader->expected == GF_JSON_EXPECT_NAME)
        return reader->found == GF_JSON_OBJECT_END ? "trailing comma" : "key must be a string";
    if (reader->found == GF_JSON_ARRAY_BEGIN || reader->found == GF_JSON_OBJECT_BEGIN)
        return "recursion limit exceeded";
    if (reader->found == GF_JSON_ARRAY_END && reader->depth > 0 && !reader->is_in_object)
        return "trailing comma";
    return "expected value";
}

static const char *range_mistake(enum gf_doc_floats floats)
{
    if (floats == GF_DOC_FP32)
        return "value out of range for F32";
    return floats == GF_DOC_FP16 ? "value out of range for F16" : "value out of range for BF16";
}

static bool refuse(struct parser *parser, const char *mistake)
{
    parser->parsing->mistake = mistake;
    return false;
}

static bool string_parse(struct parser *parser)
{
    struct gf_buf *buf = &parser->out->buf;
    size_t size = parser->reader.size;

    if (!gf_doc_output_reserve(parser->out, GF_DOC_HEAD_SIZE_MAX + size))
        return false;
    buf->size += gf_doc_head_write(buf->data + buf->size, GF_DOC_STRING, size, 0);
    if (size == parser->reader.text.size)
        gf_pace_copy(parser->reader.pace, buf->data + buf->size, parser->reader.text);
    else
        gf_json_read_copy(&parser->reader, buf->data + buf->size);
    buf->size += size;
    return true;
}

static bool number_parse(struct parser *parser)
{
    struct gf_buf *buf = &parser->out->buf;
    size_t size;

    if (!gf_doc_output_reserve(parser->out, GF_DOC_NUMBER_SIZE_MAX))
        return false;
    size = gf_doc_pack_text(buf->data + buf->size, parser->reader.text);
    buf->size += size;
    return size > 0 || refuse(parser, "number out of range");
}

static bool value_parse(struct parser *parser, enum gf_json_token token);

static bool container_parse(struct parser *parser, enum gf_json_token end)
{
    struct gf_doc_parsing *parsing = parser->parsing;
    size_t start = gf_doc_open(parser->out);
    uint32_t count = 0;

    if (parsing->depth < parser->reader.depth)
        parsing->depth = parser->reader.depth;
    for (enum gf_json_token token; (token = gf_json_read(&parser->reader)) != end; count++) {
        if (!gf_budget_step(parser->out->budget, 1) || !value_parse(parser, token))
            return false;
        gf_pace_step(parser->reader.pace, (uint32_t)(parser->reader.size / GF_JSON_STEP_SIZE));
    }
    if (end == GF_JSON_OBJECT_END)
        gf_doc_close_object(parser->out, start, count / 2);
    else if (!gf_doc_close_array(parser->out, start, count, parsing->floats))
        return refuse(parser, range_mistake(parsing->floats));
    parser->reader.size = 0;
    return true;
}

static bool value_parse(struct parser *parser, enum gf_json_token token)
{
    if (token == GF_JSON_STRING)
        return string_parse(parser);
    if (token == GF_JSON_NUMBER)
        return number_parse(parser);
    if (token == GF_JSON_ARRAY_BEGIN)
        return container_parse(parser, GF_JSON_ARRAY_END);
    if (token == GF_JSON_OBJECT_BEGIN)
        return container_parse(parser, GF_JSON_OBJECT_END);
    if (token == GF_JSON_NULL)
        gf_doc_put_null(parser->out);
    else if (token == GF_JSON_BOOLEAN)
        gf_doc_put_boolean(parser->out, parser->reader.text.data[0] == 't');
    return token != GF_JSON_INVALID;
}

bool gf_doc_parse(struct gf_doc_output *out, struct gf_bytes text, struct gf_doc_parsing *parsing)
{
    struct gf_doc_parsing unused = {0};
    struct parser parser = {.reader = {.rest = text, .pace = out->budget->pace},
                            .out = out,
                            .parsing = parsing ? parsing : &unused};
    struct gf_json_reader *reader = &parser.reader;

    *parser.parsing = (struct gf_doc_parsing){.floats = parser.parsing->floats};
    if (gf_budget_step(out->budget, 1 + text.size / GF_JSON_STEP_SIZE) &&
        value_parse(&parser, gf_json_read(reader)) && gf_json_read(reader) == GF_JSON_END)
        return gf_budget_is_open(out->budget);
    parser.parsing->offset = text.size - reader->rest.size;
    if (!reader->has_failed)
        return false;
    parser.parsing->offset += reader->rest.size > 0;
    return refuse(&parser, syntax_mistake(reader));
}
