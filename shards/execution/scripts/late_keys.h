/* Keys that a script gets after the clock has moved on.
 *
 * All commands of a script run at the time of its start, so nothing expires between them. But other
 * clients have used an undeclared key until the script got it, at later times:
 *
 *     100  the script starts
 *     105  k expires; a client sees that, or the expiry cycle frees it
 *     110  the script gets k, and runs APPEND k at time 100
 *
 * Such a key is *late*. Before a command sees it, it *catches up*: whatever had expired by 110 is
 * removed, so it looks the same at both times. Before the first write, the log gets a command that
 * makes the replay do the same. From then on the key is like a declared one. A key catches up in
 * all databases, because MOVE, COPY and SWAPDB reach into others.
 *
 * A key that a feed or the other site covers leaves only with its hints, which a read cannot log.
 * So a read hides what has expired of it, and the first write that names it removes that.
 *
 * KEYS, SCAN and RANDOMKEY remove nothing. They skip the keys that catching up would remove.
 */
#pragma once

#include "modules/keyspace/catch_up.h"
#include "shards/base/partitions/partition.h"
#include "shards/execution/scripts/call.h"

/* gf_late_keys_possible - false: the rest of this header would have no effect. */
static inline bool gf_late_keys_possible(const struct gf_hold *hold)
{
    return hold->last_key_ms > hold->slice.now_ms || hold->all_since_ms > hold->slice.now_ms;
}

/* gf_late_keys_before, gf_late_keys_after - around a command, for the keys that it names. The first
 * may pause. */
void gf_late_keys_before(struct gf_hold *hold, const struct gf_call *call);
void gf_late_keys_after(struct gf_hold *hold, const struct gf_call *call);

/* The view of a command that uses keys without naming them. */
struct gf_late_view {
    struct gf_partition_space space; /* a key catches up when the command finds it here */
    struct gf_walk_clock clock;
    struct gf_hold *hold;
    const struct gf_call *call;
};

/* gf_late_view_open, gf_late_view_close - around such a command. The hold has all keys, or all
 * that a SORT can find. */
void gf_late_view_open(struct gf_late_view *view, struct gf_hold *hold, const struct gf_call *call);
void gf_late_view_close(struct gf_late_view *view);
