/* Client-side caching: telling clients that a key which they have read has changed.
 *
 * Default mode. Each partition records the readers of its keys (run/readers.h). The core that
 * changes a key tells the cores of its readers, and forgets them.
 *
 *   core B: GET k, for a client of core A --> partition.tracked: k: {client, A} --> answer
 *   core B: SET k, for anybody            --> publication to A: {k, its clients} --> core A: push
 *
 * The answer and the invalidation travel from B to A in that order, and A puts the push behind the
 * outstanding answers. So an invalidation never arrives before the value that it is about.
 * Nor does it arrive after the reply to the client's own write (barrier.h).
 *
 * Broadcasting mode. Nothing is remembered: every change goes to the cores that have such clients,
 * and is compared with their prefixes there. Keys that arrive together go out as one push per
 * prefix. A command over several cores runs on one of them, so its keys arrive together.
 *
 * Redirection. The invalidation goes to another connection, which must be a subscriber if it speaks
 * RESP2.
 *
 * Bounded: at every tick, a core that has more than its share of tracking-table-max-keys
 * invalidates some keys.
 *
 * A flush is announced with one null.
 *
 * A connection that tracks, or is the target of a redirection, stays on its core.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"
#include "core/bytes.h"
#include "core/list.h"
#include "shards/base/partitions/events.h"
#include "shards/base/partitions/name_table.h"
#include "shards/execution/run/readers.h"

struct gf_conn;
struct gf_publication;
struct gf_worker;

/* A connection that others redirect to. */
struct gf_redirect_target {
    struct gf_named named; /* first; worker->tracking->targets, by id */
    struct gf_conn *conn;
};

#define GF_REDIRECT_TO_NODE UINT16_MAX /* as `redirect_core`: the target is on another node */

#define GF_TRACKING_BATCH 1024u /* keys in one push, at most */

struct gf_trackings {
    struct gf_event_sink sink;
    struct gf_worker *worker;
    struct gf_name_table clients; /* gf_tracking of this core's connections */
    struct gf_list list;          /* the same                               */
    struct gf_name_table targets; /* gf_redirect_target                     */
    struct gf_list
        undelivered;         /* gf_publication.link: invalidations that clients have caused here */
    struct gf_list detained; /* gf_publish_leg.link: barriers that wait for some of them */
    uint64_t prefixes_count; /* of them all                            */
    uint64_t flush_seed;     /* of the command whose flush was told    */
    /* In a spread cluster: sends an invalidation to the node of the client's target. */
    void (*to_node)(struct gf_conn *conn, const struct gf_bytes *keys, uint32_t count);
};

void gf_tracking_init(struct gf_worker *worker);
void gf_tracking_deinit(struct gf_worker *worker);

/* gf_tracking_on - start tracking or change its options, and add copies of `count` prefixes.
 * gf_tracking_off stops it. gf_tracking_leave is for a connection that closes, and also ends
 * redirections to it. */
void gf_tracking_on(struct gf_conn *conn, const struct gf_tracking *options,
                    const struct gf_bytes *prefixes, uint32_t count);
void gf_tracking_off(struct gf_conn *conn);
void gf_tracking_leave(struct gf_conn *conn);

/* gf_tracking_expect - count a client that is about to enter BCAST mode (1), or stop counting it
 * (-1). The cores broadcast changes while the count is above 0. */
void gf_tracking_expect(struct gf_worker *worker, int by);

/* gf_tracking_find - by CLIENT ID, on this core; or NULL. */
struct gf_tracking *gf_tracking_find(struct gf_worker *worker, uint64_t id);

/* gf_tracking_target - others redirect to this connection from now on. */
void gf_tracking_target(struct gf_conn *conn);

/* gf_tracking_tell - an invalidation from another node. No keys stand for all. */
void gf_tracking_tell(struct gf_conn *conn, const struct gf_bytes *keys, uint32_t count);

/* gf_tracking_break - the connection that it redirects to is gone. */
void gf_tracking_break(struct gf_conn *conn);

/* gf_tracking_deliver - a publication for connections of this core. Returns how many there were.
 * gf_tracking_lost - nobody was there to be redirected to. */
uint64_t gf_tracking_deliver(struct gf_worker *worker, const struct gf_publication *publication);
void gf_tracking_lost(struct gf_worker *worker, const struct gf_publication *publication);

/* gf_tracking_deliver_batch - up to GF_TRACKING_BATCH publications of kind BCAST, for connections
 * of this core. Reorders `batch`. */
void gf_tracking_deliver_batch(struct gf_worker *worker, const struct gf_publication **batch,
                               uint32_t count);

/* gf_tracking_tick - keep the tables within their limit. */
void gf_tracking_tick(struct gf_worker *worker);

/* gf_tracking_keys, gf_tracking_items - of this core's partitions: keys remembered, and readers. */
uint64_t gf_tracking_keys(const struct gf_worker *worker);
uint64_t gf_tracking_items(const struct gf_worker *worker);
