/* See tokens.h. Numbers and escapes are those of JSON, and are read by its reader. */
#include "modules/jsonpath/tokens.h"

#include "modules/document/parse.h"
#include "protocol/json/scan.h"

#define INDEX_MAX ((INT64_C(1) << 53) - 1) /* RFC 9535, 2.1 */

void gf_jsonpath_skip_space(struct gf_bytes *rest)
{
    while (gf_rest_is_at(rest, GF_JSONPATH_SPACES))
        gf_rest_take(rest, 1);
}

bool gf_jsonpath_take_symbol(struct gf_bytes *rest, const char *symbol)
{
    gf_jsonpath_skip_space(rest);
    return gf_rest_accept(rest, symbol);
}

/* Takes a character of several bytes, if a valid one comes next. */
static inline bool wide_take(struct gf_bytes *rest)
{
    return gf_rest_peek(rest) & 0x80 && gf_rest_take(rest, gf_json_utf8_size(*rest)).size > 0;
}

struct gf_bytes gf_jsonpath_take_name(struct gf_bytes *rest)
{
    /* All punctuation but the underscore is Redis's addition. */
    static const bool is_allowed[256] = {
        ['a' ... 'z'] = 1, ['A' ... 'Z'] = 1, ['0' ... '9'] = 1, ['_'] = 1, ['-'] = 1,
        ['+'] = 1,         ['/'] = 1,         ['%'] = 1,         [':'] = 1, ['$'] = 1,
        ['#'] = 1,         ['^'] = 1,         ['~'] = 1,         ['`'] = 1,
    };
    struct gf_bytes ahead = *rest;

    do {
        while (ahead.size > 0 && is_allowed[(uint8_t)ahead.data[0]])
            gf_rest_take(&ahead, 1);
    } while (wide_take(&ahead));
    return gf_rest_take(rest, rest->size - ahead.size);
}

struct gf_bytes gf_jsonpath_take_plain(struct gf_bytes *rest, char quote)
{
    struct gf_bytes ahead = *rest;

    do {
        while (ahead.size > 0 && *ahead.data != quote && *ahead.data != '\\' &&
               !(*ahead.data & 0x80))
            gf_rest_take(&ahead, 1);
    } while (wide_take(&ahead));
    return gf_rest_take(rest, rest->size - ahead.size);
}

bool gf_jsonpath_take_index(struct gf_bytes *rest, int64_t *ret_index)
{
    struct gf_bytes ahead = *rest;
    struct gf_bytes text = {.data = rest->data, .size = gf_rest_accept(&ahead, "-")};
    int64_t index;

    text.size += gf_rest_span(&ahead, '0', '9').size;
    if (!gf_bytes_parse_i64(text, &index) || index > INDEX_MAX || index < -INDEX_MAX)
        return false;
    *rest = ahead;
    *ret_index = index;
    return true;
}

/* Of the two quotes, only the string's own may be escaped. */
static bool escape_take(struct gf_bytes *rest, struct gf_doc_output *out, char quote)
{
    char character[GF_JSON_UTF8_SIZE_MAX];
    char *end = character;

    if (rest->size < 2 || rest->data[0] != '\\')
        return false;
    if (rest->data[1] == quote)
        *end++ = gf_rest_take(rest, 2).data[1];
    else if (rest->data[1] != '"')
        gf_rest_take(rest, gf_json_unescape(*rest, &end));
    if (end == character)
        return false;
    gf_doc_output_append(out, (struct gf_bytes){character, (size_t)(end - character)});
    return true;
}

static bool string_take(struct gf_bytes *rest, struct gf_doc_output *out)
{
    size_t start = gf_doc_open(out);
    char quote = gf_rest_take(rest, 1).data[0];

    do
        gf_doc_output_append(out, gf_jsonpath_take_plain(rest, quote));
    while (escape_take(rest, out, quote));
    gf_doc_close(out, start, GF_DOC_STRING, 0);
    return gf_rest_accept(rest, quote == '"' ? "\"" : "'");
}

static bool member_name_take(struct gf_bytes *rest, struct gf_doc_output *out)
{
    gf_jsonpath_skip_space(rest);
    return gf_rest_is_at(rest, "'\"") && string_take(rest, out) &&
           gf_jsonpath_take_symbol(rest, ":");
}

static bool container_take(struct gf_bytes *rest, struct gf_doc_output *out, unsigned depth)
{
    bool is_object = gf_rest_take(rest, 1).data[0] == '{';
    size_t start = gf_doc_open(out);
    uint32_t count = 0;

    for (; !gf_jsonpath_take_symbol(rest, is_object ? "}" : "]"); count++) {
        if ((count > 0 && !gf_rest_accept(rest, ",")) ||
            (is_object && !member_name_take(rest, out)) ||
            !gf_jsonpath_take_literal(rest, out, depth + 1))
            return false;
    }
    if (is_object)
        gf_doc_close_object(out, start, count);
    else
        gf_doc_close(out, start, GF_DOC_ARRAY, count);
    return true;
}

/* A number, true, false or null. */
static bool scalar_take(struct gf_bytes *rest, struct gf_doc_output *out)
{
    struct gf_json_reader reader = {.rest = *rest};

    return gf_json_scan(&reader) >= GF_JSON_NUMBER &&
           gf_doc_parse(out, gf_rest_take(rest, rest->size - reader.rest.size), NULL);
}

bool gf_jsonpath_take_literal(struct gf_bytes *rest, struct gf_doc_output *out, unsigned depth)
{
    gf_jsonpath_skip_space(rest);
    if (gf_rest_is_at(rest, "[{"))
        return depth < GF_JSONPATH_NESTING_MAX && container_take(rest, out, depth);
    return gf_rest_is_at(rest, "'\"") ? string_take(rest, out) : scalar_take(rest, out);
}
