/* The globals. Every table that can be reached from them is read-only, so a script leaves nothing
 * behind for the next one. */
#include "modules/lua/sandbox.h"

#include <lua5.1/lualib.h>

#include "modules/lua/api.h"
#include "modules/lua/coroutines.h"
#include "modules/lua/internals.h"
#include "modules/lua/library.h"
#include "modules/lua/standard.h"

/* What is not listed does not exist. newproxy would let a finalizer run inside another script.
 * getfenv and setfenv would let a script change the globals of others. */
static const char *const allowed[] = {
    "_VERSION", "assert",       "bit",          "cjson",  "cmsgpack", "collectgarbage", "coroutine",
    "error",    "gcinfo",       "getmetatable", "ipairs", "load",     "loadstring",     "math",
    "next",     "os",           "pairs",        "pcall",  "rawequal", "rawget",         "rawset",
    "select",   "setmetatable", "string",       "struct", "table",    "tonumber",       "tostring",
    "type",     "unpack",       "xpcall",
};

static void libraries_open(lua_State *L)
{
    static const lua_CFunction openers[] = {luaopen_base, luaopen_table, luaopen_string,
                                            luaopen_math};

    for (size_t i = 0; i < GF_COUNT(openers); i++) {
        lua_pushcfunction(L, openers[i]);
        lua_call(L, 0, 0);
    }
    gf_lualibs_open(L);
    gf_lua_standard_open(L);
    gf_lua_coroutines_open(L);
}

/* Makes every table read-only that the value on top leads to, metatables included. */
static void freeze(lua_State *L)
{
    luaL_checkstack(L, 3, "sandbox");
    if (lua_istable(L, -1)) {
        if (gf_lua_is_read_only(lua_topointer(L, -1)))
            return;
        gf_lua_set_read_only(lua_topointer(L, -1), true);
        for (lua_pushnil(L); lua_next(L, -2); lua_pop(L, 1))
            freeze(L);
    }
    if (lua_getmetatable(L, -1)) {
        freeze(L);
        lua_pop(L, 1);
    }
}

static int missing_index(lua_State *L)
{
    if (lua_gettop(L) != 2)
        return luaL_error(L, "Wrong number of arguments to luaProtectedTableError");
    if (!lua_isstring(L, 2))
        return luaL_error(L,
                          "Second argument to luaProtectedTableError must be a string or number");
    return luaL_error(L, "Script attempted to access nonexistent global variable '%s'",
                      lua_tostring(L, 2));
}

/* Makes it an error to read a missing field of the table on top. */
static void missing_forbid(lua_State *L)
{
    lua_createtable(L, 0, 1);
    lua_pushcfunction(L, missing_index);
    lua_setfield(L, -2, "__index");
    lua_setmetatable(L, -2);
}

static void globals_push(lua_State *L)
{
    lua_newtable(L);
    for (size_t i = 0; i < GF_COUNT(allowed); i++) {
        lua_getglobal(L, allowed[i]);
        lua_setfield(L, -2, allowed[i]);
    }
    lua_pushvalue(L, -1);
    lua_setfield(L, -2, "_G");
}

/* Pops the table `redis` into the globals below it, and locks them. */
static void globals_finish(lua_State *L)
{
    lua_pushvalue(L, -1);
    lua_setfield(L, -3, "server");
    lua_setfield(L, -2, "redis");
    missing_forbid(L);
    freeze(L);
}

void gf_lua_sandbox_open(struct gf_lua *lua)
{
    lua_State *L = lua->main;

    libraries_open(L);

    lua_newtable(L);
    gf_lua_api_push(L, GF_LUA_API_LIBRARY);
    lua_pushcfunction(L, gf_lua_register_function);
    lua_setfield(L, -2, "register_function");
    missing_forbid(L);
    globals_finish(L);
    lua->library_globals_ref = luaL_ref(L, LUA_REGISTRYINDEX);

    globals_push(L);
    gf_lua_api_push(L, GF_LUA_API_FUNCTION);
    globals_finish(L);
    lua->function_globals_ref = luaL_ref(L, LUA_REGISTRYINDEX);

    globals_push(L);
    lua_pushboolean(L, false);
    lua_setfield(L, -2, "KEYS");
    lua_pushboolean(L, false);
    lua_setfield(L, -2, "ARGV");
    gf_lua_api_push(L, GF_LUA_API_SCRIPT);
    globals_finish(L);
    lua->globals = lua_topointer(L, -1);
    lua_replace(L, LUA_GLOBALSINDEX);
}
