/* CLUSTER FIGURES: one line about the load of each node, for the console's charts.
 * cluster_command.c has the row, and console/README.md explains the line.
 *
 * The other nodes are asked for INFO figures. A release without that section answers an empty
 * text and counts no error, so the command needs no version of the cluster. In a spread cluster,
 * routing/session_calls.c asks them.
 */
#pragma once

struct gf_exec;

void gf_cluster_figures_of_seats(struct gf_exec *x);
void gf_cluster_figures_of_self(struct gf_exec *x); /* in a spread cluster */
