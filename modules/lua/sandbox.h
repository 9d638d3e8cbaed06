/* What scripts, functions and loading libraries can see: three read-only tables of globals. */
#pragma once

#include "modules/lua/state.h"

/* gf_lua_sandbox_open - make the globals of a new interpreter. */
void gf_lua_sandbox_open(struct gf_lua *lua);
