/* The table `cjson` and its settings.
 *
 * The settings of the global cjson belong to the run (lualibs.h). Otherwise a script would change
 * the results of scripts that are paused, and of those that later happen to run on the same core.
 * A table from cjson.new has its own settings.
 */
#include "modules/lualibs/json.h"

#include "modules/lualibs/libraries.h"
#include "modules/lualibs/lualibs.h"

_Static_assert(GF_JSON_SETTINGS_COUNT == GF_LUALIBS_SETTINGS_COUNT, "a run holds all settings");

/* The first upvalue of a table's functions. */
struct instance {
    bool is_global;
    struct gf_lualibs_settings settings;
};

static const char *const on_off[] = {"off", "on", NULL};
static const char *const on_off_null[] = {"off", "on", "null", NULL};

static const int defaults[GF_JSON_SETTINGS_COUNT] = {
    [GF_JSON_SPARSE_RATIO] = 2,
    [GF_JSON_SPARSE_SAFE] = 10,
    [GF_JSON_ENCODE_DEPTH] = 1000,
    [GF_JSON_DECODE_DEPTH] = 1000,
    [GF_JSON_PRECISION] = 14,
    [GF_JSON_KEEP_BUFFER] = GF_JSON_ON,
    [GF_JSON_DECODE_INVALID] = GF_JSON_ON,
};

/* How a script changes each setting. */
static const struct setter {
    const char *function;     /* NULL: a further argument of the function above */
    const char *const *names; /* of a switch's values; NULL for a number */
    int min, max;
} setters[GF_JSON_SETTINGS_COUNT] = {
    [GF_JSON_SPARSE_CONVERT] = {.function = "encode_sparse_array", .names = on_off},
    [GF_JSON_SPARSE_RATIO] = {.max = INT_MAX},
    [GF_JSON_SPARSE_SAFE] = {.max = INT_MAX},
    [GF_JSON_ENCODE_DEPTH] = {.function = "encode_max_depth", .min = 1, .max = INT_MAX},
    [GF_JSON_DECODE_DEPTH] = {.function = "decode_max_depth", .min = 1, .max = INT_MAX},
    [GF_JSON_PRECISION] = {.function = "encode_number_precision", .min = 1, .max = 14},
    [GF_JSON_KEEP_BUFFER] = {.function = "encode_keep_buffer", .names = on_off},
    [GF_JSON_ENCODE_INVALID] = {.function = "encode_invalid_numbers", .names = on_off_null},
    [GF_JSON_DECODE_INVALID] = {.function = "decode_invalid_numbers", .names = on_off},
};

static int *settings_of(lua_State *L)
{
    struct instance *instance = lua_touserdata(L, lua_upvalueindex(1));
    struct gf_lualibs_settings *settings = gf_lualibs_context_of(L)->settings;

    if (!instance->is_global || !settings)
        settings = &instance->settings;
    if (!settings->is_filled) {
        memcpy(settings->values, defaults, sizeof(defaults));
        settings->is_filled = true;
    }
    return settings->values;
}

static int setting_check(lua_State *L, int argument, const struct setter *setter)
{
    int value;

    if (setter->names && lua_isboolean(L, argument))
        return lua_toboolean(L, argument);
    if (setter->names)
        return luaL_checkoption(L, argument, NULL, setter->names);
    value = luaL_checkint(L, argument);
    if (value >= setter->min && value <= setter->max)
        return value;
    lua_pushfstring(L, "expected integer between %d and %d", setter->min, setter->max);
    return luaL_argerror(L, 1, lua_tostring(L, -1)); /* Redis always names the first argument */
}

static void setting_push(lua_State *L, const struct setter *setter, int value)
{
    if (!setter->names)
        lua_pushinteger(L, value);
    else if (value == GF_JSON_AS_NULL)
        lua_pushstring(L, setter->names[value]);
    else
        lua_pushboolean(L, value);
}

/* Changes the settings whose arguments are not nil, and returns all of the function's settings.
 * The second upvalue is the index of the first one. */
static int json_configure(lua_State *L)
{
    int first = (int)lua_tointeger(L, lua_upvalueindex(2));
    int *settings = settings_of(L);
    int count = 1;

    while (first + count < GF_JSON_SETTINGS_COUNT && !setters[first + count].function)
        count++;
    luaL_argcheck(L, lua_gettop(L) <= count, count + 1, "found too many arguments");
    lua_settop(L, count);
    for (int argument = 1, index = first; argument <= count; argument++, index++) {
        if (!lua_isnil(L, argument))
            settings[index] = setting_check(L, argument, &setters[index]);
        setting_push(L, &setters[index], settings[index]);
    }
    return count;
}

static int json_encode(lua_State *L)
{
    luaL_argcheck(L, lua_gettop(L) == 1, 1, "expected 1 argument");
    gf_json_encode(L, settings_of(L));
    return 1;
}

static int json_decode(lua_State *L)
{
    luaL_argcheck(L, lua_gettop(L) == 1, 1, "expected 1 argument");
    gf_json_decode(L, settings_of(L));
    return 1;
}

static int json_new(lua_State *L);

/* Pushes an instance, and then its table. */
static void instance_push(lua_State *L, bool is_global)
{
    static const luaL_Reg functions[] = {
        {"encode", json_encode},
        {"decode", json_decode},
        {"new", json_new},
        {0},
    };
    struct instance *instance = lua_newuserdata(L, sizeof(*instance));

    *instance = (struct instance){.is_global = is_global};
    lua_newtable(L);
    lua_pushvalue(L, -2);
    luaL_openlib(L, NULL, functions, 1);
    for (int index = 0; index < GF_JSON_SETTINGS_COUNT; index++) {
        if (!setters[index].function)
            continue;
        lua_pushvalue(L, -2);
        lua_pushinteger(L, index);
        lua_pushcclosure(L, json_configure, 2);
        lua_setfield(L, -2, setters[index].function);
    }
    lua_pushlightuserdata(L, NULL);
    lua_setfield(L, -2, "null");
    lua_pushliteral(L, "cjson");
    lua_setfield(L, -2, "_NAME");
    lua_pushliteral(L, "2.1.0");
    lua_setfield(L, -2, "_VERSION");
}

static int json_new(lua_State *L)
{
    instance_push(L, false);
    return 1;
}

void gf_lualibs_open_json(lua_State *L)
{
    instance_push(L, true);
    lua_setglobal(L, "cjson");
}
