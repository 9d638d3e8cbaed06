/* Which cold values a command needs. Only with gf_worker.cold. */
#pragma once

#include "modules/module.h"
#include "shards/storage/cold/fetch.h"
#include "shards/storage/cold/large_keys.h"
#include "shards/storage/cold/page_in.h"

/* A command as it will run. */
struct gf_cold_command {
    const struct gf_command *row;
    const struct gf_bytes *words;
    uint32_t words_count;
    uint32_t db;
};

/* gf_cold_command_would_block - it needs a value that has not been read. All of its keys are
 * this core's, or lent to it. */
bool gf_cold_command_would_block(struct gf_worker *worker, struct gf_cold_command command);

/* gf_cold_object_may_wait - the command reads blocks or extents of this value for itself, and may
 * have to wait for them. gf_cold_command_may_wait - the same for its first keys. */
bool gf_cold_object_may_wait(const struct gf_worker *worker, const struct gf_command *row,
                             const struct gf_object *object);
bool gf_cold_command_may_wait(struct gf_worker *worker, struct gf_cold_command command);

/* gf_cold_command_note - gf_large_keys_note for a write with one key. */
void gf_cold_command_note(struct gf_worker *worker, struct gf_cold_command command,
                          struct gf_large_key key, const struct gf_object *object);

/* gf_cold_command_locate - for a command like MGET, sets gf_exec.located unless it is set, so that
 * the look for stubs and the command share their cache misses. That lasts until the next call.
 * Returns true if it has found that no key is a stub. */
bool gf_cold_command_locate(struct gf_worker *worker, struct gf_cold_command command,
                            struct gf_exec *x);

/* gf_cold_is_walked_by - the command reads every value, and pauses for the disk: DEBUG DIGEST. */
bool gf_cold_is_walked_by(const struct gf_worker *worker, const struct gf_command *command);

/* gf_cold_is_copying - a command with these flags repeats what another server has done, under
 * REPLICAOF or import-mode. So it must run (page_in.h). */
bool gf_cold_is_copying(const struct gf_worker *worker, uint32_t flags);

/* gf_cold_command_page_in - gf_page_in_add for each value that it needs. */
void gf_cold_command_page_in(struct gf_cold_command command, struct gf_page_in *in);

/* gf_cold_command_lacks - for a replay, which has all keys in one keyspace: the command needs a
 * value that has not been read. Adds all that it needs to `fetch`, unless that is NULL. */
bool gf_cold_command_lacks(struct gf_worker *worker, struct gf_cold_command command,
                           const struct gf_keyspace *keyspace, struct gf_fetch *fetch);

/* gf_cold_command_spill - gf_cold_spill_key for each of its keys. */
void gf_cold_command_spill(struct gf_worker *worker, struct gf_cold_command command);
