/* unpack and the library `table` except sort, with loops that pause.
 *
 * The memory limit does not bound these loops. A table of 31 elements can have the length 2^30,
 * and table.insert accepts the position -2^31.
 */
#include "modules/lualibs/builder.h"
#include "modules/lualibs/convert.h"
#include "modules/lualibs/libraries.h"

#define TABLE 1    /* the first argument of every function here */
#define CALLBACK 2 /* the second argument of foreach and foreachi */

static int check_length(lua_State *L)
{
    luaL_checktype(L, TABLE, LUA_TTABLE);
    return (int)lua_objlen(L, TABLE);
}

/* The original counts the results in an int, and crashes if that overflows. */
static int base_unpack(lua_State *L)
{
    int length = check_length(L);
    int first = luaL_optint(L, 2, 1);
    int64_t count = (int64_t)luaL_optint(L, 3, length) - first + 1;

    if (count <= 0)
        return 0;
    if (count > LUAI_MAXCSTACK || !lua_checkstack(L, (int)count))
        return luaL_error(L, "too many results to unpack");
    gf_meter_add(&(struct gf_meter){.L = L}, count * GF_METER_VALUE);
    for (int i = 0; i < count; i++)
        lua_rawgeti(L, TABLE, first + i);
    return (int)count;
}

static int table_concat(lua_State *L)
{
    struct gf_bytes separator = lua_isnoneornil(L, 2) ? GF_BYTES("") : gf_lualibs_check_bytes(L, 2);
    int length = check_length(L);
    int first = luaL_optint(L, 3, 1);
    int last = luaL_optint(L, 4, length);
    struct gf_builder result;

    gf_builder_init(&result, L);
    for (int64_t i = first; i <= last; i++) {
        lua_rawgeti(L, TABLE, (int)i);
        if (!gf_builder_add_top(&result))
            return luaL_error(L, "invalid value (%s) at index %d in table for 'concat'",
                              luaL_typename(L, -1), (int)i);
        if (i < last)
            gf_builder_add(&result, separator);
    }
    gf_builder_push(&result);
    return 1;
}

/* Moves a gap from one index to another, by shifting the elements between them. */
static void gap_move(lua_State *L, int from, int to)
{
    struct gf_meter meter = {.L = L};
    int step = from < to ? 1 : -1;

    for (int gap = from; gap != to; gap += step) {
        lua_rawgeti(L, TABLE, gap + step);
        lua_rawseti(L, TABLE, gap);
        gf_meter_add(&meter, GF_METER_VALUE / 2);
    }
}

static int table_insert(lua_State *L)
{
    int end = check_length(L) + 1;
    int count = lua_gettop(L);
    int position = count == 3 ? luaL_checkint(L, 2) : end;

    if (count != 2 && count != 3)
        return luaL_error(L, "wrong number of arguments to 'insert'");
    if (position < end)
        gap_move(L, end, position);
    lua_rawseti(L, TABLE, position);
    return 0;
}

static int table_remove(lua_State *L)
{
    int length = check_length(L);
    int position = luaL_optint(L, 2, length);

    if (position < 1 || position > length)
        return 0;
    lua_rawgeti(L, TABLE, position);
    gap_move(L, position, length);
    lua_pushnil(L);
    lua_rawseti(L, TABLE, length);
    return 1;
}

static int table_maxn(lua_State *L)
{
    struct gf_meter meter = {.L = L};
    double highest = 0;

    luaL_checktype(L, TABLE, LUA_TTABLE);
    for (lua_pushnil(L); lua_next(L, TABLE); lua_pop(L, 1)) {
        if (lua_type(L, -2) == LUA_TNUMBER && lua_tonumber(L, -2) > highest)
            highest = lua_tonumber(L, -2);
        gf_meter_add(&meter, GF_METER_VALUE);
    }
    lua_pushnumber(L, highest);
    return 1;
}

static int callback_counted(lua_State *L)
{
    gf_meter_flush(&(struct gf_meter){.L = L, .ticks = GF_METER_VALUE});
    lua_pushvalue(L, lua_upvalueindex(1));
    lua_insert(L, 1);
    lua_call(L, lua_gettop(L) - 1, 1);
    return 1;
}

/* A loop pauses in its callback. The count hook sees to that, unless the callback is in C. */
static int guard_callback(lua_State *L)
{
    if (lua_iscfunction(L, CALLBACK)) {
        lua_settop(L, CALLBACK);
        lua_pushcclosure(L, callback_counted, 1);
    }
    return gf_lualibs_call_original(L);
}

void gf_lualibs_open_tables(lua_State *L)
{
    static const luaL_Reg functions[] = {
        {"concat", table_concat},
        {"insert", table_insert},
        {"remove", table_remove},
        {"maxn", table_maxn},
        {0},
    };

    lua_register(L, "unpack", base_unpack);
    luaL_register(L, "table", functions);
    gf_lualibs_guard(L, "foreach", guard_callback);
    gf_lualibs_guard(L, "foreachi", guard_callback);
}
