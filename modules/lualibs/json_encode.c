/* cjson.encode: a Lua value as JSON. */
#include <math.h>

#include "core/list.h"
#include "modules/lualibs/builder.h"
#include "modules/lualibs/convert.h"
#include "modules/lualibs/json.h"
#include "protocol/json/writer.h"

struct encoder {
    lua_State *L;
    const int *settings;
    int depth;
    struct gf_json_writer json;
    struct gf_buf out; /* the builder's memory, as the writer sees it */
    char number[GF_DOUBLE_TEXT_MAX];
    struct gf_builder builder;
};

static void encode_value(struct encoder *encoder);

static void refuse(struct encoder *encoder, int index, const char *reason)
{
    luaL_error(encoder->L, "Cannot serialise %s: %s", luaL_typename(encoder->L, index), reason);
}

static void make_room(struct gf_json_writer *json, size_t size)
{
    struct encoder *encoder = gf_container(json, struct encoder, json);
    struct gf_builder *builder = &encoder->builder;

    builder->at = builder->start + encoder->out.size;
    gf_builder_reserve(builder, size);
    encoder->out.data = builder->start;
    encoder->out.capacity = builder->end - builder->start;
}

/* Room for a long string is made in one step, which leaves less garbage. */
static inline struct gf_bytes string_text(struct encoder *encoder, int index)
{
    struct gf_bytes text = gf_lualibs_check_bytes(encoder->L, index);

    if (text.size > encoder->out.capacity - encoder->out.size)
        make_room(&encoder->json, text.size);
    gf_meter_add(&encoder->builder.meter, text.size);
    return text;
}

/* Valid until the next call. */
static inline struct gf_bytes number_text(struct encoder *encoder, int index)
{
    double number = lua_tonumber(encoder->L, index);
    int mode = isfinite(number) ? GF_JSON_ON : encoder->settings[GF_JSON_ENCODE_INVALID];
    size_t size;

    if (mode == GF_JSON_OFF)
        refuse(encoder, index, "must not be NaN or Inf");
    if (mode == GF_JSON_AS_NULL)
        return GF_BYTES("null");
    if (isnan(number))
        return GF_BYTES("nan"); /* never "-nan" */
    size = gf_builder_format_number(&encoder->builder, encoder->number, number,
                                    encoder->settings[GF_JSON_PRECISION]);
    return (struct gf_bytes){.data = encoder->number, .size = size};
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
        gf_meter_add(&encoder->builder.meter, GF_METER_VALUE);
    }
    if (ratio == 0 || length <= count * ratio || length <= encoder->settings[GF_JSON_SPARSE_SAFE])
        return length;
    if (!encoder->settings[GF_JSON_SPARSE_CONVERT])
        refuse(encoder, -1, "excessively sparse array");
    return 0;
}

static void encode_array(struct encoder *encoder, int length)
{
    gf_json_write_begin(&encoder->json, '[');
    for (int i = 0; i < length; i++) {
        lua_rawgeti(encoder->L, -1, i + 1);
        encode_value(encoder);
    }
    gf_json_write_end(&encoder->json, ']');
}

static void encode_key(struct encoder *encoder, int index)
{
    int type = lua_type(encoder->L, index);

    if (type == LUA_TSTRING)
        gf_json_write_name(&encoder->json, string_text(encoder, index));
    else if (type == LUA_TNUMBER)
        gf_json_write_name(&encoder->json, number_text(encoder, index));
    else
        refuse(encoder, index, "table key must be a number or string");
}

static void encode_object(struct encoder *encoder)
{
    gf_json_write_begin(&encoder->json, '{');
    lua_pushnil(encoder->L);
    while (lua_next(encoder->L, -2)) {
        encode_key(encoder, -2);
        encode_value(encoder);
    }
    gf_json_write_end(&encoder->json, '}');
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
    struct gf_json_writer *json = &encoder->json;
    int type = lua_type(L, -1);

    if (type == LUA_TSTRING)
        gf_json_write_string(json, string_text(encoder, -1));
    else if (type == LUA_TNUMBER)
        gf_json_write_literal(json, number_text(encoder, -1));
    else if (type == LUA_TTABLE)
        encode_table(encoder);
    else if (type == LUA_TBOOLEAN)
        gf_json_write_literal(json, lua_toboolean(L, -1) ? GF_BYTES("true") : GF_BYTES("false"));
    else if (type == LUA_TNIL || (type == LUA_TLIGHTUSERDATA && !lua_touserdata(L, -1)))
        gf_json_write_literal(json, GF_BYTES("null"));
    else
        refuse(encoder, -1, "type not supported");
    lua_pop(L, 1);
    gf_meter_add(&encoder->builder.meter, GF_METER_VALUE);
}

void gf_json_encode(lua_State *L, const int *settings)
{
    struct encoder encoder; /* an initialiser would clear the builder's 4 KB */

    encoder.L = L;
    encoder.settings = settings;
    encoder.depth = 0;
    gf_builder_init(&encoder.builder, L);
    encoder.out =
        (struct gf_buf){.data = encoder.builder.start, .capacity = GF_BUILDER_INLINE_SIZE};
    encoder.json = (struct gf_json_writer){
        .out = &encoder.out,
        .make_room = make_room,
        .pace = gf_lualibs_context_of(L)->pace,
        .charset = GF_JSON_RAW,
    };
    lua_pushvalue(L, 1);
    encode_value(&encoder);
    gf_meter_push(&encoder.builder.meter, encoder.out.data, encoder.out.size);
}
