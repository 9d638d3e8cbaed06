/* CONFIG SET, for commands that know an option by another name. */
#pragma once

#include "core/bytes.h"

struct gf_exec;

/* gf_config_set_one - runs and answers a session command as if it were CONFIG SET name value. */
void gf_config_set_one(struct gf_exec *x, const char *name, struct gf_bytes value);
