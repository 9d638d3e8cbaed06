/* Published messages and keyspace notifications in a spread cluster.
 *
 * Happy path: each core has an *outlet* to each other node, a circuit that carries them in order.
 * A PUBLISH is answered when all nodes have counted its receivers, and many may be under way.
 * A notification gets no reply.
 *
 * Failure: a node that is silent for two election timeouts is late. It is sent what follows, but
 * nobody waits for it until it answers. If messages are lost on the way, that node disconnects its
 * subscribers when it hears of it. So does a node that the others may have given up. A core that
 * has sent messages without a lease tells of a loss to each node that it gets to know then.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_command;
struct gf_conn;
struct gf_worker;

void gf_events_start(struct gf_worker *worker);

/* gf_events_must_drain - the request may not start before those that are outstanding are answered.
 * A subscriber must see what was written before a PUBLISH, and a later script may publish from
 * another node. So a PUBLISH is under way only beside others. */
bool gf_events_must_drain(const struct gf_conn *conn, const struct gf_command *command,
                          const struct gf_bytes *words);

/* gf_events_receive - "@event channel message"; "@event" alone tells of a loss. */
void gf_events_receive(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);

/* gf_events_count - "@count channel PUBLISH|SPUBLISH": the receivers of a message that is held. */
void gf_events_count(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);

/* gf_events_reach - this core's next message goes to that node, which has heard of all losses. */
bool gf_events_reach(const struct gf_worker *worker, uint64_t life);

/* gf_events_tick - five times in an election timeout: tells of losses, finds late nodes, and
 * forgets those that have gone. gf_events_leave - forgets all. */
void gf_events_tick(struct gf_worker *worker);
void gf_events_leave(struct gf_worker *worker);
