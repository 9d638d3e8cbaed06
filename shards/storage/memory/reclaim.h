/* Memory that can be had without evicting a key. Each call does a small, bounded step.
 *
 * Garbage is data that clients can no longer reach and that is freed in slices: flushed keyspaces,
 * and big values that were deleted, replaced, expired or evicted. Only its own core frees it.
 */
#pragma once

#include <stdbool.h>

struct gf_server;
struct gf_worker;

/* gf_reclaim_is_pending - some core has garbage. Any core. */
bool gf_reclaim_is_pending(const struct gf_server *server);

/* gf_reclaim_garbage - free some of this core's. false: there is none that it may touch now. */
bool gf_reclaim_garbage(struct gf_worker *worker);

/* gf_reclaim_visited - at each tick: takes back the blocks that this thread has allocated in visits
 * (core/visit.h), and that their owners have freed. It does not run in slices. */
void gf_reclaim_visited(struct gf_worker *worker);

/* gf_reclaim_pages - give free pages and extents back to the system, or empty a sparse page;
 * objects may move. false: there is nothing worth it. */
bool gf_reclaim_pages(struct gf_worker *worker);

/* gf_reclaim_step - garbage, else pages, else expired data. false: only eviction is left. */
bool gf_reclaim_step(struct gf_worker *worker);
