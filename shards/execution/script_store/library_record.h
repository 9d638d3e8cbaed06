/* Function libraries in the log. Each record is a COMMAND step (log/entry.h):
 *
 *   FUNCTION LOAD name text [function flags description]...   adds or replaces a library
 *   FUNCTION DELETE name
 *   FUNCTION FLUSH
 *
 * `flags` is a decimal number: enum gf_script_flag, plus 256 if the function has a description.
 *
 * LOAD lists the functions so that a replay runs no Lua. A start therefore cannot fail on a time
 * limit or a memory limit. A version without functions refuses such a log for its unknown command.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "shards/execution/script_store/library_set.h"

struct gf_buf;
struct gf_entry_state;
struct gf_staged_entry;
struct gf_worker;

/* Called while the log is on. Without `staged`, they write to the log itself. */
void gf_library_record_all(struct gf_worker *keeper, struct gf_staged_entry **staged,
                           const struct gf_library_set *set);

/* gf_library_record_words - any command in the keeper's log, also of scripts or settings. */
void gf_library_record_words(struct gf_worker *keeper, struct gf_staged_entry **staged,
                             const struct gf_bytes *words, uint32_t count);

/* gf_library_record_into - as gf_library_record_all, into an entry that is in no log. */
void gf_library_record_into(struct gf_buf *entry, struct gf_entry_state *state,
                            const struct gf_library_set *set);

/* The hooks `replay` and `forget` of log/hooks.h. */
bool gf_library_record_replay(struct gf_worker *keeper, const struct gf_bytes *words,
                              uint32_t count);
void gf_library_record_forget(struct gf_worker *keeper);
