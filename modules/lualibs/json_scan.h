/* JSON text as a sequence of tokens. As in Redis, the text ends at its first zero byte. */
#pragma once

#include "modules/lualibs/builder.h"

enum gf_json_token {
    GF_JSON_INVALID,
    GF_JSON_END,
    GF_JSON_COLON,
    GF_JSON_COMMA,
    GF_JSON_OBJECT_BEGIN,
    GF_JSON_OBJECT_END,
    GF_JSON_ARRAY_BEGIN,
    GF_JSON_ARRAY_END,
    /* For the tokens from here on, the scanner pushes a value on the Lua stack. */
    GF_JSON_STRING,
    GF_JSON_NUMBER,
    GF_JSON_BOOLEAN,
    GF_JSON_NULL,
};

struct gf_json_scanner {
    lua_State *L;
    const char *at;           /* the next byte; in a Lua string, so a zero byte ends it */
    const char *token_start;  /* after GF_JSON_INVALID, the place of the mistake */
    const char *mistake;      /* after GF_JSON_INVALID, its description */
    bool is_lenient;          /* accepts numbers that strtod knows and JSON does not */
    struct gf_builder string; /* for strings with escapes; its meter counts all work */
};

/* gf_json_scan - read the next token. After GF_JSON_END and GF_JSON_INVALID there is none. */
enum gf_json_token gf_json_scan(struct gf_json_scanner *scanner);
