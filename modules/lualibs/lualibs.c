/* The list of libraries. */
#include "modules/lualibs/lualibs.h"

#include "modules/lualibs/bit.h"

void gf_lualibs_open(lua_State *L)
{
    int top = lua_gettop(L);

    gf_lualibs_open_bit(L);
    lua_settop(L, top);
}
