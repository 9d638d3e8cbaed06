/* The interpreter and its runs, as the files of this room see them. */
#pragma once

#include <lua5.1/lauxlib.h>
#include <lua5.1/lua.h>

#include "modules/lua/lua.h"
#include "modules/lualibs/lualibs.h"

#define GF_LUA_LARGE_SIZE_MIN (16u << 10) /* of a string or table that makes an instruction slow */

/* Strings that most runs need. Each lies at this index of the main thread's stack. */
enum gf_lua_name {
    GF_LUA_KEYS = 1,
    GF_LUA_ARGV,
    GF_LUA_ERR,
    GF_LUA_COUNTED,
    GF_LUA_OK,
    GF_LUA_DOUBLE,
    GF_LUA_BIG_NUMBER,
    GF_LUA_VERBATIM,
    GF_LUA_MAP,
    GF_LUA_SET,
    GF_LUA_FORMAT,
    GF_LUA_STRING,
};

/* Fields that end in _ref are indexes of Lua's registry. */
struct gf_lua {
    struct gf_lualibs_context libs;
    lua_State *main;          /* compiles, and never pauses */
    const void *globals;      /* of scripts */
    int function_globals_ref; /* what a function sees when it is called */
    int library_globals_ref;  /* what a library sees while it loads */
    uint32_t codes_count;

    struct gf_lua_run *running;   /* NULL while the server's code runs */
    struct gf_lua_run *published; /* the run whose KEYS and ARGV are in `globals` */
    struct gf_lua_run *idle;      /* owned; a list of runs for reuse */
    uint32_t idle_count;

    size_t size; /* of Lua's blocks, and of unfinished replies */
    size_t size_limit;
    size_t size_urgent;    /* from this size on, runs stop to collect garbage */
    size_t size_collected; /* after the last cycle of gf_lua_collect */
    bool is_settled;       /* that cycle changed nothing */
    bool is_limited;       /* allocations may fail, because a protected call is under way */

    uint32_t large_counts[64]; /* of large blocks, by the highest bit of their size */
    uint64_t large_bits;       /* has bit i set if large_counts[i] is not 0 */
    int functions_hook_count;  /* for the long strings that functions may have kept in locals */

    size_t marked_size;        /* by the collector's last step, if the heap is large */
    uint32_t marking_rounds;   /* of the collector's cycle */
    int64_t compile_work_left; /* for the script that is being compiled; see compiler.c */
};

_Static_assert(offsetof(struct gf_lua, libs) == 0, "the libraries find it through lua_getallocf");

struct gf_lua_code {
    struct gf_lua *lua;
    uint32_t references;
    int function_ref;
    int hook_count; /* for gf_lua_hook_within: the code may hold long strings */
    bool is_script;
    struct gf_bytes name;        /* in `texts`; a script's name is its SHA */
    struct gf_bytes description; /* in `texts`; data NULL: none */
    char texts[];
};

/* One call of a script or function, or the loading of a library. */
struct gf_lua_run {
    /* These outlast the run, and serve the next one. */
    struct gf_lua *lua;
    struct gf_lua_run *next; /* in the idle list */
    lua_State *thread;
    int thread_ref, keys_ref, argv_ref;

    struct gf_lua_host *host;
    lua_State *current;  /* `thread`, or the coroutine that runs now */
    struct gf_pace pace; /* stepping it may pause the run, or raise its abort */
    struct gf_lualibs_settings settings;
    struct gf_lua_library *library; /* the one that is being loaded, or NULL */
    int names_ref;                  /* the set of its function names */
    uint64_t random;
    size_t allocated_size; /* in total, including what was freed again */
    size_t reserve_size;   /* bytes allocated beyond the limit */
    uint8_t resp;          /* of the replies to redis.call */
    bool is_script;
    char position[256]; /* of its error: "@user_script:1", or empty */
};

static inline struct gf_lua *gf_lua_of(lua_State *L)
{
    void *lua;

    lua_getallocf(L, &lua);
    return lua;
}

static inline struct gf_lua_run *gf_lua_running(lua_State *L)
{
    return gf_lua_of(L)->running;
}

/* gf_lua_push_name - onto the stack of the run's current thread. */
static inline void gf_lua_push_name(struct gf_lua_run *run, enum gf_lua_name name)
{
    lua_pushvalue(run->lua->main, (int)name);
    lua_xmove(run->lua->main, run->current, 1);
}

static inline void gf_lua_push_bytes(lua_State *L, struct gf_bytes bytes)
{
    lua_pushlstring(L, bytes.data, bytes.size);
}

/* gf_lua_to_bytes - data is NULL unless the value is a string or a number. */
static inline struct gf_bytes gf_lua_to_bytes(lua_State *L, int index)
{
    struct gf_bytes bytes;

    bytes.data = lua_tolstring(L, index, &bytes.size);
    return bytes;
}
