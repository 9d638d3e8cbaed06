/* Options whose values must not appear in any log. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_bytes;
struct gf_command;
struct gf_option;

/* gf_settings_is_secret - `row` may be NULL. */
bool gf_settings_is_secret(const struct gf_option *row);

/* gf_config_is_secret - the index-th word of a request must not be shown to anybody: a password
 * that CONFIG SET sets. */
bool gf_config_is_secret(const struct gf_command *command, const struct gf_bytes *words,
                         uint32_t index);
