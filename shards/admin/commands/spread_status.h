/* CLUSTER STATUS: a spread cluster as its operator sees it. cluster_command.c has the row.
 *
 * Each node writes a line about itself, and routing/session_calls.c joins them. The node that the
 * client has asked puts its map in front, and the map's leader adds what waits. README.md
 * explains the lines.
 */
#pragma once

struct gf_exec;

void gf_cluster_status_run(struct gf_exec *x);
