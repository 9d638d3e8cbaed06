/* JSON text as a sequence of tokens. As in Redis, the text ends at its first zero byte. */
#pragma once

#include "modules/lualibs/builder.h"
#include "protocol/json/token.h"

struct gf_json_scanner {
    lua_State *L;
    const char *at;           /* the next byte; in a Lua string, so a zero byte ends it */
    const char *token_start;  /* after GF_JSON_INVALID, the place of the mistake */
    const char *mistake;      /* after GF_JSON_INVALID, its description */
    bool is_lenient;          /* accepts numbers that strtod knows and JSON does not */
    struct gf_builder string; /* for strings with escapes; its meter counts all work */
};

/* gf_json_scan - read the next token, and push it on the Lua stack if it is a whole value.
 * After GF_JSON_END and GF_JSON_INVALID there is none. */
enum gf_json_token gf_json_scan(struct gf_json_scanner *scanner);
