/* An interpreter with modules/lualibs, but without a sandbox or a count hook. */
#include "support/lualibs_fixture.h"

#include <stdlib.h>

#include <lua5.1/lauxlib.h>
#include <lua5.1/lualib.h>

#include "core/assert.h"
#include "core/list.h"

#define PAUSE_ELEMENTS 64
#define POSITION "s:1: " /* that errors of the script begin with */

static const char prelude[] =
    "original = {} "
    "for _, library in ipairs{_G, string, table} do "
    "  for name, f in pairs(library) do original[name] = f end "
    "end "
    "local function text(value) "
    "  if value == cjson.null then return 'null' end "
    "  if type(value) ~= 'table' then return tostring(value) end "
    "  local fields = {} "
    "  for k, v in pairs(value) do fields[#fields + 1] = text(k) .. '=' .. text(v) end "
    "  original.sort(fields) "
    "  return '{' .. original.concat(fields, ',') .. '}' "
    "end "
    "function show(...) "
    "  local values = {...} "
    "  for i = 1, select('#', ...) do values[i] = text(values[i]) end "
    "  return original.concat(values, ' ') "
    "end "
    "function hex(bytes) "
    "  return (bytes:gsub('.', function(byte) return bit.tohex(byte:byte(), 2) end)) "
    "end "
    "local function drain(iterator) "
    "  local all = {} "
    "  repeat all[#all + 1] = show(iterator()) until all[#all] == '' "
    "  return all "
    "end "
    "local function outcome(name, f, first, ...) "
    "  if name == 'gmatch' then return show(pcall(drain, f(first, ...))) end "
    "  if type(first) == 'table' then first = {original.unpack(first)} end "
    "  return show(pcall(f, first, ...)) .. ' / ' .. show(first) "
    "end "
    "function agree(name, ...) "
    "  local ours = outcome(name, string[name] or table[name] or _G[name], ...) "
    "  if original.find(ours, '^false killed') then error('killed', 0) end "
    "  local theirs = outcome(name, original[name], ...) "
    "  if ours ~= theirs then error(show(name, ...) .. ': ' .. ours .. ', not ' .. theirs, 0) end "
    "end";

static void *fixture_alloc(void *context, void *block, size_t old_size, size_t size)
{
    struct lualibs_fixture *fixture = context;

    if (size > old_size && fixture->memory_used + (size - old_size) > fixture->memory_limit)
        return NULL;
    fixture->memory_used += size - old_size;
    if (size > 0)
        return realloc(block, size);
    free(block);
    return NULL;
}

static void fixture_pause(struct gf_pace *pace)
{
    struct lualibs_fixture *fixture = gf_container(pace, struct lualibs_fixture, pace);
    struct gf_lualibs_context paused = fixture->context;

    pace->left = PAUSE_ELEMENTS;
    if (++fixture->pauses > fixture->pauses_limit) {
        lua_pushliteral(fixture->L, "killed");
        lua_error(fixture->L);
    }
    if (fixture->meanwhile) {
        lua_State *other = lua_newthread(fixture->L);
        struct gf_lualibs_settings settings = {0};

        fixture->context = (struct gf_lualibs_context){.settings = &settings};
        GF_ASSERT(luaL_dostring(other, fixture->meanwhile) == 0);
        fixture->context = paused;
        lua_pop(fixture->L, 1);
    }
}

void lualibs_fixture_init(struct lualibs_fixture *fixture)
{
    const lua_CFunction libraries[] = {luaopen_base, luaopen_table, luaopen_string, luaopen_math};

    *fixture = (struct lualibs_fixture){.memory_limit = 128 << 20, .pauses_limit = UINT32_MAX};
    fixture->L = lua_newstate(fixture_alloc, fixture);
    for (size_t i = 0; i < GF_COUNT(libraries); i++)
        GF_ASSERT(lua_cpcall(fixture->L, libraries[i], NULL) == 0);
    GF_ASSERT(luaL_dostring(fixture->L, prelude) == 0);
    gf_lualibs_open(fixture->L);
}

void lualibs_fixture_deinit(struct lualibs_fixture *fixture)
{
    lua_close(fixture->L);
    GF_ASSERT(fixture->memory_used == 0);
}

const char *lualibs_fixture_run(struct lualibs_fixture *fixture, const char *script,
                                struct gf_bytes input)
{
    struct gf_lualibs_settings settings = {0};
    lua_State *L = fixture->L;
    const char *text;

    fixture->pauses = 0;
    fixture->pace = (struct gf_pace){.left = PAUSE_ELEMENTS, .pause = fixture_pause};
    fixture->context = (struct gf_lualibs_context){.pace = &fixture->pace, .settings = &settings};
    lua_settop(L, 0);
    lua_getglobal(L, "show");
    if (luaL_loadbuffer(L, script, strlen(script), "=s") == 0) {
        lua_pushlstring(L, input.size > 0 ? input.data : "", input.size);
        if (lua_pcall(L, 1, LUA_MULTRET, 0) == 0)
            lua_call(L, lua_gettop(L) - 1, 1);
    }
    fixture->context = (struct gf_lualibs_context){0};
    text = lua_tostring(L, -1);
    return strncmp(text, POSITION, strlen(POSITION)) == 0 ? text + strlen(POSITION) : text;
}
