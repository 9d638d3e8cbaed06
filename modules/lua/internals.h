/* What the server needs from Lua 5.1.5 and its public API does not offer. */
#pragma once

#include <stdbool.h>

#include <lua5.1/lua.h>

#include "core/pace.h"

#define GF_LUA_READ_ONLY_ERROR "Attempt to modify a readonly table"
#define GF_LUA_COLLECTOR_STEP_ELEMENTS 64 /* what a step of the collector counts for in a pace */

/* gf_lua_internals_check - panics unless the linked library is laid out as layout.h says. */
void gf_lua_internals_check(lua_State *L);

/* gf_lua_set_read_only - every assignment to a read-only table raises an error, raw or not.
 *
 * table      from lua_topointer
 */
void gf_lua_set_read_only(const void *table, bool is_read_only);
bool gf_lua_is_read_only(const void *table);

/* gf_lua_throw - raise "not enough memory". Unlike lua_error it calls no handler of xpcall. */
_Noreturn void gf_lua_throw(lua_State *L);

/* gf_lua_collector_step - the collector's smallest step. Returns true at the end of a cycle. */
bool gf_lua_collector_step(lua_State *L);

/* gf_lua_hook_within - from now on, call the thread's hook at least every `count` instructions. */
void gf_lua_hook_within(lua_State *L, int count);

/* gf_lua_hook_count_for - a suitable count if a single instruction may touch `size` bytes. */
int gf_lua_hook_count_for(size_t size);

/* gf_lua_after_work - one operation has handled `size` bytes without a pause. If they are many, the
 * run offers a pause at its next instruction, or at the next step of a loop in C. */
void gf_lua_after_work(lua_State *L, size_t size);

/* gf_lua_set_comparison_pace - what comparisons of strings on this core step; or NULL. */
void gf_lua_set_comparison_pace(struct gf_pace *pace);
