/* The library `bit`: LuaBitOp, with a guard for bit.tohex. */
#include "modules/lualibs/bit.h"

#include <stdint.h>
#include <string.h>

#include <lua5.1/lua-bitop.h>

/* The 32 bits that LuaBitOp makes of a number: the addition moves them to the mantissa's end. */
static int32_t bits_of(double number)
{
    double shifted = number + 0x1.8p52;
    uint64_t bits;

    memcpy(&bits, &shifted, sizeof(bits));
    return (int32_t)bits;
}

/* The original negates a negative number of digits. It crashes if that overflows. */
static int bit_tohex(lua_State *L)
{
    if (bits_of(lua_tonumber(L, 2)) == INT32_MIN) {
        lua_pushinteger(L, -INT32_MAX);
        lua_replace(L, 2);
    }
    return lua_tocfunction(L, lua_upvalueindex(1))(L);
}

void gf_lualibs_open_bit(lua_State *L)
{
    lua_pushcfunction(L, luaopen_bit);
    lua_call(L, 0, 1);
    lua_getfield(L, -1, "tohex");
    lua_pushcclosure(L, bit_tohex, 1);
    lua_setfield(L, -2, "tohex");
}
