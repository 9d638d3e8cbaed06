/* Brings what an operator asks of the whole cluster to the map's leader (ownership/registrar.h).
 *
 *   "@wish kind subject request term version known"   ---->   [result, term, version]
 */
#pragma once

#include "shards/cluster/routing/job.h"

/* gf_wishes_send - for a CONFIG SET, a change of libraries, or a CLUSTER DRAIN or RECOVER
 * that has succeeded on this node with this reply. When all serving nodes have it, that becomes
 * the reply of the call; or else an error does. */
void gf_wishes_send(struct gf_batch *batch, const struct gf_call *call, struct gf_bytes reply);

/* gf_wishes_propose - the same for a change of users or indexes, which this node has not made yet.
 * If there is anything to change, `reply` is an array: names and values of options, then the
 * client's reply. */
void gf_wishes_propose(struct gf_batch *batch, const struct gf_call *call, struct gf_bytes reply,
                       uint64_t known_version);

/* gf_wishes_set - a shared option. Returns whether all serving nodes have the value. */
bool gf_wishes_set(struct gf_batch *batch, struct gf_bytes name, struct gf_bytes value);

/* gf_wishes_receive - on any core of any node. */
void gf_wishes_receive(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);
