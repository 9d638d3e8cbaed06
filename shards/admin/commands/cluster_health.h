/* CLUSTER HEALTH: one line for each node in trouble, with its name and the runbook's words. HEALTH
 * speaks only of the node that is asked, because probes act on it. cluster_command.c has the row.
 *
 * In a spread cluster each node tells its own part, and routing/health_call.h makes the lines.
 */
#pragma once

struct gf_exec;

void gf_cluster_health_of_seats(struct gf_exec *x);
void gf_cluster_health_of_self(struct gf_exec *x); /* in a spread cluster */
