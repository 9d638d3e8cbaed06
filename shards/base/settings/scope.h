/* Which settings all nodes of a cluster have in common. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_bytes;
struct gf_option;
struct gf_settings;

/* gf_settings_is_shared - CONFIG SET changes this option on all nodes. `row` may be NULL. */
bool gf_settings_is_shared(const struct gf_option *row);

/* gf_config_set_is_shared - the request is a CONFIG SET that names such an option, so the leader
 * must run it. The caller has made sure that words[0] is CONFIG or FT.CONFIG. */
bool gf_config_set_is_shared(const struct gf_bytes *words, uint32_t count);

/* gf_settings_is_indexes - it holds the definitions of indexes. `row` may be NULL. */
bool gf_settings_is_indexes(const struct gf_option *row);

/* gf_settings_is_destinations - it holds the feeds and the other site. `row` may be NULL. */
bool gf_settings_is_destinations(const struct gf_option *row);

/* gf_settings_is_of_tls - it is a tls-* option. Each node has its own values for those. */
bool gf_settings_is_of_tls(const struct gf_option *row);

/* gf_settings_take_own - `to` gets the node's own options that differ between `before` and
 * `after`. */
void gf_settings_take_own(struct gf_settings *to, const struct gf_settings *before,
                          const struct gf_settings *after);
