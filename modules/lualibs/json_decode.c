/* cjson.decode: the tokens of protocol/json/reader.h as a Lua value. */
#include "modules/lualibs/builder.h"
#include "modules/lualibs/convert.h"
#include "modules/lualibs/json.h"
#include "modules/lualibs/json_number.h"

/* A table, a key, a value, and the two parts of an error's text. */
#define LEVEL_SLOTS 5

struct decoder {
    lua_State *L;
    const char *text;
    const char *counted; /* the meter has the work for the text up to here */
    int depth_max;
    struct gf_json_reader reader;
    struct gf_json_numbers numbers;
    struct gf_builder string; /* for strings with escapes; its meter counts all work */
};

static const char *expected_name(const struct gf_json_reader *reader)
{
    if (reader->expected == GF_JSON_EXPECT_VALUE)
        return "value";
    if (reader->expected == GF_JSON_EXPECT_NAME)
        return "object key string";
    if (reader->expected == GF_JSON_EXPECT_COLON)
        return "colon";
    if (reader->depth == 0)
        return "the end";
    return reader->is_in_object ? "comma or object end" : "comma or array end";
}

static const char *found_name(const struct decoder *decoder)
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
    const char *at = decoder->reader.rest.data;

    if (decoder->reader.found != GF_JSON_INVALID)
        return names[decoder->reader.found];
    if (decoder->numbers.mistake)
        return decoder->numbers.mistake;
    if (at[0] != '\\')
        return "unexpected end of string";
    return at[1] == 'u' ? "invalid unicode escape code" : "invalid escape code";
}

static int offset_of(const struct decoder *decoder)
{
    return (int)(decoder->reader.rest.data - decoder->text);
}

static inline enum gf_json_token advance(struct decoder *decoder)
{
    struct gf_json_reader *reader = &decoder->reader;
    enum gf_json_token token = gf_json_read(reader);

    gf_meter_add(&decoder->string.meter, GF_METER_VALUE + (reader->rest.data - decoder->counted));
    decoder->counted = reader->rest.data;
    if (token == GF_JSON_INVALID)
        luaL_error(decoder->L, "Expected %s but found %s at character %d", expected_name(reader),
                   found_name(decoder), offset_of(decoder) + 1);
    return token;
}

static inline void decode_string(struct decoder *decoder)
{
    const struct gf_json_reader *reader = &decoder->reader;
    const char *data = reader->text.data;

    if (reader->size < reader->text.size) {
        gf_json_read_copy(reader, gf_builder_reserve(&decoder->string, reader->size));
        data = decoder->string.start;
    }
    lua_pushlstring(decoder->L, data, reader->size);
}

static void decode_table(struct decoder *decoder);

/* Pushes the value that begins with the token that was read last. */
static inline void decode_value(struct decoder *decoder, enum gf_json_token token)
{
    if (token == GF_JSON_STRING)
        decode_string(decoder);
    else if (token == GF_JSON_NUMBER)
        lua_pushnumber(decoder->L, decoder->numbers.value);
    else if (token == GF_JSON_BOOLEAN)
        lua_pushboolean(decoder->L, decoder->reader.text.data[0] == 't');
    else if (token == GF_JSON_NULL)
        lua_pushlightuserdata(decoder->L, NULL);
    else
        decode_table(decoder);
}

static void decode_object(struct decoder *decoder)
{
    while (advance(decoder) != GF_JSON_OBJECT_END) {
        decode_string(decoder);
        decode_value(decoder, advance(decoder));
        lua_rawset(decoder->L, -3);
    }
}

static void decode_array(struct decoder *decoder)
{
    enum gf_json_token token;

    for (int index = 1; (token = advance(decoder)) != GF_JSON_ARRAY_END; index++) {
        decode_value(decoder, token);
        lua_rawseti(decoder->L, -2, index);
    }
}

static void decode_table(struct decoder *decoder)
{
    int depth = (int)decoder->reader.depth;

    if (depth > decoder->depth_max || !lua_checkstack(decoder->L, LEVEL_SLOTS))
        luaL_error(decoder->L, "Found too many nested data structures (%d) at character %d", depth,
                   offset_of(decoder));
    lua_newtable(decoder->L);
    if (decoder->reader.is_in_object)
        decode_object(decoder);
    else
        decode_array(decoder);
}

void gf_json_decode(lua_State *L, const int *settings)
{
    struct gf_bytes text = gf_lualibs_check_bytes(L, 1);
    struct decoder decoder;      /* an initialiser would clear the builder's 4 KB */
    bool levels[LUAI_MAXCSTACK]; /* the Lua stack is full before these are */

    if (text.size >= 2 && (text.data[0] == '\0' || text.data[1] == '\0'))
        luaL_error(L, "JSON parser does not support UTF-16 or UTF-32");
    decoder.L = L;
    decoder.text = decoder.counted = text.data;
    decoder.depth_max = settings[GF_JSON_DECODE_DEPTH];
    decoder.numbers = (struct gf_json_numbers){
        .dialect = {gf_json_number_scan, GF_COUNT(levels), levels},
        .meter = &decoder.string.meter,
        .is_lenient = settings[GF_JSON_DECODE_INVALID],
    };
    decoder.reader = (struct gf_json_reader){
        .rest = text,
        .dialect = &decoder.numbers.dialect,
        .pace = gf_lualibs_context_of(L)->pace,
    };
    gf_builder_init(&decoder.string, L);

    decode_value(&decoder, advance(&decoder));
    advance(&decoder); /* the end, or an error */
}
