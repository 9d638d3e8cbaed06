/* Brings what an operator asks of the whole cluster to the map's leader (ownership/registrar.h).
 *
 *   "@wish kind subject request term version known"   ---->   [result, term, version]
 */
#pragma once

#include "shards/base/placement/shared.h"
#include "shards/cluster/routing/job.h"

/* gf_admin_request_propose - adds the proposal to the shared commands.
 *
 * known_version   of the last shared command that this node had run before it made the proposal
 * Returns         GF_MSG_NONE when all serving nodes have run it; or the error for the client
 */
enum gf_message_id gf_admin_request_propose(struct gf_batch *batch,
                                            const struct gf_proposal *proposal,
                                            uint64_t known_version);

/* gf_admin_request_send - for a CLUSTER DRAIN, MOVE or RECOVER that has succeeded on this node with
 * this reply. When the map has it, that becomes the reply of the call; or else an error does. */
void gf_admin_request_send(struct gf_batch *batch, const struct gf_call *call,
                           struct gf_bytes reply);

/* gf_admin_request_receive - on any core of any node. */
void gf_admin_request_receive(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);
