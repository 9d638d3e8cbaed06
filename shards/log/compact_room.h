/* Decides when a log is rewritten (compact.h), and reserves the disk space for it.
 *
 * A round writes all keys once; only when it has ended do the old segments go. So the disk must
 * have room for the data once more, and a log that has taken that room can never be made shorter
 * again, however little is in it. Therefore a round begins
 *
 *   when the log is much larger than the data; or
 *   when it would gain more than there is room to spare, besides what it needs itself.
 *
 *     | old entries | data | to spare | what a round needs |
 *     '--- gain ---'        '-- room on the disk ---------'
 *
 * During a round, writes wait if they would take its space. When that may happen soon, the disk is
 * called scarce, and only then is every write checked (durable.h).
 *
 * A round that cannot fit does not start. The last space is kept for commands that delete.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_worker;

/* gf_compact_measure - how much of the disk is free: a system call, so not for every write. All
 * below goes by what it was then. */
void gf_compact_measure(struct gf_worker *worker);

/* gf_compact_measure_begin - a round begins. gf_compact_measure_log - all has just been written
 * anew: how much was it, and how long is the log, at least? */
void gf_compact_measure_begin(struct gf_worker *worker);
void gf_compact_measure_log(struct gf_worker *worker);

/* gf_compact_resume - a leader has taken office, and has its `marks`. Its predecessor may have used
 * up the room of a round that it did not finish. If no whole round fits, that one goes on. */
void gf_compact_resume(struct gf_worker *worker);

/* gf_compact_partitions_left - those still to be written before all have been. */
uint64_t gf_compact_partitions_left(const struct gf_worker *worker);

/* gf_compact_may_write - there is a partition to begin, or to go on with. */
bool gf_compact_may_write(const struct gf_worker *worker);

/* gf_compact_needs_room - a round takes all the room there is: others write when it is done, and
 * there is more. */
bool gf_compact_needs_room(const struct gf_worker *worker);

/* gf_compact_needs_old_files - in a cluster: no round runs, and the next one needs the room of the
 * files that wait for a slow follower. */
bool gf_compact_needs_old_files(const struct gf_worker *worker);

/* gf_compact_can_give - another core may have a segment's room that this one has: it has enough for
 * its next round without. */
bool gf_compact_can_give(const struct gf_worker *worker);

/* gf_compact_is_late - a round that runs has no time to lose: the log grows faster than it should,
 * or room is scarce. */
bool gf_compact_is_late(const struct gf_worker *worker);

/* gf_compact_is_scarce - it might before anybody looks again. */
bool gf_compact_is_scarce(const struct gf_worker *worker);

/* gf_compact_is_overdue - on a follower: the leader should have rewritten this log long ago. */
bool gf_compact_is_overdue(const struct gf_worker *worker);
