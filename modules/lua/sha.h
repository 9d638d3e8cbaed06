/* SHA-1, by which clients name scripts. */
#pragma once

#include "modules/lua/lua.h"

/* gf_lua_sha_paced - gf_lua_sha with pauses. */
void gf_lua_sha_paced(struct gf_pace *pace, struct gf_bytes bytes, char ret_text[GF_SHA_TEXT_SIZE]);
