/* Session commands, and the slow path of a request.
 *
 * A session command (GF_HOME) may use its connection. It runs on the connection's core, after all
 * earlier requests of the connection were answered. Its row is an ordinary one, but its gf_exec is
 * the first member of a gf_session_exec.
 */
#pragma once

#include <stdbool.h>

#include "modules/module.h"
#include "shards/execution/requests/session_exec.h"

struct gf_ahead;

/* gf_session_run - admit a request that is not on the hot path. Then refuse it, queue it for EXEC,
 * run it, or hand it to gf_route.
 *
 * Returns    false: nothing was done, and the request must be tried again later
 */
bool gf_session_run(struct gf_conn *conn, const struct gf_ahead *ahead,
                    const struct gf_bytes *words);

/* gf_session_is_subscribed_ping - whether this is PING in subscriber mode, which runs as a session
 * command. */
bool gf_session_is_subscribed_ping(const struct gf_conn *conn, const struct gf_command *command);

/* gf_session_run_queued - run a session command for EXEC. The connection must not be held. The
 * answer goes to conn->reply; the command may hold the connection and answer later. */
void gf_session_run_queued(struct gf_conn *conn, const struct gf_command *command,
                           const struct gf_bytes *words, uint32_t words_count);
