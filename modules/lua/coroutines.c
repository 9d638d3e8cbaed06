/* Coroutines inside a run.
 *
 * A run must know which coroutine is running, to raise its abort there. Switches must count as
 * work, because a short-lived coroutine never reaches its hook. And a script must not get hold of
 * the run's own thread, which later serves other scripts.
 */
#include "modules/lua/coroutines.h"

#include "modules/lua/internals.h"
#include "modules/lua/memory.h"
#include "modules/lua/run.h"

#define RESUME_ELEMENTS 32
#define SLOT_SIZE 16 /* of a value on a Lua stack */

/* Returns the status that keeps a coroutine from being resumed, or NULL. */
static const char *obstacle_of(lua_State *L, lua_State *coroutine)
{
    lua_Debug frame;

    if (coroutine == L)
        return "running";
    if (lua_status(coroutine) == LUA_YIELD)
        return NULL;
    if (lua_status(coroutine) != 0)
        return "dead";
    if (lua_getstack(coroutine, 0, &frame))
        return "normal";
    return lua_gettop(coroutine) == 0 ? "dead" : NULL;
}

static void arguments_move(struct gf_lua_run *run, lua_State *coroutine, int count)
{
    bool has_room;

    /* Nothing would catch a memory error of a suspended coroutine, so the limit is applied here. */
    if (!gf_lua_charge(run->lua, (size_t)count * SLOT_SIZE))
        gf_lua_throw(run->current);
    gf_lua_refund(run->lua, (size_t)count * SLOT_SIZE);
    run->lua->is_limited = false;
    has_room = lua_checkstack(coroutine, count);
    run->lua->is_limited = true;
    if (!has_room)
        luaL_error(run->current, "too many arguments to resume");
    lua_xmove(run->current, coroutine, count);
}

/* Replaces `count` arguments by the coroutine's results, or pushes an error and returns false. */
static bool resume(lua_State *L, lua_State *coroutine, int count)
{
    struct gf_lua_run *run = gf_lua_running(L);
    const char *obstacle;
    int status;

    /* With long strings about, even the few instructions before the first hook are slow. */
    gf_pace_step(&run->pace, lua_gethookcount(L) < RESUME_ELEMENTS ? UINT32_MAX : RESUME_ELEMENTS);
    obstacle = obstacle_of(L, coroutine);
    if (obstacle) {
        lua_pop(L, count);
        lua_pushfstring(L, "cannot resume %s coroutine", obstacle);
        return false;
    }
    arguments_move(run, coroutine, count);
    lua_setlevel(L, coroutine);
    lua_sethook(coroutine, lua_gethook(L), LUA_MASKCOUNT, lua_gethookcount(L));

    run->current = coroutine;
    status = lua_resume(coroutine, count);
    run->current = L;

    gf_lua_run_check(run);
    gf_lua_hook_within(L, lua_gethookcount(coroutine));
    if (status != 0 && status != LUA_YIELD) {
        lua_xmove(coroutine, L, 1);
        return false;
    }
    if (!lua_checkstack(L, lua_gettop(coroutine) + 1))
        luaL_error(L, "too many results to resume");
    lua_xmove(coroutine, L, lua_gettop(coroutine));
    return true;
}

static int coroutine_resume(lua_State *L)
{
    luaL_argcheck(L, lua_isthread(L, 1), 1, "coroutine expected");
    lua_pushboolean(L, resume(L, lua_tothread(L, 1), lua_gettop(L) - 1));
    lua_replace(L, 1);
    return lua_gettop(L);
}

static int wrapped_call(lua_State *L)
{
    if (resume(L, lua_tothread(L, lua_upvalueindex(1)), lua_gettop(L)))
        return lua_gettop(L);
    if (lua_isstring(L, 1)) {
        luaL_where(L, 1);
        lua_pushvalue(L, 1);
        lua_concat(L, 2);
    }
    return lua_error(L);
}

static int coroutine_wrap(lua_State *L)
{
    lua_State *coroutine;

    luaL_argcheck(L, lua_isfunction(L, 1) && !lua_iscfunction(L, 1), 1, "Lua function expected");
    coroutine = lua_newthread(L);
    lua_pushvalue(L, 1);
    lua_xmove(L, coroutine, 1);
    lua_pushcclosure(L, wrapped_call, 1);
    return 1;
}

static int coroutine_running(lua_State *L)
{
    if (L == gf_lua_running(L)->thread)
        lua_pushnil(L);
    else
        lua_pushthread(L);
    return 1;
}

void gf_lua_coroutines_open(lua_State *L)
{
    static const luaL_Reg functions[] = {
        {.name = "resume", .func = coroutine_resume},
        {.name = "running", .func = coroutine_running},
        {.name = "wrap", .func = coroutine_wrap},
        {0},
    };

    luaL_register(L, "coroutine", functions);
    lua_pop(L, 1);
}
