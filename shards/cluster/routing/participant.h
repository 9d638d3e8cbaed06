/* One node's share of a transaction over several nodes. It is a job whose hold takes the keys, and
 * whose fiber waits for the steps that a circuit brings (steps.h).
 *
 * Happy path: it locks, runs calls, keeps undo records, and ends at @commit or @abort. Calls that
 * arrive together run together, and share one send. Any other step holds the circuit.
 *
 * Failure: when its circuit ends, or another participant asks about the transaction, it takes no
 * step any more. If it has changed something, it keeps its locks until doubt.h has the outcome.
 *
 *   from               to          when
 *   LOCKING            RUNNING     @time, or the first step that may use a key
 *   RUNNING            PREPARED    with copies: @prepare has logged a part
 *   any of these       COMMITTED   @commit; with copies, writes must be PREPARED
 *   any of these       ABORTED     @abort
 *   PREPARED           IN_DOUBT    the coordinator is lost
 *   RUNNING            IN_DOUBT    ... in a cache, after a change
 *   LOCKING, RUNNING   ABORTED     ... otherwise
 *   IN_DOUBT           COMMITTED   the other nodes say so
 *   IN_DOUBT           ABORTED     they say so; or this node is deposed, and its logs decide
 *   IN_DOUBT           DROPPED     in a cache: they cannot tell
 *
 * A step that does not fit the state is another node's mistake. It ends the circuit.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_conn;
struct gf_remote;
struct gf_worker;

/* gf_node_participant_step - any step of steps.h, but @ask and @time. */
void gf_node_participant_step(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);

/* gf_node_participant_time - @time, which does not wake the fiber. */
void gf_node_participant_time(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);

/* gf_node_participant_leave - its connection drains or closes. */
void gf_node_participant_leave(struct gf_remote *remote);

/* gf_node_participants_fence - those of this transaction on this core take no step any more. */
void gf_node_participants_fence(struct gf_worker *worker, uint64_t id);

/* gf_node_participant_indexed - @indexed, after the participant has ended. */
void gf_node_participant_indexed(struct gf_conn *conn, const struct gf_bytes *words,
                                 uint32_t count);
