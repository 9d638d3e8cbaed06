/* The line of waiters at one key. Private to the waiters (waiters.h).
 *
 * A line lives in the partition of its key, and is lent with it. A change of the key makes the line
 * ready. When the changing command is over, the partition's own core gives the waiters their turns
 * in order. If a turn is not over at once, the line stands still (is stalled) until it is.
 *
 * The waiters of a tree are lazy: they take nothing from each other, so their line is served once
 * in a turn of the core, and only those run whom the changes concern (modules/revisions/wake.h).
 *
 * In a cluster, a failover could keep a pop, and lose the write that had emptied an earlier key of
 * it in another partition. So a line knows from which position of the log its key is missing
 * whatever is lost. A value that is served at once does not move that position: its push and its
 * pop are in one entry.
 */
#pragma once

#include "shards/base/partitions/key_table.h"
#include "shards/execution/blocking/waiter.h"

struct gf_wait_line {
    struct gf_key_node keyed; /* first                                                   */
    uint16_t partition;
    _Atomic bool filled;           /* the key may hold a value that was not served at once    */
    _Atomic uint64_t missing_at;   /* that position, in its core's log; UINT64_MAX: not known */
    bool swapped;                  /* SWAPDB changed it; other cores may not have swapped yet */
    uint32_t round;                /* one more with each change                               */
    uint32_t round_fertile;        /* of the last change that may have brought a value        */
    uint32_t round_served;         /* when `next` began at the front                          */
    uint32_t behind;               /* places that get a turn when the key is missing, too     */
    uint32_t needs_key;            /* ... and so do the places of such waiters                */
    uint32_t eager;                /* places of waiters that are not lazy                     */
    uint64_t marked_ns;            /* when a MARK queued (wait_confirm.h); UINT64_MAX: none   */
    struct gf_link ready_link;     /* gf_waiting.ready, or gf_partition.waited_ready; or free */
    struct gf_link *next;          /* while it is ready: the place to look at next; or NULL   */
    struct gf_wait_place *stalled; /* whose turn is not over; or NULL                         */
    struct gf_list places;         /* gf_wait_place.link, oldest first; never empty           */
};

/* All of these but the last two are called by the core that has the partition now. */

/* gf_wait_place_value - what the key holds, which may be a stub; or NULL. */
const struct gf_object *gf_wait_place_value(const struct gf_worker *worker,
                                            const struct gf_wait_place *place);

/* gf_wait_place_is_served_by - there is a value, of the type that the waiter wants. */
bool gf_wait_place_is_served_by(const struct gf_wait_place *place, const struct gf_object *value);

/* gf_wait_line_is_busy - others in line at this key have not had their turn yet. */
bool gf_wait_line_is_busy(const struct gf_worker *worker, const struct gf_wait_place *place);

/* gf_wait_line_join - line up. A place that is in line stays where it is, and its turn is over.
 *
 * behind     it has not taken the value that is there, and gets a turn in any case
 */
void gf_wait_line_join(struct gf_worker *worker, struct gf_wait_place *place, bool behind);

/* gf_wait_line_missing_at - the place is in line, and its key is missing. Returns the position at
 * which no failover can bring a value back. On the partition's own core. */
uint64_t gf_wait_line_missing_at(struct gf_worker *worker, const struct gf_wait_place *place);

/* gf_wait_line_unmark - the line at this key, if there is one. The place may have left it. */
void gf_wait_line_unmark(struct gf_worker *worker, const struct gf_wait_place *place);

/* gf_wait_line_leave - fine for a place that is not in line. */
void gf_wait_line_leave(struct gf_worker *worker, struct gf_wait_place *place);

/* gf_wait_line_leave_soon - on the partition's own core: now, or when the partition is back. */
void gf_wait_line_leave_soon(struct gf_worker *worker, struct gf_wait_place *place);

/* gf_wait_line_yield - on the partition's own core: a waiter that is ASIDE gives up its turn. */
void gf_wait_line_yield(struct gf_worker *worker, struct gf_wait_place *place);
