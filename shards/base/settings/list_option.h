/* The options `user` and `search-indexes`, whose values are ropes that all cores share.
 *
 * Their fields in gf_settings point at gf_rope.initial. So a field tells whether its list is empty,
 * but does not have the text.
 */
#pragma once

#include "shards/base/settings/rope.h"

struct gf_option;
struct gf_settings;

bool gf_settings_is_list(const struct gf_option *row);

/* All three are borrowed until the settings get another. */
struct gf_rope *gf_settings_list(const struct gf_settings *settings, const struct gf_option *row);
struct gf_rope *gf_settings_users(const struct gf_settings *settings);
struct gf_rope *gf_settings_indexes(const struct gf_settings *settings);

/* gf_settings_list_put - the settings take over the caller's hold, and release their old rope of
 * that syntax. */
void gf_settings_list_put(struct gf_settings *settings, struct gf_rope *rope);

/* gf_settings_list_allows - whether a piece is fit for a line of the config file. */
bool gf_settings_list_allows(struct gf_bytes piece);

/* For gf_settings_init, after the table has made plain texts; and for gf_settings_deinit. */
void gf_settings_lists_init(struct gf_settings *settings);
void gf_settings_lists_deinit(struct gf_settings *settings);
