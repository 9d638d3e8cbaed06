/* The life of a run.
 *
 * An abort is raised as a memory error, for which Lua calls no handler. That matters because a
 * handler called from inside the hook would run without hooks, and could loop for ever. If pcall
 * catches the abort, the hook raises it again before the next instruction.
 */
#include "modules/lua/run.h"

#include <stdio.h>

#include "core/alloc.h"
#include "core/list.h"
#include "modules/lua/internals.h"
#include "modules/lua/memory.h"

/* The host is offered a pause after so much work, which takes about 5 µs. */
#define HOOK_INSTRUCTIONS 1000
#define PACE_ELEMENTS 256

#define IDLE_COUNT_MAX 16
#define HEAVY_SIZE_MIN (1u << 20)

/* What always lies on the stack of a run's thread. */
enum { STACK_HANDLER = 1, STACK_ENTRY };

struct entry {
    struct gf_lua_run *run;
    void (*body)(struct gf_lua_run *run, void *context);
    void *context;
};

/* KEYS and ARGV. Their slots always hold a value, so setting them allocates nothing. */

static void arguments_publish(struct gf_lua_run *run)
{
    struct gf_lua *lua = run->lua;
    lua_State *L = lua->main;

    gf_lua_set_read_only(lua->globals, false);
    lua_pushvalue(L, GF_LUA_KEYS);
    lua_rawgeti(L, LUA_REGISTRYINDEX, run->keys_ref);
    lua_rawset(L, LUA_GLOBALSINDEX);
    lua_pushvalue(L, GF_LUA_ARGV);
    lua_rawgeti(L, LUA_REGISTRYINDEX, run->argv_ref);
    lua_rawset(L, LUA_GLOBALSINDEX);
    gf_lua_set_read_only(lua->globals, true);
    lua->published = run;
}

void gf_lua_run_set_arguments(struct gf_lua_run *run)
{
    lua_rawseti(run->thread, LUA_REGISTRYINDEX, run->argv_ref);
    lua_rawseti(run->thread, LUA_REGISTRYINDEX, run->keys_ref);
    run->is_script = true;
    arguments_publish(run);
}

static void arguments_drop(struct gf_lua_run *run)
{
    lua_pushboolean(run->thread, false);
    lua_pushboolean(run->thread, false);
    gf_lua_run_set_arguments(run);
    run->lua->published = NULL;
}

/* Errors. */

/* Notes the line of the function at `level`, or of its caller if it is a C function. */
static void position_note(struct gf_lua_run *run, int level)
{
    lua_Debug frame;

    for (int i = level; i <= level + 1 && lua_getstack(run->current, i, &frame); i++) {
        lua_getinfo(run->current, "Sl", &frame);
        (void)snprintf(run->position, sizeof(run->position), "%.240s:%d", frame.source,
                       frame.currentline);
        if (frame.what[0] != 'C')
            return;
    }
}

static int error_handler(lua_State *L)
{
    position_note(gf_lua_running(L), 1);
    return 1;
}

void gf_lua_run_check(struct gf_lua_run *run)
{
    if (GF_LIKELY(!run->host->abort))
        return;
    if (run->position[0] == '\0')
        position_note(run, 0);
    run->pace.left = 0;
    gf_lua_hook_within(run->current, 1);
    gf_lua_throw(run->current);
}

/* Pauses. */

static void running_set(struct gf_lua *lua, struct gf_lua_run *run)
{
    GF_ASSERT(!lua->running != !run);
    lua->running = run;
    lua->is_limited = run != NULL;
    lua->libs.pace = run ? &run->pace : NULL;
    lua->libs.settings = run ? &run->settings : NULL;
    gf_lua_set_comparison_pace(lua->libs.pace);
}

void gf_lua_run_leave(struct gf_lua_run *run)
{
    gf_lua_run_check(run);
    running_set(run->lua, NULL);
}

void gf_lua_run_enter(struct gf_lua_run *run)
{
    running_set(run->lua, run);
    if (run->lua->published != run && run->is_script)
        arguments_publish(run);
    gf_lua_run_check(run);
}

void gf_lua_run_collect(struct gf_lua_run *run)
{
    gf_lua_run_leave(run);
    gf_lua_collect_all(run->lua, &run->host->pace);
    gf_lua_run_enter(run);
}

