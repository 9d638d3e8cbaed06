/* Tells the subscribers of keyspace events that a lost node has taken some along.
 *
 * No write waits for its events, and nobody can announce the keys that a cache has lost. A closed
 * connection is the only way to say so, as after a restart of Redis. Other subscribers stay,
 * because a publisher waits until all nodes have its message.
 */
#pragma once

struct gf_worker;

/* gf_missed_events_look - on each core, when it has a new map. */
void gf_missed_events_look(struct gf_worker *worker);
