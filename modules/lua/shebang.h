/* The first line of a script, `#!lua flags=…`, and that of a library, `#!lua name=…`.
 *
 * Both parsers take the line off `body`. Its line feed stays, so that line numbers stay right.
 * When they return false, they have appended the error to `error`.
 */
#pragma once

#include "modules/lua/lua.h"

#define GF_LUA_NAME_ERROR                                                                          \
    "ERR Library names can only contain letters, numbers, or underscores(_) and must be at "       \
    "least one character long"

bool gf_lua_shebang_parse_script(struct gf_bytes *body, uint32_t *ret_flags, struct gf_buf *error);
bool gf_lua_shebang_parse_library(struct gf_bytes *body, struct gf_buf *name, struct gf_buf *error);

/* gf_lua_flag_find - the gf_script_flag of this name, or 0. */
uint32_t gf_lua_flag_find(struct gf_bytes name, bool nocase);

/* gf_lua_name_is_valid - for a library or a function. */
bool gf_lua_name_is_valid(struct gf_bytes name);
