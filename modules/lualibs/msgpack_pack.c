/* cmsgpack.pack: Lua values as MessagePack, each in its shortest form. */
#include "modules/lualibs/builder.h"
#include "modules/lualibs/convert.h"
#include "modules/lualibs/msgpack.h"

#define DEPTH_MAX 16 /* deeper tables become nil, which also ends cycles */

static void pack_value(struct gf_builder *output, int depth);

/* A tag, and the `size` lowest bytes of `bits`. */
static void pack_tagged(struct gf_builder *output, int tag, uint64_t bits, size_t size)
{
    char *to = gf_builder_reserve(output, 1 + size);

    to[0] = (char)tag;
    for (size_t i = size; i > 0; i--, bits >>= 8)
        to[i] = (char)bits;
    output->at += 1 + size;
}

/* 0, 1, 2 or 3 for a value that needs 1, 2, 4 or 8 bytes. */
static int width_of(uint64_t value)
{
    return (value > UINT8_MAX) + (value > UINT16_MAX) + (value > UINT32_MAX);
}

static void pack_integer(struct gf_builder *output, int64_t integer)
{
    uint64_t bits = (uint64_t)integer;
    int family = integer < 0 ? GF_MSGPACK_INT8 : GF_MSGPACK_UINT8;
    int width = width_of(integer < 0 ? ~bits << 1 : bits); /* the sign takes a bit */

    if (integer >= (int8_t)GF_MSGPACK_FIXNEGATIVE && integer < GF_MSGPACK_FIXMAP)
        gf_builder_add_byte(output, (char)integer);
    else
        pack_tagged(output, family + width, bits, 1u << width);
}

static void pack_number(struct gf_builder *output, double number)
{
    int64_t integer = gf_lualibs_to_i64(number);

    if ((double)integer == number)
        pack_integer(output, integer);
    else if ((float)number == number)
        pack_tagged(output, GF_MSGPACK_FLOAT32, gf_lualibs_float_bits(number, 4), 4);
    else
        pack_tagged(output, GF_MSGPACK_FLOAT64, gf_lualibs_float_bits(number, 8), 8);
}

static void pack_string(struct gf_builder *output, struct gf_bytes string)
{
    int width = width_of(string.size);

    if (string.size > UINT32_MAX)
        luaL_error(output->meter.L, "String too long for MessagePack.");
    if (string.size < GF_MSGPACK_NIL - GF_MSGPACK_FIXSTR)
        gf_builder_add_byte(output, GF_MSGPACK_FIXSTR + string.size);
    else
        pack_tagged(output, GF_MSGPACK_STR8 + width, string.size, 1u << width);
    gf_builder_add(output, string);
}

static void pack_count(struct gf_builder *output, int fix_tag, int tag16, int count)
{
    if (count < 16)
        gf_builder_add_byte(output, fix_tag + count);
    else if (count <= UINT16_MAX)
        pack_tagged(output, tag16, count, 2);
    else
        pack_tagged(output, tag16 + 1, count, 4);
}

static void pack_array(struct gf_builder *output, int count, int depth)
{
    pack_count(output, GF_MSGPACK_FIXARRAY, GF_MSGPACK_ARRAY16, count);
    for (int i = 1; i <= count; i++) {
        lua_rawgeti(output->meter.L, -1, i);
        pack_value(output, depth + 1);
    }
}

static void pack_map(struct gf_builder *output, int count, int depth)
{
    lua_State *L = output->meter.L;

    pack_count(output, GF_MSGPACK_FIXMAP, GF_MSGPACK_MAP16, count);
    for (lua_pushnil(L); lua_next(L, -2); count--) {
        lua_pushvalue(L, -2);
        pack_value(output, depth + 1);
        pack_value(output, depth + 1);
    }
    /* The collector can remove entries of a weak table between the two walks. */
    if (count != 0)
        luaL_error(L, "Table changed during MessagePack pack.");
}

/* A table is an array if its keys are exactly 1 to n. */
static void pack_table(struct gf_builder *output, int depth)
{
    lua_State *L = output->meter.L;
    bool has_only_indexes = true;
    int highest = 0, count = 0;

    luaL_checkstack(L, 3, "packing a table");
    for (lua_pushnil(L); lua_next(L, -2); lua_pop(L, 1)) {
        int index = has_only_indexes ? gf_lualibs_array_index(L, -2) : 0;

        has_only_indexes = index > 0;
        highest = index > highest ? index : highest;
        count++;
        gf_meter_add(&output->meter, GF_METER_VALUE);
    }
    if (has_only_indexes && highest == count)
        pack_array(output, count, depth);
    else
        pack_map(output, count, depth);
}

/* Packs the value on top of the stack, and pops it. */
static void pack_value(struct gf_builder *output, int depth)
{
    lua_State *L = output->meter.L;
    int type = lua_type(L, -1);

    if (type == LUA_TSTRING)
        pack_string(output, gf_lualibs_check_bytes(L, -1));
    else if (type == LUA_TNUMBER)
        pack_number(output, lua_tonumber(L, -1));
    else if (type == LUA_TTABLE && depth < DEPTH_MAX)
        pack_table(output, depth);
    else if (type == LUA_TBOOLEAN)
        pack_tagged(output, lua_toboolean(L, -1) ? GF_MSGPACK_TRUE : GF_MSGPACK_FALSE, 0, 0);
    else
        pack_tagged(output, GF_MSGPACK_NIL, 0, 0);
    lua_pop(L, 1);
    gf_meter_add(&output->meter, GF_METER_VALUE);
}

void gf_msgpack_pack(lua_State *L)
{
    int count = lua_gettop(L);
    struct gf_builder output;

    gf_builder_init(&output, L);
    for (int i = 1; i <= count; i++) {
        lua_pushvalue(L, i);
        pack_value(&output, 0);
    }
    gf_builder_push(&output);
}
