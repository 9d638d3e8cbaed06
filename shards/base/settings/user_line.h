/* The `user` lines of a config file. They add up in one setting, which users/edit.h checks later.
 *
 * CONFIG REWRITE of Redis adds a line `user default on ...` to every file. If that restricts
 * nothing but by one password, it counts as requirepass, so a variable or a flag can override it.
 */
#pragma once

#include "shards/base/settings/loader.h"

/* gf_user_line_is_password - false: the line asks for another user, or for a restriction.
 * ret_password: the password in plain text; empty if the line has none. */
bool gf_user_line_is_password(struct gf_loader *loader, struct gf_values values,
                              struct gf_bytes *ret_password);

/* gf_user_line_add - any other line. Its passwords become hashes at once. */
void gf_user_line_add(struct gf_loader *loader, struct gf_values values);

/* gf_user_line_note - requirepass was given with this value. */
void gf_user_line_note(struct gf_loader *loader, struct gf_bytes password);

/* gf_user_line_check - after all sources: a hash that no requirepass has had makes a user. */
void gf_user_line_check(struct gf_loader *loader);
