/* A Lua string under construction. */
#include "modules/lualibs/builder.h"

#include <math.h>
#include <stdio.h>

#include "modules/lualibs/convert.h"

#define HEADER_SIZE 64 /* of a userdata, at most */
#define LUA_DIGITS 14  /* with which Lua turns a number into a string */

void gf_builder_grow(struct gf_builder *builder, size_t more)
{
    lua_State *L = builder->meter.L;
    size_t size = builder->at - builder->start;
    /* The spare room lets a short piece follow a long one without another move. */
    size_t capacity = 2 * size + more + GF_BUILDER_INLINE_SIZE;
    size_t block_size_max = gf_lualibs_context_of(L)->block_size_max;
    char *start;

    /* The spare room must not be the reason for a refusal. */
    if (capacity + HEADER_SIZE > block_size_max && size + more + HEADER_SIZE <= block_size_max)
        capacity = block_size_max - HEADER_SIZE;
    luaL_checkstack(L, 1, "building a string");
    start = lua_newuserdata(L, capacity);
    gf_meter_copy(&builder->meter, start, builder->start, size);
    lua_replace(L, builder->slot);
    builder->start = start;
    builder->at = start + size;
    builder->end = start + capacity;
}

const char *gf_builder_add_until(struct gf_builder *builder, const char *from, const char *end,
                                 char stop)
{
    const char *found = gf_meter_find(&builder->meter, from, end, stop);

    gf_builder_add_range(builder, from, found ? found : end);
    return found;
}

size_t gf_builder_format_number(struct gf_builder *builder, char *to, double number, int digits)
{
    int64_t integer = gf_lualibs_to_i64(number);

    if ((double)integer == number && (integer != 0 || !signbit(number))) {
        size_t size = gf_i64_format(to, integer);

        if (size <= (size_t)digits)
            return size;
    }
    gf_meter_add(&builder->meter, 4 * GF_METER_VALUE);
    return (size_t)snprintf(to, GF_DOUBLE_TEXT_MAX, "%.*g", digits, number);
}

void gf_builder_add_number(struct gf_builder *builder, double number, int digits)
{
    char *to = gf_builder_reserve(builder, GF_DOUBLE_TEXT_MAX);

    builder->at += gf_builder_format_number(builder, to, number, digits);
}

bool gf_builder_add_top(struct gf_builder *builder)
{
    lua_State *L = builder->meter.L;
    int type = lua_type(L, -1);

    if (type == LUA_TSTRING)
        gf_builder_add(builder, gf_lualibs_check_bytes(L, -1));
    else if (type == LUA_TNUMBER)
        gf_builder_add_number(builder, lua_tonumber(L, -1), LUA_DIGITS);
    else
        return false;
    lua_pop(L, 1);
    gf_meter_add(&builder->meter, GF_METER_VALUE);
    return true;
}
