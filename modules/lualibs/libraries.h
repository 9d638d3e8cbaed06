/* What the files of this room add to an interpreter. Each function may leave values on the stack.
 */
#pragma once

#include <lua5.1/lauxlib.h>

void gf_lualibs_open_bit(lua_State *L);
void gf_lualibs_open_json(lua_State *L);
void gf_lualibs_open_msgpack(lua_State *L);
void gf_lualibs_open_numbers(lua_State *L);
void gf_lualibs_open_string_copy(lua_State *L);
void gf_lualibs_open_string_format(lua_State *L);
void gf_lualibs_open_string_search(lua_State *L);
void gf_lualibs_open_struct(lua_State *L);
void gf_lualibs_open_table_sort(lua_State *L);
void gf_lualibs_open_tables(lua_State *L);

/* gf_lualibs_guard - put `guard` in the place of a function of the table on top of the stack. The
 * original must be a C function without upvalues. */
static inline void gf_lualibs_guard(lua_State *L, const char *name, lua_CFunction guard)
{
    lua_getfield(L, -1, name);
    lua_pushcclosure(L, guard, 1);
    lua_setfield(L, -2, name);
}

/* gf_lualibs_call_original - called by a guard. The original runs in the guard's call frame, so its
 * errors still name the function and the script's line. */
static inline int gf_lualibs_call_original(lua_State *L)
{
    return lua_tocfunction(L, lua_upvalueindex(1))(L);
}
