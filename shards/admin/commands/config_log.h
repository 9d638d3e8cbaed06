/* The shared settings of a cluster (settings/scope.h) in its log. A single node logs only users,
 * indexes and its source.
 *
 * Each record is "CONFIG SET name value", in the partition that has the libraries (log/hooks.h).
 * From version 3 on, "CONFIG SET name splice SPLICE" changes a long value (settings/splice.h).
 * An option with a record has that value on every node. Any other option has the value that the
 * node was started with.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "shards/base/settings/settings.h"

struct gf_bytes;
struct gf_option;
struct gf_worker;

/* Of the keeper. */
struct gf_config_log {
    struct gf_settings settings; /* those of the start, changed by all records */
    bool has_record[];           /* by row */
};

/* gf_config_log_add - CONFIG SET has changed an option of this core. The leader's keeper logs it,
 * if it is shared. */
void gf_config_log_add(struct gf_worker *worker, const struct gf_option *row);

/* gf_config_log_find - settings with the logged value of the option; NULL: it has no record. */
const struct gf_settings *gf_config_log_find(const struct gf_worker *keeper,
                                             const struct gf_option *row);

/* The hooks of log/hooks.h. gf_config_log_forget frees all memory. */
void gf_config_log_rewrite(struct gf_worker *keeper);
bool gf_config_log_replay(struct gf_worker *keeper, const struct gf_bytes *words, uint32_t count);
void gf_config_log_forget(struct gf_worker *keeper);
void gf_config_log_share(struct gf_worker *keeper);
void gf_config_log_adopt(struct gf_worker *worker, const struct gf_worker *keeper);
