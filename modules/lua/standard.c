/* The standard functions that depend on the run or on the sandbox. */
#include "modules/lua/standard.h"

#include <math.h>

#include "modules/lua/code.h"
#include "modules/lua/internals.h"
#include "modules/lua/run.h"

/* The generator of POSIX's lrand48. After math.randomseed it gives the same numbers as Redis. */
#define RAND48_FACTOR 0x5deece66du
#define RAND48_ADDEND 0xbu
#define RAND48_SEED_LOW 0x330eu

/* As in Redis, pcall turns an error table into its text. */
static int base_pcall(lua_State *L)
{
    int count = lua_gettop(L);

    lua_pushboolean(L, true);
    lua_insert(L, 1);
    if (count == 0)
        lua_pushboolean(L, true); /* Redis answers "attempt to call a boolean value" */
    if (lua_pcall(L, lua_gettop(L) - 2, LUA_MULTRET, 0) == 0)
        return lua_gettop(L);

    gf_lua_run_check(gf_lua_running(L));
    if (lua_istable(L, 2)) {
        lua_getfield(L, 2, "err");
        lua_remove(L, lua_isstring(L, 3) ? 2 : 3);
    }
    lua_pushboolean(L, false);
    lua_replace(L, 1);
    return 2;
}

static int base_setmetatable(lua_State *L)
{
    luaL_checktype(L, 1, LUA_TTABLE);
    luaL_argcheck(L, lua_isnil(L, 2) || lua_istable(L, 2), 2, "nil or table expected");
    if (gf_lua_is_read_only(lua_topointer(L, 1))) {
        lua_pushliteral(L, GF_LUA_READ_ONLY_ERROR);
        return lua_error(L);
    }
    if (luaL_getmetafield(L, 1, "__metatable"))
        return luaL_error(L, "cannot change a protected metatable");
    lua_settop(L, 2);
    lua_setmetatable(L, 1);
    return 1;
}

static int load_fail(lua_State *L)
{
    lua_pushnil(L);
    lua_insert(L, -2);
    return 2;
}

static int load_text(lua_State *L, struct gf_bytes text, const char *name)
{
    struct gf_lua_run *run = gf_lua_running(L);

    if (gf_lua_load_text(L, text, name) != 0)
        return load_fail(L);
    if (!run->is_script) {
        lua_rawgeti(L, LUA_REGISTRYINDEX, run->lua->function_globals_ref);
        lua_setfenv(L, -2);
    }
    return 1;
}

static int base_loadstring(lua_State *L)
{
    const char *text = luaL_checkstring(L, 1);

    return load_text(L, gf_lua_to_bytes(L, 1), luaL_optstring(L, 2, text));
}

/* The whole text is read first, so that no code of the script runs inside the parser. */
static int base_load(lua_State *L)
{
    const char *name = luaL_optstring(L, 2, "=(load)");
    luaL_Buffer text;

    luaL_checktype(L, 1, LUA_TFUNCTION);
    luaL_buffinit(L, &text);
    for (;;) {
        lua_pushvalue(L, 1);
        if (lua_pcall(L, 0, 1, 0) != 0)
            return load_fail(L);
        if (!lua_isnil(L, -1) && !lua_isstring(L, -1)) {
            luaL_where(L, 1);
            lua_pushliteral(L, "reader function must return a string");
            lua_concat(L, 2);
            return load_fail(L);
        }
        if (gf_lua_to_bytes(L, -1).size == 0)
            break;
        luaL_addvalue(&text);
        gf_pace_step(&gf_lua_running(L)->pace, 1);
    }
    lua_pop(L, 1);
    luaL_pushresult(&text);
    return load_text(L, gf_lua_to_bytes(L, -1), name);
}

/* All runs share the collector, so a script can neither stop nor tune it. */
static int base_collectgarbage(lua_State *L)
{
    enum { COLLECT, COUNT, STEP, SETPAUSE, SETSTEPMUL };
    static const char *const options[] = {
        "collect", "count", "step", "setpause", "setstepmul", "stop", "restart", NULL,
    };
    struct gf_lua_run *run = gf_lua_running(L);
    int option = luaL_checkoption(L, 1, "collect", options);
    lua_Integer steps = luaL_optinteger(L, 2, 0);
    bool has_finished;

    switch (option) {
    case COLLECT:
        gf_lua_run_collect(run);
        lua_pushinteger(L, 0);
        break;
    case COUNT:
        lua_pushnumber(L, (lua_Number)run->lua->size / 1024);
        break;
    case STEP:
        do {
            gf_pace_step(&run->pace, GF_LUA_COLLECTOR_STEP_ELEMENTS);
            has_finished = gf_lua_collector_step(L);
        } while (!has_finished && steps > 0 && --steps > 0);
        lua_pushboolean(L, has_finished);
        break;
    case SETPAUSE:
        lua_pushinteger(L, LUAI_GCPAUSE);
        break;
    case SETSTEPMUL:
        lua_pushinteger(L, LUAI_GCMUL);
        break;
    default:
        lua_pushinteger(L, 0);
    }
    return 1;
}

/* Returns a number from 0 up to, but not including, 1. */
static double random_next(struct gf_lua_run *run)
{
    run->random = run->random * RAND48_FACTOR + RAND48_ADDEND;
    return (double)((run->random >> 17 & INT32_MAX) % INT32_MAX) / INT32_MAX;
}

static int math_random(lua_State *L)
{
    double fraction = random_next(gf_lua_running(L));
    int count = lua_gettop(L);
    double low, high;

    if (count == 0) {
        lua_pushnumber(L, fraction);
        return 1;
    }
    if (count > 2)
        return luaL_error(L, "wrong number of arguments");
    low = count == 2 ? luaL_checkint(L, 1) : 1;
    high = luaL_checkint(L, count);
    luaL_argcheck(L, low <= high, count, "interval is empty");
    lua_pushnumber(L, low + floor(fraction * (high - low + 1)));
    return 1;
}

static int math_randomseed(lua_State *L)
{
    gf_lua_running(L)->random = (uint64_t)(uint32_t)luaL_checkint(L, 1) << 16 | RAND48_SEED_LOW;
    return 0;
}

static int os_clock(lua_State *L)
{
    struct gf_lua_run *run = gf_lua_running(L);
    uint64_t now_ns;

    gf_lua_run_leave(run);
    now_ns = run->host->clock_ns(run->host);
    gf_lua_run_enter(run);
    lua_pushnumber(L, (lua_Number)now_ns / 1e9);
    return 1;
}

void gf_lua_standard_open(lua_State *L)
{
    static const luaL_Reg base[] = {
        {.name = "collectgarbage", .func = base_collectgarbage},
        {.name = "load", .func = base_load},
        {.name = "loadstring", .func = base_loadstring},
        {.name = "pcall", .func = base_pcall},
        {.name = "setmetatable", .func = base_setmetatable},
        {0},
    };
    static const luaL_Reg math[] = {
        {.name = "random", .func = math_random},
        {.name = "randomseed", .func = math_randomseed},
        {0},
    };
    static const luaL_Reg os[] = {{.name = "clock", .func = os_clock}, {0}};

    luaL_register(L, "_G", base);
    luaL_register(L, "math", math);
    luaL_register(L, "os", os);
    lua_pop(L, 3);
}
