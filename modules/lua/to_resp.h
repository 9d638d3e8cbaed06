/* From the result of a script to its reply.
 *
 * The conversion can pause, run out of memory or be aborted half-way. So it writes a draft, which
 * counts as the interpreter's memory, and the client gets only a complete one.
 */
#pragma once

#include "modules/lua/state.h"

#define GF_LUA_DRAFT_INSIDE_SIZE 2048

struct gf_lua_draft {
    struct gf_lua *lua;
    struct gf_chain chain;
    struct gf_reply element; /* writes one element, or the header of one aggregate */
    size_t charged_size;
    uint32_t depth;
    uint8_t resp;
    bool is_error; /* the whole reply is one */
    _Alignas(struct gf_chunk) char inside[sizeof(struct gf_chunk) + GF_LUA_DRAFT_INSIDE_SIZE];
};

void gf_lua_draft_init(struct gf_lua_draft *draft, struct gf_lua *lua, uint8_t resp);

/* gf_lua_to_resp - pop a value of the running run, and write it. May pause, and raise errors. */
void gf_lua_to_resp(struct gf_lua_draft *draft);

/* gf_lua_draft_fail - replace what was written by an error: "CODE text", without line breaks. */
void gf_lua_draft_fail(struct gf_lua_draft *draft, struct gf_bytes text);

/* gf_lua_draft_send - move the draft into `reply`. That is the end of the draft. */
void gf_lua_draft_send(struct gf_lua_draft *draft, struct gf_reply *reply);
