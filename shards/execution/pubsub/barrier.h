/* Holds a caching client's replies until the invalidations of its own writes are with them.
 * Otherwise the client could take the reply to its SET, and then read the old value from its cache.
 *
 * An invalidation goes another way than the reply: it may cross cores, wait for a commit,
 * or lie behind later replies. Each core counts those that it has not delivered yet, by writer.
 *
 * Happy path: the counts are zero when the output is due, and it leaves. Otherwise the connection
 * gets a barrier, and starts no request while it has that. The barrier sends a message to each
 * core with a count, which comes home behind the writer's invalidations.
 *
 * In a spread cluster, the circuit that has brought the write gets a barrier too. It ends when the
 * client's listener (routing/listeners.h) has put its pushes into the relay that both share.
 *
 * On close, and when tracking ends, the output leaves without them.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_conn;
struct gf_publication;
struct gf_publish_leg;
struct gf_worker;

/* gf_barrier_holds - gf_conn_hooks.holds_output. gf_barrier_end - if the connection has one. */
bool gf_barrier_holds(struct gf_conn *conn);
void gf_barrier_end(struct gf_conn *conn);

/* gf_barrier_note - sets the writer of a new invalidation, and counts it. 0 is no client. */
void gf_barrier_note(struct gf_worker *worker, struct gf_publication *invalidation,
                     uint64_t writer);

/* gf_barrier_reached - all legs of an invalidation, or of a barrier's message, are home. */
void gf_barrier_reached(struct gf_worker *worker, struct gf_publication *publication);

/* gf_barrier_detains - a barrier's leg has arrived. true: it waits, and then arrives again. */
bool gf_barrier_detains(struct gf_worker *worker, struct gf_publish_leg *leg);
