/* The standard functions that depend on the run or on the sandbox. */
#pragma once

#include <lua5.1/lua.h>

/* gf_lua_standard_open - put them into the open libraries, and add `os`. */
void gf_lua_standard_open(lua_State *L);
