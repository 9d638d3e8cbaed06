/* The list of libraries. */
#include "modules/lualibs/lualibs.h"

#include "modules/lualibs/libraries.h"

void gf_lualibs_open(lua_State *L)
{
    int top = lua_gettop(L);

    luaL_checkstack(L, LUA_MINSTACK, "opening libraries");
    gf_lualibs_open_bit(L);
    gf_lualibs_open_json(L);
    gf_lualibs_open_msgpack(L);
    gf_lualibs_open_numbers(L);
    gf_lualibs_open_string_copy(L);
    gf_lualibs_open_string_format(L);
    gf_lualibs_open_string_search(L);
    gf_lualibs_open_struct(L);
    gf_lualibs_open_table_sort(L);
    gf_lualibs_open_tables(L);
    lua_settop(L, top);
}
