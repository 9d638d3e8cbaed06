/* cmsgpack.unpack: MessagePack as Lua values.
 *
 * The order of `pairs`, and the length of an array with holes, depend on how a table has grown.
 * Redis starts each table empty. A table gets its size in advance here only where the result is the
 * same: an array without holes ends with a power of two as its capacity.
 */
#include "modules/lualibs/convert.h"
#include "modules/lualibs/meter.h"
#include "modules/lualibs/msgpack.h"

#define DEPTH_MAX 3999  /* as in Redis, where each level takes two slots of the Lua stack */
#define LEVEL_SLOTS 3   /* a table, a key and a value */
#define PRESIZE_MAX 128 /* a power of two; the input may claim any count */

#define ARRAY_TOO_DEEP "in function mp_decode_to_lua_array"
#define TOO_MANY "too many return values at once; use unpack_one or unpack_limit instead."

struct reader {
    struct gf_meter meter;
    struct gf_bytes rest;
};

static void unpack_value(struct reader *reader, int depth);

static inline const char *take(struct reader *reader, size_t size)
{
    const char *start = reader->rest.data;

    if (size > reader->rest.size)
        luaL_error(reader->meter.L, "Missing bytes in input.");
    reader->rest.data += size;
    reader->rest.size -= size;
    return start;
}

static uint64_t take_unsigned(struct reader *reader, size_t size)
{
    const char *bytes = take(reader, size);
    uint64_t value = 0;

    for (size_t i = 0; i < size; i++)
        value = value << 8 | (uint8_t)bytes[i];
    return value;
}

static int64_t take_signed(struct reader *reader, size_t size)
{
    uint64_t sign = UINT64_C(1) << (8 * size - 1);

    return (int64_t)((take_unsigned(reader, size) ^ sign) - sign);
}

static double take_float(struct reader *reader, size_t size)
{
    return gf_lualibs_float_of(take_unsigned(reader, size), size);
}

static void unpack_string(struct reader *reader, size_t size)
{
    gf_meter_push(&reader->meter, take(reader, size), size);
}

static void level_check(lua_State *L, int depth, const char *message)
{
    if (depth > DEPTH_MAX || !lua_checkstack(L, LEVEL_SLOTS))
        luaL_error(L, "stack overflow (%s)", message);
}

static int capacity_for(size_t count)
{
    int capacity = count > 0;

    while ((size_t)capacity < count && capacity < PRESIZE_MAX)
        capacity *= 2;
    return capacity;
}

/* Replaces the array on top of the stack with one that is sized for its `count` elements. */
static void array_shrink(lua_State *L, int count)
{
    lua_createtable(L, capacity_for(count), 0);
    for (int i = 1; i <= count; i++) {
        lua_rawgeti(L, -2, i);
        lua_rawseti(L, -2, i);
    }
    lua_replace(L, -2);
}

static void unpack_array(struct reader *reader, size_t count, int depth)
{
    lua_State *L = reader->meter.L;
    int presized = capacity_for(count);

    level_check(L, depth, ARRAY_TOO_DEEP);
    lua_createtable(L, presized, 0);
    for (size_t done = 0; done < count; done++) {
        bool is_hole = reader->rest.size > 0 && (uint8_t)*reader->rest.data == GF_MSGPACK_NIL;

        if (is_hole && capacity_for(done) < presized) {
            array_shrink(L, (int)done);
            presized = 0;
        }
        unpack_value(reader, depth + 1);
        lua_rawseti(L, -2, (int)(done + 1));
    }
}

static void unpack_map(struct reader *reader, size_t count, int depth)
{
    level_check(reader->meter.L, depth, TOO_MANY);
    lua_newtable(reader->meter.L);
    for (size_t done = 0; done < count; done++) {
        unpack_value(reader, depth + 1);
        unpack_value(reader, depth + 1);
        lua_rawset(reader->meter.L, -3);
    }
}

/* A value whose tag is not a FIX tag. */
static void unpack_tagged(struct reader *reader, uint8_t tag, int depth)
{
    lua_State *L = reader->meter.L;

    switch (tag) {
    case GF_MSGPACK_NIL:
        lua_pushnil(L);
        break;
    case GF_MSGPACK_FALSE ... GF_MSGPACK_TRUE:
        lua_pushboolean(L, tag == GF_MSGPACK_TRUE);
        break;
    case GF_MSGPACK_FLOAT32 ... GF_MSGPACK_FLOAT64:
        lua_pushnumber(L, take_float(reader, 4u << (tag - GF_MSGPACK_FLOAT32)));
        break;
    case GF_MSGPACK_UINT8 ... GF_MSGPACK_UINT64: /* as in Redis, 2^63 and above wrap around */
        lua_pushinteger(L, (int64_t)take_unsigned(reader, 1u << (tag - GF_MSGPACK_UINT8)));
        break;
    case GF_MSGPACK_INT8 ... GF_MSGPACK_INT64:
        lua_pushinteger(L, take_signed(reader, 1u << (tag - GF_MSGPACK_INT8)));
        break;
    case GF_MSGPACK_STR8 ... GF_MSGPACK_STR32:
        unpack_string(reader, take_unsigned(reader, 1u << (tag - GF_MSGPACK_STR8)));
        break;
    case GF_MSGPACK_ARRAY16 ... GF_MSGPACK_ARRAY32:
        unpack_array(reader, take_unsigned(reader, 2u << (tag - GF_MSGPACK_ARRAY16)), depth);
        break;
    case GF_MSGPACK_MAP16 ... GF_MSGPACK_MAP32:
        unpack_map(reader, take_unsigned(reader, 2u << (tag - GF_MSGPACK_MAP16)), depth);
        break;
    default:
        luaL_error(L, "Bad data format in input.");
    }
}

static void unpack_value(struct reader *reader, int depth)
{
    uint8_t tag = *take(reader, 1);

    gf_meter_add(&reader->meter, GF_METER_VALUE);
    if (tag < GF_MSGPACK_FIXMAP || tag >= GF_MSGPACK_FIXNEGATIVE)
        lua_pushinteger(reader->meter.L, (int8_t)tag);
    else if (tag < GF_MSGPACK_FIXARRAY)
        unpack_map(reader, tag - GF_MSGPACK_FIXMAP, depth);
    else if (tag < GF_MSGPACK_FIXSTR)
        unpack_array(reader, tag - GF_MSGPACK_FIXARRAY, depth);
    else if (tag < GF_MSGPACK_NIL)
        unpack_string(reader, tag - GF_MSGPACK_FIXSTR);
    else
        unpack_tagged(reader, tag, depth);
}

int gf_msgpack_unpack(lua_State *L, struct gf_bytes *input, int limit)
{
    struct reader reader = {.meter = {.L = L}, .rest = *input};
    int count = 0;

    for (; count < limit && reader.rest.size > 0; count++) {
        luaL_checkstack(L, 1, TOO_MANY);
        unpack_value(&reader, 1);
    }
    *input = reader.rest;
    return count;
}
