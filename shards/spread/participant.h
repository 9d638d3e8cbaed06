/* One node's share of a transaction over several nodes. It is a job whose hold takes the keys, and
 * whose fiber waits for the steps that a circuit brings (steps.h).
 *
 * Happy path: it locks, runs calls, keeps undo records, and ends at @commit or @abort.
 *
 * Failure: when its circuit ends, or another participant asks about the transaction, it takes no
 * step any more. If it has changed something, it keeps its locks until doubt.h has the outcome.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_conn;
struct gf_remote;
struct gf_worker;

/* gf_node_participant_step - any step of steps.h, but @ask. */
void gf_node_participant_step(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);

/* gf_node_participant_leave - its connection drains or closes. */
void gf_node_participant_leave(struct gf_remote *remote);

/* gf_node_participants_fence - those of this transaction on this core take no step any more. */
void gf_node_participants_fence(struct gf_worker *worker, uint64_t id);
