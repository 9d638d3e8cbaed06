/* The interpreter: making one, compiling a script, and running a script or function. */
#include "modules/lua/lua.h"

#include "core/alloc.h"
#include "core/text.h"
#include "modules/lua/code.h"
#include "modules/lua/errors.h"
#include "modules/lua/internals.h"
#include "modules/lua/memory.h"
#include "modules/lua/run.h"
#include "modules/lua/sandbox.h"
#include "modules/lua/shebang.h"
#include "modules/lua/to_resp.h"

#define SIZE_LIMIT_DEFAULT (512u << 20)

/* Compiling a script cannot pause. Its limits grow with the limit for one block. */
#define SCRIPT_SIZE_PART 10

static const char *const names[] = {
    [GF_LUA_KEYS] = "KEYS",
    [GF_LUA_ARGV] = "ARGV",
    [GF_LUA_ERR] = "err",
    [GF_LUA_COUNTED] = "ignore_error_stats_update",
    [GF_LUA_OK] = "ok",
    [GF_LUA_DOUBLE] = "double",
    [GF_LUA_BIG_NUMBER] = "big_number",
    [GF_LUA_VERBATIM] = "verbatim_string",
    [GF_LUA_MAP] = "map",
    [GF_LUA_SET] = "set",
    [GF_LUA_FORMAT] = "format",
    [GF_LUA_STRING] = "string",
    /* Lua makes these two where nothing would catch a memory error, so they must exist already. */
    "C stack overflow",
    "error in error handling",
};

struct compilation {
    struct gf_bytes body;
    struct gf_bytes text; /* the body without its shebang */
    struct gf_lua_code *code;
};

struct call {
    const struct gf_lua_code *code;
    const struct gf_bytes *words;
    uint32_t keys_count, words_count;
    struct gf_lua_draft *draft;
};

static int unprotected_error(lua_State *L)
{
    gf_panic(__FILE__, __LINE__, lua_isstring(L, -1) ? lua_tostring(L, -1) : "error in Lua");
}

struct gf_lua *gf_lua_create(void)
{
    struct gf_lua *lua = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*lua));

    lua->functions_hook_count = INT_MAX;
    gf_lua_set_limit(lua, SIZE_LIMIT_DEFAULT);
    lua->main = lua_newstate(gf_lua_allocate, lua);
    GF_ASSERT(lua->main);
    lua_atpanic(lua->main, unprotected_error);
    gf_lua_internals_check(lua->main);
    gf_lua_sandbox_open(lua);

    lua_settop(lua->main, 0);
    luaL_checkstack(lua->main, GF_COUNT(names) + LUA_MINSTACK, "names");
    for (size_t i = GF_LUA_KEYS; i < GF_COUNT(names); i++)
        lua_pushstring(lua->main, names[i]);
    return lua;
}

void gf_lua_destroy(struct gf_lua *lua)
{
    if (!lua)
        return;
    GF_ASSERT(lua->codes_count == 0);
    gf_lua_run_free_idle(lua);
    lua_close(lua->main);
    GF_ASSERT(lua->size == 0);
    gf_free(GF_MEMORY_OTHER, lua);
}

static int compilation_run(lua_State *L)
{
    struct compilation *compilation = lua_touserdata(L, 1);
    struct gf_lua *lua = gf_lua_of(L);
    size_t size_max = lua->libs.block_size_max / SCRIPT_SIZE_PART;
    char sha[GF_SHA_TEXT_SIZE];

    if (compilation->body.size > size_max)
        return luaL_error(L, "script is longer than %f bytes", (lua_Number)size_max);
    lua->compile_work_left = (int64_t)lua->libs.block_size_max;
    if (gf_lua_load_text(L, compilation->text, "@user_script") != 0)
        return lua_error(L);
    gf_lua_sha(compilation->body, sha);
    compilation->code = gf_lua_code_create(L, (struct gf_bytes){.data = sha, .size = sizeof(sha)},
                                           (struct gf_bytes){0});
    compilation->code->is_script = true;
    compilation->code->hook_count = gf_lua_hook_count_for(compilation->text.size);
    return 0;
}

struct gf_lua_code *gf_lua_compile(struct gf_lua *lua, struct gf_bytes body, uint32_t *ret_flags,
                                   struct gf_buf *error)
{
    struct compilation compilation = {.body = body, .text = body};
    int status;

