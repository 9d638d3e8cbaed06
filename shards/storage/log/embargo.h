/* Holds back the news of a change until the change is committed: in a cluster, with `sync`.
 *
 * A failover may lose any write that is not committed. So keyspace events, invalidations and the
 * messages of scripts wait like answers do. Each such item is a gf_settle.
 *
 * Most commands are logged in the turn in which they run, and their items just wait for that batch.
 * A command with staged entries, or in slices, is logged later. It is the *cause* of its items,
 * which are collected until it lifts their embargo. So a long script delays nobody else's items.
 * A cause lifts its embargo before it unlocks, which keeps the items about one key in order.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "shards/base/partitions/name_table.h"

struct gf_settle;
struct gf_worker;

/* Of one core. Zeroed = empty. */
struct gf_embargo {
    const void *cause;            /* of the running command: gf_run.staged, its slice, or NULL */
    struct gf_name_table bundles; /* the collected items, by cause */
};

bool gf_embargo_is_on(const struct gf_worker *worker);

/* gf_embargo_hold - calls item->done when the running command, and all that this core has logged,
 * is committed. The caller limits the number of items. */
void gf_embargo_hold(struct gf_worker *worker, struct gf_settle *item);

/* gf_embargo_lift - the changes of `cause` are committed.
 * gf_embargo_logged - they are in this core's log, and need no second phase. */
void gf_embargo_lift(struct gf_worker *worker, const void *cause);
void gf_embargo_logged(struct gf_worker *worker, const void *cause);

/* gf_embargo_keep - the items that `cause` has so far stay, also after gf_embargo_void. */
void gf_embargo_keep(struct gf_worker *worker, const void *cause);

/* gf_embargo_void - they were undone, or may never count. Its items are done at once, with this
 * position. Returns whether there were any. */
#define GF_EMBARGO_VOID UINT64_MAX
bool gf_embargo_void(struct gf_worker *worker, const void *cause);
