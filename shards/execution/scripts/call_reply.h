/* The reply to one redis.call. A long one counts towards Lua's memory limit while it is written. */
#pragma once

#include "modules/lua/lua.h"
#include "protocol/reply_budget.h"

#define GF_CALL_REPLY_INSIDE_SIZE 4096u

struct gf_call_reply {
    struct gf_reply_budget budget; /* the command writes into its chain */
    struct gf_lua *lua;
    size_t charged_size;
    bool is_refused;
    char *joined; /* owned; the chain's bytes in one piece, unless they fit inside */
    _Alignas(8) char inside[sizeof(struct gf_chunk) + GF_CALL_REPLY_INSIDE_SIZE];
};

void gf_call_reply_init(struct gf_call_reply *reply, struct gf_lua *lua);

/* gf_call_reply_finish - the reply in one piece, or an error reply if it was too large. */
struct gf_bytes gf_call_reply_finish(struct gf_call_reply *reply, struct gf_pace *pace);

/* gf_call_reply_clear - free a finished reply. The next command can then write its own. */
void gf_call_reply_clear(struct gf_call_reply *reply);

/* gf_call_reply_drain - empties a chain. Its bytes are copied to `to`, unless that is NULL. */
void gf_call_reply_drain(struct gf_chain *chain, char *to, struct gf_pace *pace);
