/* Client-side caching in a spread cluster.
 *
 * A caching client has a *listener* on each other node: a circuit with the client's id that has
 * CLIENT TRACKING on. The client's reads come over the same relay, and so to the same core. So that
 * node sends its invalidations to the listener, and this one passes them on to the client.
 *
 * When a listener is lost, the client is told to drop all that it has cached. A node that gives a
 * partition away tells its listeners the same.
 */
#pragma once

#include <stdbool.h>

struct gf_conn;
struct gf_remote;

/* gf_listeners_renew - makes the connection's listeners agree with its CLIENT TRACKING, and with
 * the map. */
void gf_listeners_renew(struct gf_conn *conn);

/* gf_listeners_change - CLIENT TRACKING has run. gf_listeners_are_ready - all have answered. */
void gf_listeners_change(struct gf_conn *conn);
bool gf_listeners_are_ready(const struct gf_conn *conn);

/* gf_listeners_leave - closes them; it does not tidy. */
void gf_listeners_leave(struct gf_remote *remote);
