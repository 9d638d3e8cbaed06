/* From the reply of a command to a Lua value. */
#pragma once

#include "modules/lua/state.h"

/* gf_lua_from_resp - push the value of one reply, in RESP2 or RESP3. May pause.
 *
 * reply      written by this server, so it is well formed
 */
void gf_lua_from_resp(struct gf_lua_run *run, struct gf_bytes reply);
