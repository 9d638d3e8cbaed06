/* cjson.decode: the tokens of json_scan.h as a Lua value. */
#include "modules/lualibs/convert.h"
#include "modules/lualibs/json.h"
#include "modules/lualibs/json_scan.h"

/* A table, a key, a value, and the two parts of an error's text. */
#define LEVEL_SLOTS 5

struct decoder {
    lua_State *L;
    const char *text;
    int depth_max;
    enum gf_json_token token; /* the one that was read last */
    struct gf_json_scanner scanner;
};

static void decode_value(struct decoder *decoder, int depth);

static enum gf_json_token advance(struct decoder *decoder)
{
    return decoder->token = gf_json_scan(&decoder->scanner);
}

static void unexpected(struct decoder *decoder, const char *expected)
{
    static const char *const names[] = {
        [GF_JSON_END] = "T_END",
        [GF_JSON_COLON] = "T_COLON",
        [GF_JSON_COMMA] = "T_COMMA",
        [GF_JSON_OBJECT_BEGIN] = "T_OBJ_BEGIN",
        [GF_JSON_OBJECT_END] = "T_OBJ_END",
        [GF_JSON_ARRAY_BEGIN] = "T_ARR_BEGIN",
        [GF_JSON_ARRAY_END] = "T_ARR_END",
        [GF_JSON_STRING] = "T_STRING",
        [GF_JSON_NUMBER] = "T_NUMBER",
        [GF_JSON_BOOLEAN] = "T_BOOLEAN",
        [GF_JSON_NULL] = "T_NULL",
    };

    luaL_error(decoder->L, "Expected %s but found %s at character %d", expected,
               decoder->token == GF_JSON_INVALID ? decoder->scanner.mistake : names[decoder->token],
               (int)(decoder->scanner.token_start - decoder->text + 1));
}

/* After an element: advances to the next one, or returns false at the token `end`. */
static bool next_element(struct decoder *decoder, enum gf_json_token end, const char *expected)
{
    if (advance(decoder) == end)
        return false;
    if (decoder->token != GF_JSON_COMMA)
        unexpected(decoder, expected);
    advance(decoder);
    return true;
}

static void decode_object(struct decoder *decoder, int depth)
{
    if (advance(decoder) == GF_JSON_OBJECT_END)
        return;
    do {
        if (decoder->token != GF_JSON_STRING)
            unexpected(decoder, "object key string");
        if (advance(decoder) != GF_JSON_COLON)
            unexpected(decoder, "colon");
        advance(decoder);
        decode_value(decoder, depth + 1);
        lua_rawset(decoder->L, -3);
    } while (next_element(decoder, GF_JSON_OBJECT_END, "comma or object end"));
}

static void decode_array(struct decoder *decoder, int depth)
{
    int count = 0;

    if (advance(decoder) == GF_JSON_ARRAY_END)
        return;
    do {
        decode_value(decoder, depth + 1);
        lua_rawseti(decoder->L, -2, ++count);
    } while (next_element(decoder, GF_JSON_ARRAY_END, "comma or array end"));
}

/* Leaves the value that begins with the current token on the stack. */
static void decode_value(struct decoder *decoder, int depth)
{
    gf_meter_add(&decoder->scanner.string.meter, GF_METER_VALUE);
    if (decoder->token >= GF_JSON_STRING)
        return;
    if (decoder->token != GF_JSON_OBJECT_BEGIN && decoder->token != GF_JSON_ARRAY_BEGIN)
        unexpected(decoder, "value");
    if (depth > decoder->depth_max || !lua_checkstack(decoder->L, LEVEL_SLOTS))
        luaL_error(decoder->L, "Found too many nested data structures (%d) at character %d", depth,
                   (int)(decoder->scanner.at - decoder->text));
    lua_newtable(decoder->L);
    if (decoder->token == GF_JSON_OBJECT_BEGIN)
        decode_object(decoder, depth);
    else
        decode_array(decoder, depth);
}

void gf_json_decode(lua_State *L, const int *settings)
{
    struct gf_bytes text = gf_lualibs_check_bytes(L, 1);
    struct decoder decoder; /* an initialiser would clear the builder's 4 KB */

    if (text.size >= 2 && (text.data[0] == '\0' || text.data[1] == '\0'))
        luaL_error(L, "JSON parser does not support UTF-16 or UTF-32");
    decoder.L = decoder.scanner.L = L;
    decoder.text = decoder.scanner.at = text.data;
    decoder.depth_max = settings[GF_JSON_DECODE_DEPTH];
    decoder.scanner.is_lenient = settings[GF_JSON_DECODE_INVALID];
    gf_builder_init(&decoder.scanner.string, L);

    advance(&decoder);
    decode_value(&decoder, 1);
    if (advance(&decoder) != GF_JSON_END)
        unexpected(&decoder, "the end");
}
