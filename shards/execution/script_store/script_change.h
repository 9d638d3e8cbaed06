/* Adding a script on all cores, and flushing all scripts. In a cluster, a change is done when a
 * majority has it too (script_record.h), whatever the durability. */
#pragma once

#include "shards/execution/script_store/script_text.h"

struct gf_fanout_command;

/* gf_script_change_add - compile a new text, and send the script to all cores. This core knows it
 * at once.
 *
 * Returns    the script, borrowed from this core's cache; or NULL, and the error is in `reply`
 */
struct gf_script_text *gf_script_change_add(struct gf_worker *worker, struct gf_bytes text,
                                            struct gf_reply *reply);

/* gf_script_change_check - the script with this text, for gf_script_change_pin. It is not added to
 * any cache.
 *
 * Returns    a reference; or NULL, and the error is in `reply`
 */
struct gf_script_text *gf_script_change_check(struct gf_worker *worker, struct gf_bytes text,
                                              struct gf_reply *reply);

/* SCRIPT LOAD and SCRIPT FLUSH. Both hold `command`, and finish it when all cores are done. */
void gf_script_change_pin(struct gf_fanout_command *command, struct gf_script_text *script);
void gf_script_change_flush(struct gf_fanout_command *command);

/* For script_record.h, on the keeper: what the leader has decided. No Lua runs.
 *
 * evicted_sha   may be empty, or unknown
 * Returns       false: no leader takes such a text
 */
bool gf_script_change_replay(struct gf_worker *keeper, struct gf_bytes text, bool pins,
                             struct gf_bytes evicted_sha);
void gf_script_change_replay_flush(struct gf_worker *keeper);
