/* What a name and its words mean, whether they are a line of a file, a variable or a flag.
 *
 * Most set an option to one word. `rename-command`, `save` and `user` have rules of their own.
 */
#pragma once

#include "shards/base/settings/loader.h"

void gf_directive_take(struct gf_loader *loader, struct gf_bytes name, struct gf_values values);

/* gf_directive_is_flag - whether a word is `--NAME...` with a name that the server knows. Such a
 * word is not the value of the flag before it: that value is missing. */
bool gf_directive_is_flag(struct gf_bytes word);
