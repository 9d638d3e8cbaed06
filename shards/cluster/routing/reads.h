/* MGET, the other split reads and an EXEC of reads over nodes, in one round and without locks.
 * README.md argues that they are linearizable.
 *
 * Happy path: the reads of all connections leave together (linger.h, read_round.h). Their pipelines
 * go on meanwhile.
 *
 * Order: a connection's reads take effect in their order, because all that follow a failed one are
 * repeated with it. A read and any other request are under way together only if they share no key.
 *
 * Window: each repeat halves the number of a connection's reads that may be under way, and each
 * answer adds one. So the repeated work is linear in the length of a pipeline.
 *
 * Failure: from its third attempt on, a read keeps writers off its keys (read_locks.h). One that
 * still fails, or is refused, becomes a transaction. That runs all its commands, and counts those
 * that no attempt has counted. No request of the connection starts meanwhile.
 *
 * On close: batches that are under way come back, and no further attempt follows.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_command;
struct gf_conn;
struct gf_remote;
struct gf_worker;

void gf_reads_start(struct gf_worker *worker);
void gf_reads_stop(struct gf_worker *worker);

/* gf_reads_take - this request, whose keys are on several nodes, can go this way. */
bool gf_reads_take(const struct gf_conn *conn, const struct gf_command *command,
                   const struct gf_bytes *words, uint32_t count);

/* gf_reads_take_exec - so can the connection's EXEC, whose commands are independent. */
bool gf_reads_take_exec(const struct gf_conn *conn);

/* gf_reads_kept_size - bytes of the parts that have come back for its unanswered reads. */
size_t gf_reads_kept_size(const struct gf_remote *remote);

/* These two are called while the connection is dispatched. false: it must be drained first.
 *
 * gf_reads_add - starts such a request.
 * gf_reads_let_pass - another request, which uses only the keys that it names, is about to start
 * beside the connection's reads. */
bool gf_reads_add(struct gf_conn *conn, const struct gf_command *command,
                  const struct gf_bytes *words, uint32_t count);
bool gf_reads_let_pass(struct gf_conn *conn, const struct gf_command *command,
                       const struct gf_bytes *words, uint32_t count);
