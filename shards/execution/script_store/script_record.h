/* Scripts in the log of a cluster, so that the next leader knows them. Each record is a COMMAND
 * step (log/entry.h) in the log that holds the libraries:
 *
 *   SCRIPT LOAD text        adds a pinned script, or pins one
 *   EVAL text 0 [sha]       adds a script that may be evicted, and evicts the one with that SHA
 *   SCRIPT FLUSH
 *
 * Only the leader knows which scripts are in use, so followers evict what it names. A single node
 * logs no scripts, and passes over these records.
 *
 * While the cluster's version is below 2, or a disk is full, changes are not logged. The keeper
 * logs its whole cache as soon as it can again.
 *
 * All functions run on the keeper (change.h).
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "shards/execution/script_store/script_text.h"

struct gf_worker;

/* gf_script_record_is_on - a change that is made now gets into the log. */
bool gf_script_record_is_on(const struct gf_worker *keeper);

/* The keeper's cache has changed. `evicted` may be NULL. */
void gf_script_record_add(struct gf_worker *keeper, const struct gf_script_text *added, bool pins,
                          const struct gf_script_text *evicted);
void gf_script_record_flush(struct gf_worker *keeper);

/* gf_script_record_catch_up - log the whole cache, if the log has missed a change. On any core. */
void gf_script_record_catch_up(struct gf_worker *worker);

/* The hooks `size`, `rewrite`, `replay` and `forget` of log/hooks.h. */
uint64_t gf_script_record_size(const struct gf_worker *keeper);
void gf_script_record_rewrite(struct gf_worker *keeper);
bool gf_script_record_replay(struct gf_worker *keeper, const struct gf_bytes *words,
                             uint32_t count);
void gf_script_record_forget(struct gf_worker *keeper);
