/* The interpreter's memory: its account, its limit, and garbage collection in steps. */
#pragma once

#include "modules/lua/state.h"

/* gf_lua_allocate - the lua_Alloc of an interpreter. */
void *gf_lua_allocate(void *context, void *block, size_t old_size, size_t size);

/* gf_lua_charge - add `size` bytes to the account. Returns false if the limit forbids it. */
bool gf_lua_charge(struct gf_lua *lua, size_t size);

/* gf_lua_collect_all - free all garbage. No run is running; others may run when `pace` pauses. */
void gf_lua_collect_all(struct gf_lua *lua, struct gf_pace *pace);

/* gf_lua_largest_size - of any block in use, within a factor of two; 0 if none is large. */
size_t gf_lua_largest_size(const struct gf_lua *lua);
