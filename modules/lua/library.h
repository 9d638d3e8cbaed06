/* Libraries of functions. */
#pragma once

#include <lua5.1/lua.h>

/* gf_lua_register_function - redis.register_function. */
int gf_lua_register_function(lua_State *L);
