/* The table `redis`, which scripts also know as `server`. */
#pragma once

#include <lua5.1/lua.h>

/* Each of these has all fields of the one before it. */
enum gf_lua_api { GF_LUA_API_LIBRARY, GF_LUA_API_FUNCTION, GF_LUA_API_SCRIPT };

/* gf_lua_api_push - a new table with the functions and constants. */
void gf_lua_api_push(lua_State *L, enum gf_lua_api api);
