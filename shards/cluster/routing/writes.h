/* MSET, DEL, UNLINK and an EXEC of independent commands over nodes. Those of a core's connections
 * form groups (linger.h), and each group is one transaction.
 *
 * Happy path: the group locks those of its keys that are free, and runs the writes that have all of
 * theirs. The others join the next group. Writes that were refused four times form groups of their
 * own, which wait for their locks.
 *
 * Large values: in a cache, an abort evicts a changed value that has no undo record (undo.h). So a
 * write that would change one is left out, too. It joins a group whose writes all use the same
 * nodes, and which therefore fails only with a node that the write needs.
 *
 * Order: a connection is in one group at a time, with its first writes. Only further such writes
 * start while it has some.
 *
 * Failure: after an abort, each write becomes a transaction of its own, by the way of a bounced
 * request (forward.h). So none gets the error of another. If the outcome is unknown, all clients
 * whose writes have run are disconnected.
 *
 * On close: the writes still run.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_command;
struct gf_conn;
struct gf_worker;

void gf_writes_start(struct gf_worker *worker);
void gf_writes_stop(struct gf_worker *worker);

/* gf_writes_take - this request, whose keys are on several nodes, can go this way. */
bool gf_writes_take(const struct gf_conn *conn, const struct gf_command *command,
                    const struct gf_bytes *words, uint32_t count);

/* gf_writes_take_exec - so can the connection's EXEC, whose commands are independent. */
bool gf_writes_take_exec(const struct gf_conn *conn);

/* gf_writes_add - starts it, while the connection is dispatched; an EXEC takes its transaction.
 * false: drain the connection first. */
bool gf_writes_add(struct gf_conn *conn, const struct gf_command *command,
                   const struct gf_bytes *words, uint32_t count);

/* gf_writes_are_pending - on this core, of any kind of server. */
bool gf_writes_are_pending(const struct gf_worker *worker);
