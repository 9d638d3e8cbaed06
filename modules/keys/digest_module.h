/* Digests of values whose type digest.c does not know: a loaded module's, or a built-in one from
 * GF_TYPE_SERIES on. Only the latter have parts: another build of a module may cut other pieces. */
#pragma once

#include "modules/keys/digest.h"

/* gf_digest_module_value - of the whole value. */
uint64_t gf_digest_module_value(const struct gf_digest *digest, const struct gf_object *object);

/* gf_digest_module_part - adds the piece at `at` to `hash`, and moves `at` on. A value without
 * pieces is one part. Returns whether another part follows. */
bool gf_digest_module_part(const struct gf_digest *digest, const struct gf_object *object,
                           uint64_t at[3], uint64_t *hash);
