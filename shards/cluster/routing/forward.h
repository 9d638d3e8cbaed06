/* Passes a connection's requests on to the one node that has all their keys.
 *
 * Happy path: the connection has a circuit to each node that owes it a reply. Its pipeline goes on
 * meanwhile, and the replies find their places in it like those of other cores.
 *
 * Order: all requests under way were sent by one version of the map. A circuit that bounces one
 * request bounces all later ones. When the others are answered, the bounced ones go again, in
 * order, through a circuit to this node itself. That one waits for the new map, and treats them as
 * a client's, because their keys may be on several nodes by now.
 *
 * Failure: a read whose circuit breaks goes again. A write may have run, so its client is closed.
 *
 * A node that hangs: the replies behind its own cannot leave. Once they take some memory, the
 * connection starts no more requests.
 *
 * The slow log: a request counts from when it is made until its reply is back, whichever way it has
 * taken (gf_request.passed_ns).
 *
 * On close: requests that are under way still run.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_command;
struct gf_conn;
struct gf_remote;
struct gf_request;

/* gf_forward_must_drain - no request of the connection may start, here or elsewhere, before those
 * under way are answered. */
bool gf_forward_must_drain(const struct gf_conn *conn);

/* gf_forward_is_all_at - all outstanding requests of the connection have gone to that node. */
bool gf_forward_is_all_at(const struct gf_conn *conn, uint16_t node);

/* gf_forward_command, gf_forward_exec - while the connection is being dispatched. The second takes
 * the connection's transaction. */
void gf_forward_command(struct gf_conn *conn, uint16_t node, const struct gf_command *command,
                        const struct gf_bytes *words, uint32_t count);
void gf_forward_exec(struct gf_conn *conn, uint16_t node, const struct gf_command *exec);

/* gf_forward_enqueue - makes a request that takes another way, and puts it into the pipeline. An
 * EXEC takes the connection's transaction. */
struct gf_request *gf_forward_enqueue(struct gf_conn *conn, const struct gf_command *command,
                                      const struct gf_bytes *words, uint32_t count);

/* gf_forward_to_self - all unanswered requests of a connection, linked by `together`, go again at
 * once, like bounced ones. The connection may have closed. */
void gf_forward_to_self(struct gf_remote *remote, const struct gf_conn *conn,
                        struct gf_request *first);

/* gf_forward_bar - no request follows those that are under way. */
void gf_forward_bar(struct gf_remote *remote);

/* gf_forward_tick - bars a clogged connection. Requests for this core's keys are not routed. */
void gf_forward_tick(struct gf_remote *remote);

/* gf_forward_leave - its connection closes, and has not dropped its requests yet. */
void gf_forward_leave(struct gf_remote *remote);
