/* The line `user default on ...`, which CONFIG REWRITE of Redis adds to every file.
 *
 * The line is taken if it restricts nothing but by one password. A password in plain text acts as
 * requirepass. One that is given as a hash must be a password that requirepass gives, too.
 */
#pragma once

#include "shards/settings/loader.h"

/* gf_default_user_read - false: the line asks for another user, or for a restriction.
 * ret_password: the password in plain text; empty if the line has none. */
bool gf_default_user_read(struct gf_loader *loader, struct gf_values values,
                          struct gf_bytes *ret_password);

/* gf_default_user_note - requirepass was given with this value. */
void gf_default_user_note(struct gf_loader *loader, struct gf_bytes password);

/* gf_default_user_check - after all sources: complains of a hash whose password was not given. */
void gf_default_user_check(struct gf_loader *loader);
