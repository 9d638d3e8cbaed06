/* Proves from its text that a script or library can use only its declared keys. */
#pragma once

#include <stdbool.h>

#include "core/bytes.h"

#define GF_LUA_PROOF_SIZE_MAX (64u << 10) /* a longer text is not proven */

struct gf_registry;

/* gf_lua_prove_keys - true: in every run, each key of each command is an element of KEYS, or of the
 * first argument of the function. false: that is not certain. Takes linear time.
 *
 * text       with its `#!` line, if any; the answer has a meaning only if the text compiles
 */
bool gf_lua_prove_keys(const struct gf_registry *registry, struct gf_bytes text, bool is_library);

/* gf_lua_prove_silent - the same, and no run publishes a message. */
bool gf_lua_prove_silent(const struct gf_registry *registry, struct gf_bytes text, bool is_library);
