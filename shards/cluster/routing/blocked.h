/* A blocking command whose keys are not all served here. It holds its connection, and has no place
 * in its pipeline, so pushes pass it.
 *
 * With all keys on one node, it blocks there, on a circuit. It ends only there, too: a client that
 * hangs up finishes the circuit, so that no element is popped for nobody. When its partition moves,
 * it bounces, and goes to the next node with the time that is left. There it lines up by the time
 * at which it began.
 *
 * With keys on several nodes, it makes attempts that do not block, each a transaction. A *scout* on
 * each node keeps its place in the lines there, and calls for the next attempt at its turn. So all
 * waiters at a key are served in their order, and one element wakes only one of them.
 *
 * No push passes an attempt. So a read that its client caches always makes attempts, and its reply
 * comes before the invalidation.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"
#include "shards/execution/blocking/waiters.h"

struct gf_blocked;
struct gf_command;
struct gf_remote;
struct gf_waiter;

/* gf_blocked_start - the connection has nothing outstanding. */
void gf_blocked_start(struct gf_conn *conn, const struct gf_command *command,
                      const struct gf_bytes *words, uint32_t count);

/* gf_blocked_send_away - a wait on this node has ended with GF_WAIT_AWAY, and is about to be
 * answered. Returns whether the connection stays held. */
bool gf_blocked_send_away(struct gf_waiter *waiter);

/* gf_blocked_scout - "@scout command key ..."; see gf_waiter_start_scout.
 * gf_blocked_pass - "@pass circuit": that scout's turns have brought nothing, and are over. */
void gf_blocked_scout(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);
void gf_blocked_pass(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);

/* gf_blocked_is_counted - in blocked_clients, on any kind of server. A client counts once: on the
 * node where it blocks, or on its own if it has scouts. */
bool gf_blocked_is_counted(const struct gf_conn *conn);

/* gf_blocked_may_write - it may take a value without a further turn in a line. */
bool gf_blocked_may_write(const struct gf_blocked *blocked);

/* gf_blocked_end - CLIENT UNBLOCK. false: it does not wait on this node. */
bool gf_blocked_end(struct gf_conn *conn, enum gf_wait_end end);

/* gf_blocked_review - ends the wait if the connection's user has lost the right to it. */
void gf_blocked_review(struct gf_conn *conn);

/* gf_blocked_leave - its connection drains or closes. */
void gf_blocked_leave(struct gf_remote *remote);
