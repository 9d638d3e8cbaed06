/* The life of a run: its Lua thread, its pauses, and its abort.
 *
 *   acquire --> protect --> [ Lua ... leave --> the host --> enter ... Lua ] --> release
 *
 * Between leave and enter, other runs may use the interpreter.
 */
#pragma once

#include "modules/lua/state.h"

struct gf_lua_run *gf_lua_run_acquire(struct gf_lua *lua, struct gf_lua_host *host);
/* gf_lua_run_release - may pause, to collect the garbage of a run that used much memory. */
void gf_lua_run_release(struct gf_lua_run *run);
/* gf_lua_run_free_idle - before the interpreter is closed. */
void gf_lua_run_free_idle(struct gf_lua *lua);

/* gf_lua_run_protect - call `body` on the run's thread, under the memory limit and the hook.
 *
 * Returns    the status of lua_pcall, with the error on the stack; LUA_ERRRUN after an abort
 */
int gf_lua_run_protect(struct gf_lua_run *run, void (*body)(struct gf_lua_run *run, void *context),
                       void *context);

/* gf_lua_run_set_arguments - pop two tables, which become KEYS and ARGV whenever this run runs. */
void gf_lua_run_set_arguments(struct gf_lua_run *run);

/* gf_lua_run_leave, gf_lua_run_enter - around every callback of the host. Both raise the abort. */
void gf_lua_run_leave(struct gf_lua_run *run);
void gf_lua_run_enter(struct gf_lua_run *run);

/* gf_lua_run_check - raise the abort, if the host has asked for it. */
void gf_lua_run_check(struct gf_lua_run *run);

/* gf_lua_run_collect - free all garbage, with pauses. */
void gf_lua_run_collect(struct gf_lua_run *run);
