/* Errors as scripts see them, tables of the form {err = "CODE text"}, and as clients see them. */
#pragma once

#include "modules/lua/state.h"

/* gf_lua_error_push - the table for "CODE text". A text of one word gets the code ERR. */
void gf_lua_error_push(lua_State *L, struct gf_bytes text);

/* gf_lua_error_raise - raise that table. Never returns; the type is that of lua_error. */
int gf_lua_error_raise(lua_State *L, const char *text);

/* gf_lua_error_add - append `text`, and then a `quote` that a client chose. The quote ends at its
 * first zero byte or after 64 KiB, and its line breaks become spaces.
 *
 * Returns    false, for a caller that fails with this error
 */
bool gf_lua_error_add(struct gf_buf *error, const char *text, struct gf_bytes quote);

/* gf_lua_error_describe - append why gf_lua_run_protect has failed: "CODE text". */
void gf_lua_error_describe(struct gf_lua_run *run, struct gf_buf *error);

/* gf_lua_error_note_text - tells the host that the run ends with this error. */
void gf_lua_error_note_text(struct gf_lua_run *run, struct gf_bytes text);

static inline bool gf_lua_is_line_break(char c)
{
    return c == '\r' || c == '\n';
}

/* gf_lua_error_note_origin - the run ends with the error table at the negative `index`. Sets the
 * host's `error_of_call`. */
void gf_lua_error_note_origin(struct gf_lua_run *run, int index);
