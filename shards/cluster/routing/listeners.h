/* Client-side caching in a spread cluster.
 *
 * A caching client has a *listener* on each other node: a circuit with the client's id that has
 * CLIENT TRACKING on. The client's reads come over the same relay, and so to the same core. So that
 * node sends its invalidations to the listener, and this one passes them on to the client.
 *
 * When a listener is lost, or begins after the client may have read from its node, the client is
 * told to drop all that it has cached. A node that gives a partition away tells its listeners the
 * same.
 *
 * If the client redirects to a client of another node, the listener there has that REDIRECT. It is
 * sent the invalidations of all other nodes as "@invalidate key ...".
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "shards/base/placement/cluster_map.h"

struct gf_conn;
struct gf_remote;
struct gf_worker;

void gf_listeners_start_passing(struct gf_worker *worker);

/* gf_listeners_node_of - the other node that gives out this CLIENT ID; or GF_NO_NODE, as on any
 * server without a map. */
uint16_t gf_listeners_node_of(const struct gf_worker *worker, uint64_t client);

/* gf_listeners_invalidate - "@invalidate key ..."; no keys stand for all. */
void gf_listeners_invalidate(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);

/* gf_listeners_renew - makes the connection's listeners agree with its CLIENT TRACKING, and with
 * the map. */
void gf_listeners_renew(struct gf_conn *conn);

/* gf_listeners_change - CLIENT TRACKING has run. gf_listeners_are_ready - all have answered.
 * gf_listeners_give_up - the client goes on without those that have not. */
void gf_listeners_change(struct gf_conn *conn);
bool gf_listeners_are_ready(const struct gf_conn *conn);
void gf_listeners_give_up(struct gf_conn *conn);

/* gf_listeners_leave - closes them; it does not tidy. */
void gf_listeners_leave(struct gf_remote *remote);
