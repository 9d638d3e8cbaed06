/* Libraries of functions: running the body of FUNCTION LOAD, and redis.register_function.
 *
 * A library's environment is an empty read-only table. While the library loads, the table leads to
 * globals that hold only `redis`. Afterwards it leads to the whole sandbox.
 */
#include "modules/lua/library.h"

#include <ctype.h>

#include "core/alloc.h"
#include "modules/lua/code.h"
#include "modules/lua/errors.h"
#include "modules/lua/internals.h"
#include "modules/lua/run.h"
#include "modules/lua/shebang.h"

/* The stack of redis.register_function, in either form of the call. */
enum { STACK_NAME = 1, STACK_CALLBACK, STACK_DESCRIPTION, STACK_NAMED };

struct loading {
    struct gf_bytes text;
    bool is_compiled;
};

static void require(lua_State *L, bool condition, const char *error)
{
    if (!condition)
        gf_lua_error_raise(L, error);
}

/* Pops a list of flags. */
static uint32_t flags_pop(lua_State *L)
{
    uint32_t flags = 0;

    require(L, lua_istable(L, -1),
            "ERR flags argument to redis.register_function must be a table representing function "
            "flags");
    for (int i = 1;; i++) {
        uint32_t flag;

        lua_rawgeti(L, -1, i);
        if (lua_isnil(L, -1))
            break;
        flag = gf_lua_flag_find(gf_lua_to_bytes(L, -1), true);
        require(L, flag != 0, "ERR unknown flag given");
        flags |= flag;
        lua_pop(L, 1);
        gf_pace_step(&gf_lua_running(L)->pace, 1);
    }
    lua_pop(L, 2);
    return flags;
}

/* Pops the value of one named argument into its place. */
static void named_pop(lua_State *L, struct gf_bytes key, uint32_t *flags)
{
    if (gf_bytes_is(key, "function_name")) {
        require(L, lua_isstring(L, -1),
                "ERR function_name argument given to redis.register_function must be a string");
        lua_replace(L, STACK_NAME);
    } else if (gf_bytes_is(key, "description")) {
        require(L, lua_isstring(L, -1),
                "ERR description argument given to redis.register_function must be a string");
        lua_replace(L, STACK_DESCRIPTION);
    } else if (gf_bytes_is(key, "callback")) {
        require(L, lua_isfunction(L, -1),
                "ERR callback argument given to redis.register_function must be a function");
        lua_replace(L, STACK_CALLBACK);
    } else {
        require(L, gf_bytes_is(key, "flags"),
                "ERR unknown argument given to redis.register_function");
        *flags = flags_pop(L);
    }
}

/* redis.register_function{function_name = …, callback = …}. Returns the flags. */
static uint32_t named_read(lua_State *L)
{
    uint32_t flags = 0;

    require(L, lua_istable(L, 1),
            "ERR calling redis.register_function with a single argument is only applicable to Lua "
            "table (representing named arguments).");
    while (lua_gettop(L) < STACK_NAMED) {
        lua_pushnil(L);
        lua_insert(L, 1);
    }
    lua_pushnil(L);
    while (lua_next(L, STACK_NAMED)) {
        require(L, lua_isstring(L, -2),
                "ERR named argument key given to redis.register_function is not a string");
        named_pop(L, gf_lua_to_bytes(L, -2), &flags);
    }
    require(L, !lua_isnil(L, STACK_NAME),
            "ERR redis.register_function must get a function name argument");
    require(L, !lua_isnil(L, STACK_CALLBACK),
            "ERR redis.register_function must get a callback argument");
    return flags;
}

/* redis.register_function(name, callback). */
static void positional_read(lua_State *L)
{
    require(L, lua_gettop(L) == 2, "ERR wrong number of arguments to redis.register_function");
    require(L, lua_isstring(L, STACK_NAME),
            "ERR first argument to redis.register_function must be a string");
    require(L, lua_isfunction(L, STACK_CALLBACK),
            "ERR second argument to redis.register_function must be a function");
    lua_settop(L, STACK_DESCRIPTION);
}

/* Enters a name in the set of the library's names. Case does not count, as in FCALL. */
static void name_claim(struct gf_lua_run *run, struct gf_bytes name)
{
    lua_State *L = run->current;
    luaL_Buffer lower;

    lua_rawgeti(L, LUA_REGISTRYINDEX, run->names_ref);
    luaL_buffinit(L, &lower);
    for (size_t i = 0; i < name.size; i++) {
        luaL_addchar(&lower, tolower((unsigned char)name.data[i]));
        gf_pace_step(&run->pace, 1);
    }
    luaL_pushresult(&lower);
    lua_pushvalue(L, -1);
    lua_rawget(L, -3);
    require(L, lua_isnil(L, -1), "ERR Function already exists in the library");
    lua_pop(L, 1);
    lua_pushboolean(L, true);
    lua_rawset(L, -3);
    lua_pop(L, 1);
}

