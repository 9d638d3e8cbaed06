/* Which settings all nodes of a cluster have in common. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_bytes;
struct gf_option;

/* gf_settings_is_shared - CONFIG SET changes this option on all nodes. `row` may be NULL. */
bool gf_settings_is_shared(const struct gf_option *row);

/* gf_config_set_is_shared - the request is a CONFIG SET that names such an option, so the leader
 * must run it. The caller has made sure that words[0] is CONFIG. */
bool gf_config_set_is_shared(const struct gf_bytes *words, uint32_t count);