static void run_pause(struct gf_pace *pace)
{
    struct gf_lua_run *run = gf_container(pace, struct gf_lua_run, pace);

    pace->left = PACE_ELEMENTS;
    /* This comes before the pause, or the work would fall to another run. */
    if (run->lua->size >= run->lua->size_urgent)
        gf_lua_run_collect(run);
    gf_lua_run_leave(run);
    /* Instructions differ too much in cost to be counted as elements: the host's clock decides. */
    gf_pace_step(&run->host->pace, UINT32_MAX);
    gf_lua_run_enter(run);
}

static void run_hook(lua_State *L, lua_Debug *event)
{
    (void)event;
    run_pause(&gf_lua_running(L)->pace);
}

/* Beginning and end. */

static int run_entry(lua_State *L)
{
    const struct entry *entry = lua_touserdata(L, 1);

    entry->body(entry->run, entry->context);
    return 0;
}

int gf_lua_run_protect(struct gf_lua_run *run, void (*body)(struct gf_lua_run *run, void *context),
                       void *context)
{
    struct entry entry = {.run = run, .body = body, .context = context};
    lua_State *L = run->thread;
    int status;

    lua_sethook(L, run_hook, LUA_MASKCOUNT, HOOK_INSTRUCTIONS);
    lua_pushvalue(L, STACK_ENTRY);
    lua_pushlightuserdata(L, &entry);
    running_set(run->lua, run);
    status = lua_pcall(L, 1, 0, STACK_HANDLER);
    running_set(run->lua, NULL);
    return run->host->abort ? LUA_ERRRUN : status;
}

static int slot_create(lua_State *L)
{
    lua_pushboolean(L, false);
    return luaL_ref(L, LUA_REGISTRYINDEX);
}

static struct gf_lua_run *run_create(struct gf_lua *lua)
{
    struct gf_lua_run *run = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*run));

    run->lua = lua;
    run->thread = lua_newthread(lua->main);
    run->thread_ref = luaL_ref(lua->main, LUA_REGISTRYINDEX);
    run->keys_ref = slot_create(lua->main);
    run->argv_ref = slot_create(lua->main);
    lua_pushcfunction(run->thread, error_handler);
    lua_pushcfunction(run->thread, run_entry);
    return run;
}

static void run_destroy(struct gf_lua_run *run)
{
    luaL_unref(run->lua->main, LUA_REGISTRYINDEX, run->argv_ref);
    luaL_unref(run->lua->main, LUA_REGISTRYINDEX, run->keys_ref);
    luaL_unref(run->lua->main, LUA_REGISTRYINDEX, run->thread_ref);
    gf_free(GF_MEMORY_OTHER, run);
}

static struct gf_lua_run *idle_pop(struct gf_lua *lua)
{
    struct gf_lua_run *run = lua->idle;

    lua->idle = run->next;
    lua->idle_count--;
    return run;
}

struct gf_lua_run *gf_lua_run_acquire(struct gf_lua *lua, struct gf_lua_host *host)
{
    struct gf_lua_run *run = lua->idle ? idle_pop(lua) : run_create(lua);

    run->host = host;
    run->current = run->thread;
    run->pace = (struct gf_pace){.left = PACE_ELEMENTS, .pause = run_pause};
    run->settings = (struct gf_lualibs_settings){0};
    run->library = NULL;
    run->random = host->seed;
    run->reserve_size = 0;
    run->resp = 2;
    run->is_script = false;
    run->allocated_size = 0;
    run->position[0] = '\0';
    return run;
}

/* A heavy run has allocated so much that a full collection adds little to its time. */
static bool run_is_heavy(const struct gf_lua_run *run)
{
    size_t size = run->lua->size;

    return size >= HEAVY_SIZE_MIN && run->allocated_size >= size / 2;
}

void gf_lua_run_release(struct gf_lua_run *run)
{
    struct gf_lua *lua = run->lua;

    GF_ASSERT(!lua->running);
    lua_settop(run->thread, STACK_ENTRY);
    if (run->is_script)
        arguments_drop(run);
    if (run_is_heavy(run) || lua->size >= lua->size_urgent)
        gf_lua_collect_all(lua, &run->host->pace);
    if (lua->idle_count == IDLE_COUNT_MAX) {
        run_destroy(run);
        return;
    }
    run->next = lua->idle;
    lua->idle = run;
    lua->idle_count++;
}

void gf_lua_run_free_idle(struct gf_lua *lua)
{
    while (lua->idle)
        run_destroy(idle_pop(lua));
}
