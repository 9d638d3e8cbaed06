/* The library `cjson`, with the results and error texts of Lua CJSON 2.1.0 in Redis.
 *
 * Both directions recurse once for each level of nesting. Each level also takes a slot of the Lua
 * stack, so there are fewer than LUAI_MAXCSTACK levels whatever the settings allow.
 */
#pragma once

#include <lua5.1/lua.h>

/* Indexes into an array of settings. */
enum gf_json_setting {
    /* An array is too sparse if its highest index is above SAFE, and above RATIO times the number
     * of its elements. With CONVERT it becomes an object; otherwise it is an error. */
    GF_JSON_SPARSE_CONVERT,
    GF_JSON_SPARSE_RATIO, /* 0: no array is too sparse */
    GF_JSON_SPARSE_SAFE,
    GF_JSON_ENCODE_DEPTH,
    GF_JSON_DECODE_DEPTH,
    GF_JSON_PRECISION,
    GF_JSON_KEEP_BUFFER,    /* has no effect */
    GF_JSON_ENCODE_INVALID, /* NaN and infinity */
    GF_JSON_DECODE_INVALID, /* the same, and 0x1, +1, 01 */
    GF_JSON_SETTINGS_COUNT,
};

/* The values of the settings that are not numbers. */
enum gf_json_switch { GF_JSON_OFF, GF_JSON_ON, GF_JSON_AS_NULL };

/* Both convert the only value on the stack, and push the result or raise an error. */
void gf_json_encode(lua_State *L, const int *settings);
void gf_json_decode(lua_State *L, const int *settings);
