/* Compiled code: from a text to a Lua function, and the server's references to such functions. */
#pragma once

#include "modules/lua/state.h"

/* gf_lua_load_text - luaL_loadbuffer that never takes bytecode. Inside a run it may pause. */
int gf_lua_load_text(lua_State *L, struct gf_bytes text, const char *name);

/* gf_lua_code_create - pop a function and keep it. Copies the texts. May raise a memory error. */
struct gf_lua_code *gf_lua_code_create(lua_State *L, struct gf_bytes name,
                                       struct gf_bytes description);