    GF_ASSERT(!lua->running);
    if (!gf_lua_shebang_parse_script(&compilation.text, ret_flags, error))
        return NULL;
    lua->is_limited = true;
    status = lua_cpcall(lua->main, compilation_run, &compilation);
    lua->is_limited = false;
    if (status != 0) {
        gf_lua_error_add(
            error, "ERR Error compiling script (new function): ", gf_lua_to_bytes(lua->main, -1));
        lua_pop(lua->main, 1);
    }
    return compilation.code;
}

/* Pushes words[first] up to words[end - 1] as a list. */
static void list_push(struct gf_lua_run *run, const struct gf_bytes *words, uint32_t first,
                      uint32_t end)
{
    lua_createtable(run->thread, (int)(end - first), 0);
    for (uint32_t i = first; i < end; i++) {
        gf_lua_push_bytes(run->thread, words[i]);
        lua_rawseti(run->thread, -2, (int)(i - first + 1));
        gf_pace_step(&run->pace, 1 + (uint32_t)(words[i].size / GF_PACE_STEP_SIZE));
    }
}

/* A function can leave a long string in a local variable of its library. So later calls inherit its
 * short distance between hooks, for as long as a block of that size exists. */
static void hook_count_inherit(struct gf_lua_run *run)
{
    struct gf_lua *lua = run->lua;
    int count_min = gf_lua_hook_count_for(gf_lua_largest_size(lua));

    if (lua->functions_hook_count < count_min)
        lua->functions_hook_count = count_min;
    gf_lua_hook_within(run->thread, lua->functions_hook_count);
}

static void hook_count_pass_on(struct gf_lua_run *run)
{
    if (lua_gethookcount(run->thread) < run->lua->functions_hook_count)
        run->lua->functions_hook_count = lua_gethookcount(run->thread);
}

static void call_run(struct gf_lua_run *run, void *context)
{
    const struct call *call = context;

    gf_lua_hook_within(run->thread, call->code->hook_count);
    lua_rawgeti(run->thread, LUA_REGISTRYINDEX, call->code->function_ref);
    list_push(run, call->words, 0, call->keys_count);
    list_push(run, call->words, call->keys_count, call->words_count);
    if (call->code->is_script)
        gf_lua_run_set_arguments(run);
    else
        hook_count_inherit(run);
    lua_call(run->thread, call->code->is_script ? 0 : 2, 1);
    gf_lua_to_resp(call->draft);
}

static void call_fail(struct gf_lua_run *run, const struct call *call, int status)
{
    struct gf_buf error = {0};

    if (status == LUA_ERRRUN) {
        gf_lua_error_describe(run, &error);
        if (run->position[0] != '\0') {
            gf_lua_error_add(&error, " script: ", call->code->name);
            gf_lua_error_add(&error, ", on ", gf_bytes_of(run->position));
            gf_buf_add_text(&error, ".");
        }
    } else {
        gf_lua_error_add(&error, "ERR Error running script ", call->code->name);
        gf_lua_error_add(&error, ", ", gf_lua_to_bytes(run->thread, -1));
    }
    gf_lua_error_note_text(run, gf_buf_bytes(&error));
    gf_lua_draft_fail(call->draft, gf_buf_bytes(&error));
    gf_buf_deinit(&error);
}

void gf_lua_run(struct gf_lua_code *code, const struct gf_bytes *words, uint32_t keys_count,
                uint32_t words_count, struct gf_lua_host *host, struct gf_reply *reply)
{
    struct gf_lua_run *run = gf_lua_run_acquire(code->lua, host);
    struct gf_lua_draft draft;
    struct call call = {
        .code = code,
        .words = words,
        .keys_count = keys_count,
        .words_count = words_count,
        .draft = &draft,
    };
    int status;

    GF_ASSERT(keys_count <= words_count);
    code->references++;
    gf_lua_draft_init(&draft, code->lua, reply->resp);
    status = gf_lua_run_protect(run, call_run, &call);
    if (!code->is_script)
        hook_count_pass_on(run);
    if (status != 0)
        call_fail(run, &call, status);
    gf_lua_run_release(run);
    gf_lua_draft_send(&draft, reply);
    gf_lua_code_release(code);
}
