/* Fetches the scripts that a request names by SHA, and that only other nodes have.
 *
 * EVAL leaves its script on the nodes that it passes, and a node that joins has none. Clients
 * expect one cache. So EVALSHA, SCRIPT EXISTS and an EXEC with them wait while all nodes are asked.
 * They then run as on a single node, whether or not anything was found.
 *
 *   "@scripts sha..."   ---->   an array of the texts that the node has
 */
#pragma once

#include "shards/execution/dispatch/admission.h"

/* gf_script_search_admit - GO, or LATER: the connection is held. */
enum gf_admission_verdict gf_script_search_admit(struct gf_conn *conn,
                                                 const struct gf_command *command,
                                                 const struct gf_bytes *words, uint32_t count);

void gf_script_search_answer(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);