/* Makes room for one more function. The array grows whenever its count is a power of two. */
static void functions_reserve(lua_State *L, struct gf_lua_library *library)
{
    size_t count = library->functions_count;
    struct gf_lua_function *grown;

    if (count & (count - 1))
        return;
    grown = gf_realloc_try(GF_MEMORY_OTHER, library->functions, (count * 2 + 1) * sizeof(*grown));
    if (!grown)
        gf_lua_throw(L);
    library->functions = grown;
}

int gf_lua_register_function(lua_State *L)
{
    struct gf_lua_run *run = gf_lua_running(L);
    struct gf_lua_library *library = run->library;
    struct gf_lua_code *code;
    struct gf_bytes name;
    uint32_t flags = 0;

    if (!library)
        return gf_lua_error_raise(
            L, "ERR redis.register_function can only be called on FUNCTION LOAD command");
    if (lua_gettop(L) == 1)
        flags = named_read(L);
    else
        positional_read(L);
    name = gf_lua_to_bytes(L, STACK_NAME);
    require(L, gf_lua_name_is_valid(name), GF_LUA_NAME_ERROR);
    name_claim(run, name);

    functions_reserve(L, library);
    lua_pushvalue(L, STACK_CALLBACK);
    code = gf_lua_code_create(L, name, gf_lua_to_bytes(L, STACK_DESCRIPTION));
    library->functions[library->functions_count++] = (struct gf_lua_function){
        .name = code->name,
        .description = code->description,
        .flags = flags,
        .code = code,
    };
    return 0;
}

/* Lets the environment on top of the stack lead to these globals. */
static void environment_point(lua_State *L, int globals_ref)
{
    lua_createtable(L, 0, 1);
    lua_rawgeti(L, LUA_REGISTRYINDEX, globals_ref);
    lua_setfield(L, -2, "__index");
    lua_setmetatable(L, -2);
}

static void library_run(struct gf_lua_run *run, void *context)
{
    struct loading *loading = context;
    lua_State *L = run->thread;

    lua_newtable(L);
    gf_lua_set_read_only(lua_topointer(L, -1), true);
    environment_point(L, run->lua->library_globals_ref);
    if (gf_lua_load_text(L, loading->text, "@user_function") != 0)
        lua_error(L);
    loading->is_compiled = true;
    lua_pushvalue(L, -2);
    lua_setfenv(L, -2);
    lua_call(L, 0, 0);
    environment_point(L, run->lua->function_globals_ref);
    for (uint32_t i = 0; i < run->library->functions_count; i++)
        run->library->functions[i].code->hook_count = lua_gethookcount(L);
}

static bool library_fill(struct gf_lua_run *run, struct gf_bytes text, struct gf_buf *error)
{
    struct loading loading = {.text = text};

    if (gf_lua_run_protect(run, library_run, &loading) == 0) {
        if (run->library->functions_count > 0)
            return true;
        gf_buf_add_text(error, "ERR No functions registered");
    } else if (loading.is_compiled || run->host->abort) {
        gf_buf_add_text(error, "ERR Error registering functions: ");
        gf_lua_error_describe(run, error);
    } else {
        gf_lua_error_add(error, "ERR Error compiling function: ", gf_lua_to_bytes(run->thread, -1));
    }
    return false;
}

bool gf_lua_load_library(struct gf_lua *lua, struct gf_bytes body, struct gf_lua_host *host,
                         struct gf_lua_library *ret_library, struct gf_buf *error)
{
    struct gf_lua_library library = {0};
    struct gf_lua_run *run;
    bool is_loaded;

    if (!gf_lua_shebang_parse_library(&body, &library.name, error))
        return false;
    run = gf_lua_run_acquire(lua, host);
    run->library = &library;
    lua_newtable(lua->main);
    run->names_ref = luaL_ref(lua->main, LUA_REGISTRYINDEX);

    is_loaded = library_fill(run, body, error);
    if (is_loaded)
        *ret_library = library;
    else
        gf_lua_library_deinit(&library);

    luaL_unref(lua->main, LUA_REGISTRYINDEX, run->names_ref);
    gf_lua_run_release(run);
    return is_loaded;
}

void gf_lua_library_deinit(struct gf_lua_library *library)
{
    for (uint32_t i = 0; i < library->functions_count; i++)
        gf_lua_code_release(library->functions[i].code);
    gf_free(GF_MEMORY_OTHER, library->functions);
    gf_buf_deinit(&library->name);
    *library = (struct gf_lua_library){0};
}
