/* Splits a text into the tokens of Lua 5.1. It accepts any bytes, but agrees with Lua's own lexer
 * only on texts that compile. */
#pragma once

#include "core/bytes.h"

enum gf_lua_token_kind {
    GF_LUA_TOKEN_END,
    GF_LUA_TOKEN_WORD, /* a name or a keyword */
    GF_LUA_TOKEN_SYMBOL,
    GF_LUA_TOKEN_STRING,  /* in quotes and without escapes; the text leaves out the quotes */
    GF_LUA_TOKEN_LITERAL, /* any other string, or a number */
};

struct gf_lua_token {
    enum gf_lua_token_kind kind;
    struct gf_bytes text;
};

/* gf_lua_token_pop - remove the first token from `rest`, with the spaces and comments before it. */
struct gf_lua_token gf_lua_token_pop(struct gf_bytes *rest);
