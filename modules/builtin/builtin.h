/* A registry of the modules that are compiled into the program. */
#pragma once

#include "modules/registry.h"

/* gf_registry_create - gf_registry_build of the built-in modules, followed by `extra` ones (the
 * server's own commands). */
int gf_registry_create(const struct gf_module *const *extra, uint32_t extra_count,
                       struct gf_registry **ret_registry, char *ret_why, size_t why_size);
