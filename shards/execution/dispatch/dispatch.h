/* From a connection's bytes to running commands: parse ahead, prefetch, admit, route, run.
 *
 * The hot path of the server. A single-key command whose partition is on this core, with nothing of
 * the connection outstanding, allocates nothing, copies nothing, and answers into the connection's
 * output.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

struct gf_conn;
struct gf_worker;

/* gf_dispatch - run the requests at the start of `data`.
 *
 * Called by  the connection's core; the connection is open and not held.
 * Returns    bytes used up. The rest is an unfinished request, or what came behind a request that
 *            holds the connection; the caller keeps it.
 */
size_t gf_dispatch(struct gf_conn *conn, const char *data, size_t size);

/* gf_dispatch_is_overdue - this turn has run commands for so long that other clients should come
 * first. */
bool gf_dispatch_is_overdue(const struct gf_worker *worker);
