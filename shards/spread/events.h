/* Keyspace notifications in a spread cluster: each goes to all other nodes, on a circuit that gets
 * no replies. If some are lost on the way, that node disconnects its subscribers when it hears of
 * it. */
#pragma once

#include <stdint.h>

#include "core/bytes.h"

struct gf_conn;
struct gf_worker;

void gf_events_send(struct gf_worker *worker, struct gf_bytes channel, struct gf_bytes message);

/* gf_events_receive - "@event channel message"; "@event" alone tells of a loss. */
void gf_events_receive(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);

/* gf_events_tick - tells of losses, and forgets nodes that have gone. gf_events_leave - all. */
void gf_events_tick(struct gf_worker *worker);
void gf_events_leave(struct gf_worker *worker);
