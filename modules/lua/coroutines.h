/* Coroutines inside a run. */
#pragma once

#include <lua5.1/lua.h>

/* gf_lua_coroutines_open - replace resume, wrap and running in the open library `coroutine`. */
void gf_lua_coroutines_open(lua_State *L);
