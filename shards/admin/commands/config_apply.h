/* Makes a core's settings take effect, at the start and after CONFIG SET. */
#pragma once

#include "core/bytes.h"

struct gf_rope;
struct gf_option;
struct gf_worker;

/* gf_worker_set_option - sets and logs a valid value, unless a later version has come first.
 *
 * version    from gf_server.next_setting
 */
void gf_worker_set_option(struct gf_worker *worker, const struct gf_option *row,
                          struct gf_bytes value, uint64_t version);

/* gf_worker_set_list - the same for users or indexes, without a copy. */
void gf_worker_set_list(struct gf_worker *worker, const struct gf_option *row, struct gf_rope *list,
                        uint64_t version);

/* gf_worker_apply_settings - derive what the hot path reads after `settings` changed. */
void gf_worker_apply_settings(struct gf_worker *worker);
