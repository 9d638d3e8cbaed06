/* Names that a config file or an ACL rule may use, because they were right where it came from. */
#pragma once

#include "core/bytes.h"

/* gf_command_name_is_foreign - Redis, Valkey or one of their usual modules has this "command",
 * "command|subcommand" or "@category", and go-fish may lack it. */
bool gf_command_name_is_foreign(struct gf_bytes name);

/* gf_command_name_was_free - release 0.1.0 had no command of this name, which exists now. */
bool gf_command_name_was_free(struct gf_bytes name);
