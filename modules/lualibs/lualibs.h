/* The libraries that scripts use, made safe for a server.
 *
 * All of their memory comes from the interpreter's allocator. Their loops step a pace, which may
 * switch to another run of the same interpreter, or raise a Lua error.
 */
#pragma once

#include <stdbool.h>

#include <lua5.1/lua.h>

#include "core/pace.h"

#define GF_LUALIBS_SETTINGS_COUNT 9
#define GF_LUALIBS_NUMERAL_SIZE_MAX (64u << 10) /* longer strings are not numbers */

/* What one run has set with cjson.encode_max_depth and its relatives. Zeroed: the defaults. */
struct gf_lualibs_settings {
    bool is_filled;
    int values[GF_LUALIBS_SETTINGS_COUNT];
};

/* The `ud` of the interpreter's lua_Alloc begins with this. Both pointers belong to the run that
 * is running now. */
struct gf_lualibs_context {
    struct gf_pace *pace;                 /* NULL: never pause */
    struct gf_lualibs_settings *settings; /* NULL: settings last as long as the interpreter */
    size_t block_size_max;                /* the allocator refuses more at once; 0: no limit */
};

static inline struct gf_lualibs_context *gf_lualibs_context_of(lua_State *L)
{
    void *context;

    lua_getallocf(L, &context);
    return context;
}

/* gf_lualibs_open - add the libraries of Redis, and replace the unsafe standard functions.
 *
 * The libraries base, table, string and math are open, and the globals are still writable.
 */
void gf_lualibs_open(lua_State *L);
