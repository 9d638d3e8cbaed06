/* A blocking command whose keys are not all served here. It holds its connection, and has no place
 * in its pipeline, so pushes pass it.
 *
 * With all keys on one node, it blocks there, on a circuit. It ends only there, too: a client that
 * hangs up finishes the circuit, so that no element is popped for nobody. When its partition moves,
 * it bounces, and goes to the next node with the time that is left.
 *
 * With keys on several nodes, it makes attempts that do not block, each a transaction. Before an
 * attempt, it asks the nodes to tell it of changes, by the means of client-side caching.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"
#include "shards/requests/waiters.h"

struct gf_command;
struct gf_remote;
struct gf_waiter;

/* gf_blocked_start - the connection has nothing outstanding. */
void gf_blocked_start(struct gf_conn *conn, const struct gf_command *command,
                      const struct gf_bytes *words, uint32_t count);

/* gf_blocked_send_away - a wait on this node has ended with GF_WAIT_AWAY, and is about to be
 * answered. Returns whether the connection stays held. */
bool gf_blocked_send_away(struct gf_waiter *waiter);

/* gf_blocked_end - CLIENT UNBLOCK. false: it does not wait on this node. */
bool gf_blocked_end(struct gf_conn *conn, enum gf_wait_end end);

/* gf_blocked_leave - its connection drains or closes. */
void gf_blocked_leave(struct gf_remote *remote);
