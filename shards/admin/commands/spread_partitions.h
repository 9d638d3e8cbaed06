/* CLUSTER PARTITIONS, MOVE and DRAIN. cluster_command.c has the rows, and README.md the lines.
 *
 * The node that the client has asked writes a line for each partition from its map. Each node adds
 * the figures of those that it owns, and routing/session_calls.c joins all that.
 */
#pragma once

struct gf_exec;

void gf_cluster_partitions_run(struct gf_exec *x);

/* These only check the words. routing/admin_request.c takes them on. */
void gf_cluster_move_run(struct gf_exec *x);
void gf_cluster_drain_run(struct gf_exec *x);
