/* Lua's strings and numbers as C values. */
#pragma once

#include <lua5.1/lauxlib.h>

#include "core/bytes.h"

/* gf_lualibs_check_bytes - the string or number at `index`; raises an error for other types. A zero
 * byte follows the view, which is valid while the value stays on the stack. */
static inline struct gf_bytes gf_lualibs_check_bytes(lua_State *L, int index)
{
    size_t size;
    const char *data = luaL_checklstring(L, index, &size);

    return (struct gf_bytes){.data = data, .size = size};
}

/* Casts that are defined for all numbers. Out of range, they give what Redis gives on x86-64. */
static inline int64_t gf_lualibs_to_i64(double number)
{
    return number >= -0x1p63 && number < 0x1p63 ? (int64_t)number : INT64_MIN;
}

static inline uint64_t gf_lualibs_to_u64(double number)
{
    if (number >= 0x1p63)
        return number < 0x1p64 ? (uint64_t)number : 0;
    return (uint64_t)gf_lualibs_to_i64(number);
}

/* gf_lualibs_array_index - the key at `index` if it is an integer from 1 to INT_MAX, or else 0. */
static inline int gf_lualibs_array_index(lua_State *L, int index)
{
    double key = lua_type(L, index) == LUA_TNUMBER ? lua_tonumber(L, index) : 0;

    return key >= 1 && key <= INT_MAX && key == (int)key ? (int)key : 0;
}

/* gf_lualibs_float_bits - the IEEE 754 form of a number in `size` bytes, 4 or 8. */
static inline uint64_t gf_lualibs_float_bits(double number, size_t size)
{
    float single = (float)number;
    uint32_t single_bits;
    uint64_t bits;

    memcpy(&single_bits, &single, sizeof(single));
    memcpy(&bits, &number, sizeof(number));
    return size == sizeof(single) ? single_bits : bits;
}

/* gf_lualibs_float_of - the reverse. */
static inline double gf_lualibs_float_of(uint64_t bits, size_t size)
{
    uint32_t single_bits = (uint32_t)bits;
    float single;
    double number;

    memcpy(&single, &single_bits, sizeof(single));
    memcpy(&number, &bits, sizeof(number));
    return size == sizeof(single) ? single : number;
}
