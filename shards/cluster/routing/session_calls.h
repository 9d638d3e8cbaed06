/* The session commands that concern other nodes. Each runs here first, as on a single node, and its
 * reply decides what the others are told:
 *
 *   CLIENT UNBLOCK, CLIENT KILL ID, PUBSUB           all nodes; the counts are added up
 *   SAVE, BGSAVE, BGREWRITEAOF                       all nodes; SAVE needs all their answers
 *   SCRIPT KILL, FUNCTION KILL                       all nodes; one success is enough
 *   MEMORY SAMPLE, CLUSTER EACH                      all nodes; their answers are listed
 *   CLUSTER DRAIN, MOVE, RECOVER                     the map's leader
 *   WATCH, CLIENT TRACKING                           watches.h, listeners.h
 *
 * A command that changes shared state says itself what the others must run: its proposal goes to
 * the map's leader, or for scripts to all nodes.
 *
 * A node that does not answer within two election timeouts is left out.
 */
#pragma once

#include "shards/cluster/routing/job.h"

/* gf_session_call_spans - the request of this connection is one of them. */
bool gf_session_call_spans(const struct gf_conn *conn, const struct gf_command *command,
                           const struct gf_bytes *words, uint32_t count);

/* gf_session_call_is_early - any request of a provisional client that must wait for the lease.
 * Until then the node may lack the cluster's password, and other nodes send it no messages. */
bool gf_session_call_is_early(const struct gf_conn *conn, const struct gf_command *command,
                              const struct gf_bytes *words, uint32_t count);

/* gf_session_call_run - a gf_spread_job_run for such a request. */
enum gf_txn_verdict gf_session_call_run(struct gf_batch *batch, struct gf_job *job);

/* gf_session_call_on_conn - the `on_conn` of gf_over_nodes_hooks. */
bool gf_session_call_on_conn(struct gf_batch *batch, const struct gf_call *call,
                             struct gf_conn *conn);
