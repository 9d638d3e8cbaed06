/* Turns a running node of a cluster with one leader into a founder of a spread cluster.
 *
 * It begins when the directory says so, and the office has left (one_leader/conversion.h). Core 0
 * then sends rounds over all cores:
 *
 *   DRAINING    No request is admitted. Those under way end, and so do the links to the peers.
 *   REPLACING   Each core stops the parts of one leader, and starts those of a spread node. The log
 *               stays open, and the keys stay in memory.
 *   OPENING     The requests that have waited go their new way.
 *
 * Clients keep their connections, unless they have state that only a leader could serve.
 *
 * Failure: a node restarts instead if it is starting or rebuilding, or if its requests do not end.
 * On close: the ordinary shutdown begins while it drains, or after it has opened.
 */
#pragma once

struct gf_worker;

/* Both on core 0. gf_spreading_stop may be called in any case. */
void gf_spreading_start(struct gf_worker *worker);
void gf_spreading_stop(struct gf_worker *worker);
