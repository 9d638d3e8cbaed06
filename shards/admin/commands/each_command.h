/* CLUSTER EACH command argument...: runs a command about one node on all of them, and answers a
 * pair for each: its name, and its reply in RESP2 or an error. cluster_command.c has the row.
 *
 * The node that is asked checks the user's right to that command. The others trust it.
 */
#pragma once

struct gf_exec;

void gf_cluster_each_of_seats(struct gf_exec *x);

/* gf_cluster_each_prepare - in a spread cluster: answers the checked request as a bulk string,
 * which routing/session_calls.c then sends. */
void gf_cluster_each_prepare(struct gf_exec *x);
