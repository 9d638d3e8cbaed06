/* The library `bit`: LuaBitOp, with a guard for bit.tohex. */
#include <lua5.1/lauxlib.h>
#include <lua5.1/lua-bitop.h>

#include "modules/lualibs/convert.h"
#include "modules/lualibs/libraries.h"

/* The 32 bits that LuaBitOp makes of a number: the addition moves them to the mantissa's end. */
static int32_t bits_of(double number)
{
    return (int32_t)gf_lualibs_float_bits(number + 0x1.8p52, sizeof(double));
}

/* The original negates a negative number of digits. It crashes if that overflows. */
static int bit_tohex(lua_State *L)
{
    if (bits_of(lua_tonumber(L, 2)) == INT32_MIN) {
        lua_pushinteger(L, -INT32_MAX);
        lua_replace(L, 2);
    }
    return gf_lualibs_call_original(L);
}

void gf_lualibs_open_bit(lua_State *L)
{
    lua_pushcfunction(L, luaopen_bit);
    lua_call(L, 0, 1);
    gf_lualibs_guard(L, "tohex", bit_tohex);
}
