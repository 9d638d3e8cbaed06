/* The file `access-baseline`: a node's configuration as it last saw it (users/baseline.h).
 *
 * A node has one beside the file `access`, or in a cluster that may have users. Without it, nothing
 * counts as edited. All calls block, and a failed write is logged.
 */
#pragma once

#include <stdint.h>

struct gf_driver;
struct gf_server;
struct gf_settings;
struct gf_worker;

/* gf_baseline_file_open - before the cores start: fills server->edits. Returns GF_OK, or why the
 * file cannot be read. */
int gf_baseline_file_open(struct gf_server *server, struct gf_driver *driver,
                          const struct gf_settings *logged);

/* gf_baseline_file_renew - the log has all edits of this start. */
void gf_baseline_file_renew(const struct gf_server *server, struct gf_driver *driver,
                            const struct gf_settings *logged);

/* gf_baseline_file_seen - how many marks the history had when the baseline last changed. */
uint64_t gf_baseline_file_seen(const struct gf_worker *worker);

/* gf_baseline_file_follow - logged values have changed, on the core that stores them. */
void gf_baseline_file_follow(struct gf_worker *worker);

/* What the server writes itself is no edit: ACL SAVE, or CONFIG REWRITE with these settings.
 * After an error, the next start would take it for one, and undo later changes. */
int gf_baseline_file_saved(const struct gf_worker *worker);
int gf_baseline_file_rewritten(const struct gf_worker *worker, const struct gf_settings *settings);
