/* The writes that REPLICAOF makes for its source, and the errors that end the copy. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"
#include "protocol/messages.h"

struct gf_chain;
struct gf_command;
struct gf_worker;

/* gf_source_mode_user - the user that writes for the source now. In a spread cluster it changes
 * with the map's leader, so that a former one cannot write on. */
uint64_t gf_source_mode_user(const struct gf_worker *worker);

/* gf_source_mode_note_error - a command has got this error on this core.
 * If it was a write of the source and lacked room, the copy will stop. But a snapshot is pipelined,
 * and a piece behind a refused one would make a value that the source never had. So
 * gf_source_mode_refusal has the same error for the later writes, until that copy has ended.
 * Otherwise it returns GF_MSG_NONE. */
void gf_source_mode_note_error(struct gf_worker *worker, const struct gf_command *command,
                               enum gf_message_id error);
enum gf_message_id gf_source_mode_refusal(const struct gf_worker *worker,
                                          const struct gf_command *command);

/* gf_source_mode_is_failure - this reply is an error that ends the copy. gf_source_mode_has_failed
 * - the command's reply is one, or has one among its elements. */
bool gf_source_mode_is_failure(struct gf_bytes reply);
bool gf_source_mode_has_failed(const struct gf_command *command, struct gf_chain *reply);

/* gf_source_mode_is_stale - that user writes for a source that another node has taken over. A job
 * asks again after it has waited. */
bool gf_source_mode_is_stale(const struct gf_worker *worker, uint64_t user);
