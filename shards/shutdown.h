/* Ending the node in order, on SIGTERM, SIGINT or SHUTDOWN.
 *
 *   0  with sigterm-keeps-majority, a signal waits until the cluster can spare the node
 *   1  stopping is set; a node of a cluster hands over and leaves (one_leader/office.h)
 *   2  no new clients; what clients asked is finished and answered, then they are closed; after
 *      GF_SHUTDOWN_GRACE_MS they are closed as they are
 *   3  a core with nothing left says so; when all have, they leave their loops
 *
 * A full disk gets the same grace period. Then the process writes what fits, logs what is lost, and
 * ends.
 *
 * A core that is busy with one long command makes everybody wait for it; SIGINT, once the server is
 * stopping, ends the process at once.
 *
 * A core that is done becomes busy again when another core hands it a connection. The sender is not
 * done until its message is home, so the node cannot stop in between. A core also becomes busy
 * again when it sends a message to the clients of another core.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_server;
struct gf_worker;

#define GF_SHUTDOWN_GRACE_MS 2000

/* gf_shutdown_wait - on the main thread: until a signal or SHUTDOWN; false: until a restart. */
bool gf_shutdown_wait(struct gf_server *server);

/* gf_shutdown_is_signaled - on the main thread: a signal or SHUTDOWN has come, within that time. */
bool gf_shutdown_is_signaled(uint32_t timeout_ms);

/* gf_shutdown_poll - at every tick of a core. */
void gf_shutdown_poll(struct gf_worker *worker);

/* gf_shutdown_is_quiet - nobody is connected to this core, and nothing of its own is under way. */
bool gf_shutdown_is_quiet(const struct gf_worker *worker);

/* gf_shutdown_now - on a core that never served, because another could not start: turns it until
 * nothing is open any more. A core that stopped in order has nothing open. */
void gf_shutdown_now(struct gf_worker *worker);
