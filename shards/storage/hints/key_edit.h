/* The server's own commands on one key, in database 0 and in the hidden ones.
 *
 * They run at once, never pause, and are never refused. Each is logged by its words, so followers
 * and a start need to know nothing of hints. All that run in one turn are in one entry.
 */
#pragma once

#include "core/buf.h"
#include "shards/base/partitions/keys.h"

struct gf_exec;
struct gf_object;
struct gf_staged_entry;
struct gf_worker;

/* The write that an edit is a part of. */
struct gf_edit_cause {
    struct gf_worker *worker;
    struct gf_staged_entry **staged; /* as gf_run.staged */
    uint64_t now_ms;
    bool is_background; /* no command runs; the partition is this core's own */
    bool is_merge;      /* its changes of database 0 are news for feeds, but not for the site */
};

struct gf_key_edit {
    struct gf_edit_cause cause;
    struct gf_bytes key; /* borrowed */
    uint64_t hash;
    struct gf_partition *partition;
    struct gf_buf reply; /* of the last run */
};

/* gf_key_edit_init - the key's partition is at hand, and nobody else holds the key. */
void gf_key_edit_init(struct gf_key_edit *edit, const struct gf_edit_cause *cause,
                      struct gf_bytes key);

/* gf_key_edit_init_strict - for the key of a running command with GF_EDITS_HINTS. Its answer waits
 * until all that it sees and changes is committed. */
void gf_key_edit_init_strict(struct gf_key_edit *edit, const struct gf_exec *x);
void gf_key_edit_deinit(struct gf_key_edit *edit);

/* gf_key_edit_run - words[1] is the key. Returns the reply in RESP2, valid until the next run. */
struct gf_bytes gf_key_edit_run(struct gf_key_edit *edit, uint32_t db, const struct gf_bytes *words,
                                uint32_t count);

/* gf_key_edit_read - the same for a reply that is a string. Its data is NULL for any other. */
struct gf_bytes gf_key_edit_read(struct gf_key_edit *edit, uint32_t db,
                                 const struct gf_bytes *words, uint32_t count);

/* gf_key_edit_log_expiry - logs that the expired key leaves database 0. The caller removes it. */
void gf_key_edit_log_expiry(struct gf_key_edit *edit);

/* gf_key_edit_peek - what lives there at now_ms, perhaps a stub; or NULL. */
struct gf_object *gf_key_edit_peek(const struct gf_key_edit *edit, uint32_t db, uint64_t now_ms);

/* gf_hint_memory - bytes of any key with its value, about, also if that is on disk. */
size_t gf_hint_memory(const struct gf_worker *worker, const struct gf_object *object);
