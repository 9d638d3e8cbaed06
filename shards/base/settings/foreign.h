/* Lines for Redis and Valkey that a start takes, though they set nothing here.
 *
 * redis_options.def has the options that CONFIG GET and SET know, too.
 */
#pragma once

#include "shards/base/settings/loader.h"

/* gf_foreign_is_option - whether such a line has this name, which no option of the server has. */
bool gf_foreign_is_option(struct gf_bytes name);

/* gf_foreign_take - `name` is such a name, or that of an option. Returns false, and does nothing,
 * if the option is to be set as any other. */
bool gf_foreign_take(struct gf_loader *loader, struct gf_bytes name, struct gf_bytes value);

/* gf_foreign_check - after all sources: warns of options that promise more than the server does. */
void gf_foreign_check(struct gf_loader *loader);
