/* cjson.encode: a Lua value as JSON. */
#include <math.h>

#include "modules/lualibs/builder.h"
#include "modules/lualibs/convert.h"
#include "modules/lualibs/json.h"
#include "protocol/json/escape.h"

#define PIECE_SIZE 128 /* bytes of a string for which the worst case is reserved at once */

struct encoder {
    lua_State *L;
    const int *settings;
    int depth;
    struct gf_builder json;
};

static const bool needs_escape[256] = {
    [0 ... 31] = true, ['"'] = true, ['/'] = true, ['\\'] = true, [127] = true,
};

static void encode_value(struct encoder *encoder);

static void refuse(struct encoder *encoder, int index, const char *reason)
{
    luaL_error(encoder->L, "Cannot serialise %s: %s", luaL_typename(encoder->L, index), reason);
}

static void encode_string(struct encoder *encoder, int index)
{
    struct gf_bytes text = gf_lualibs_check_bytes(encoder->L, index);
    struct gf_builder *json = &encoder->json;

    gf_builder_reserve(json, text.size);
    gf_builder_add_byte(json, '"');
    for (size_t done = 0; done < text.size; done += PIECE_SIZE) {
        size_t size = text.size - done < PIECE_SIZE ? text.size - done : PIECE_SIZE;
        char *to = gf_builder_reserve(json, size * GF_JSON_ESCAPE_SIZE_MAX);

        for (size_t i = done; i < done + size; i++) {
            if (__builtin_expect(needs_escape[(uint8_t)text.data[i]], 0))
                to = gf_json_escape(to, text.data[i]);
            else
                *to++ = text.data[i];
        }
        json->at = to;
        gf_meter_add(&json->meter, size);
    }
    gf_builder_add_byte(json, '"');
}

static void encode_number(struct encoder *encoder, int index)
{
    double number = lua_tonumber(encoder->L, index);
    int mode = isfinite(number) ? GF_JSON_ON : encoder->settings[GF_JSON_ENCODE_INVALID];

    if (mode == GF_JSON_OFF)
        refuse(encoder, index, "must not be NaN or Inf");
    else if (mode == GF_JSON_AS_NULL)
        gf_builder_add(&encoder->json, GF_BYTES("null"));
    else if (isnan(number))
        gf_builder_add(&encoder->json, GF_BYTES("nan")); /* never "-nan" */
    else
        gf_builder_add_number(&encoder->json, number, encoder->settings[GF_JSON_PRECISION]);
}

/* The highest index of the table on top of the stack, or 0 if the table becomes an object. */
static int array_length(struct encoder *encoder)
{
    lua_State *L = encoder->L;
    int ratio = encoder->settings[GF_JSON_SPARSE_RATIO];
    int64_t count = 0;
    int length = 0;

    for (lua_pushnil(L); lua_next(L, -2); lua_pop(L, 1)) {
        int index = gf_lualibs_array_index(L, -2);

        if (index == 0) {
            lua_pop(L, 2);
            return 0;
        }
        length = index > length ? index : length;
        count++;
        gf_meter_add(&encoder->json.meter, GF_METER_VALUE);
    }
    if (ratio == 0 || length <= count * ratio || length <= encoder->settings[GF_JSON_SPARSE_SAFE])
        return length;
    if (!encoder->settings[GF_JSON_SPARSE_CONVERT])
        refuse(encoder, -1, "excessively sparse array");
    return 0;
}

static void encode_array(struct encoder *encoder, int length)
{
    for (int i = 0; i < length; i++) {
        gf_builder_add_byte(&encoder->json, i == 0 ? '[' : ',');
        lua_rawgeti(encoder->L, -1, i + 1);
        encode_value(encoder);
    }
    gf_builder_add_byte(&encoder->json, ']');
}

static void encode_key(struct encoder *encoder, int index)
{
    int type = lua_type(encoder->L, index);

    if (type == LUA_TSTRING) {
        encode_string(encoder, index);
    } else if (type == LUA_TNUMBER) {
        gf_builder_add_byte(&encoder->json, '"');
        encode_number(encoder, index);
        gf_builder_add_byte(&encoder->json, '"');
    } else {
        refuse(encoder, index, "table key must be a number or string");
    }
}

static void encode_object(struct encoder *encoder)
{
    gf_builder_add_byte(&encoder->json, '{');
    lua_pushnil(encoder->L);
    for (bool is_first = true; lua_next(encoder->L, -2); is_first = false) {
        if (!is_first)
            gf_builder_add_byte(&encoder->json, ',');
        encode_key(encoder, -2);
        gf_builder_add_byte(&encoder->json, ':');
        encode_value(encoder);
    }
    gf_builder_add_byte(&encoder->json, '}');
}

static void encode_table(struct encoder *encoder)
{
    int length;

    encoder->depth++;
    /* The slots are for a key, a value, and the two parts of an error's text. */
    if (encoder->depth > encoder->settings[GF_JSON_ENCODE_DEPTH] || !lua_checkstack(encoder->L, 4))
        luaL_error(encoder->L, "Cannot serialise, excessive nesting (%d)", encoder->depth);
    length = array_length(encoder);
    if (length > 0)
        encode_array(encoder, length);
    else
        encode_object(encoder);
    encoder->depth--;
}

/* Encodes the value on top of the stack, and pops it. */
static void encode_value(struct encoder *encoder)
{
    lua_State *L = encoder->L;
    int type = lua_type(L, -1);

    if (type == LUA_TSTRING)
        encode_string(encoder, -1);
    else if (type == LUA_TNUMBER)
        encode_number(encoder, -1);
    else if (type == LUA_TTABLE)
        encode_table(encoder);
    else if (type == LUA_TBOOLEAN)
        gf_builder_add(&encoder->json, lua_toboolean(L, -1) ? GF_BYTES("true") : GF_BYTES("false"));
    else if (type == LUA_TNIL || (type == LUA_TLIGHTUSERDATA && !lua_touserdata(L, -1)))
        gf_builder_add(&encoder->json, GF_BYTES("null"));
    else
        refuse(encoder, -1, "type not supported");
    lua_pop(L, 1);
    gf_meter_add(&encoder->json.meter, GF_METER_VALUE);
}

void gf_json_encode(lua_State *L, const int *settings)
{
    struct encoder encoder; /* an initialiser would clear the builder's 4 KB */

    encoder.L = L;
    encoder.settings = settings;
    encoder.depth = 0;
    gf_builder_init(&encoder.json, L);
    lua_pushvalue(L, 1);
    encode_value(&encoder);
    gf_builder_push(&encoder.json);
}
