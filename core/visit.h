/* A visit: a core handles its own messages to a sleeping peer, as that peer, instead of waking it.
 *
 * Waking a thread costs more than five GETs. But a core's state does not need the core's thread, as
 * long as only one thread uses it at a time. So a thread that sleeps leaves its state open:
 *
 *     the owner's thread    turn | open ............................. | close, turn
 *     a visitor's thread              | begin: messages, work, end |  ^ waits for the end
 *
 * The driver does need its thread, which is in the kernel meanwhile. An operation that is started
 * during a visit is only noted, and the owner starts it when it closes. Nobody can tell, because
 * `done` never runs inside the call that starts an operation.
 *
 * A fiber that begins in a visit may go on in another thread. So no address of a thread-local
 * variable may be kept across a pause: the files that have such variables are never inlined into
 * others (CMakeLists.txt).
 *
 * mesh.h says which messages lead to a visit, and core.c what happens in one.
 */
#pragma once

#include <stdbool.h>

struct gf_core;
struct gf_visits;

struct gf_visits *gf_visits_create(void);
void gf_visits_destroy(struct gf_visits *visits);

/* gf_visits_open - the core's thread is about to wait in its driver. Until gf_visits_close, it must
 * not touch anything of the core but the driver's own state. */
void gf_visits_open(struct gf_core *core);

/* gf_visits_close - waits for a visit to end, and starts the operations that visits have noted. */
void gf_visits_close(struct gf_core *core);

/* gf_visit_begin - this thread gets the state of `peer`. False: it is not open, or is visited. */
bool gf_visit_begin(struct gf_core *core, struct gf_core *peer);

/* gf_visit_needs_driver - the visit has noted operations, so the peer must be woken. */
bool gf_visit_needs_driver(const struct gf_core *peer);

void gf_visit_end(struct gf_core *core, struct gf_core *peer);
