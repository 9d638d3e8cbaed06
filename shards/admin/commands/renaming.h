/* Applies disabled-commands and renamed-commands to the table of commands, at the start. */
#pragma once

#include <stddef.h>

struct gf_registry;
struct gf_settings;

/* gf_renaming_apply - the registry borrows the new names from `settings`.
 * Returns GF_OK, or GF_EINVAL and ret_why: a name is no command, or a new name is taken. */
int gf_renaming_apply(struct gf_registry *registry, const struct gf_settings *settings,
                      char *ret_why, size_t why_size);
