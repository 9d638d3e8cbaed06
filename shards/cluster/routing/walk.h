/* Reads of all keys, outside a transaction: SCAN, KEYS, DBSIZE, RANDOMKEY, DEBUG DIGEST.
 *
 * They take no locks across nodes, so they are no snapshot of the cluster. Each partition answers
 * exactly once. A SCAN goes from node to node until it has as many keys as its COUNT.
 */
#pragma once

#include "shards/cluster/routing/job.h"

/* gf_walk_run - a gf_spread_job_run. */
enum gf_txn_verdict gf_walk_run(struct gf_batch *batch, struct gf_job *job);

/* gf_walk_read_alone - as in gf_over_nodes_hooks. A key that moves meanwhile may answer twice. */
enum gf_txn_verdict gf_walk_read_alone(struct gf_batch *batch, struct gf_call *call);

/* gf_walk_partition_of - where a cursor of SCAN points. false: it is no cursor. */
bool gf_walk_partition_of(const struct gf_worker *worker, struct gf_bytes cursor,
                          uint32_t *ret_partition);
