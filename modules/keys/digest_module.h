/* The digest of a value whose type is a module's. Such a value has no parts. */
#pragma once

#include "modules/keys/digest.h"

uint64_t gf_digest_module_value(const struct gf_digest *digest, const struct gf_object *object);
