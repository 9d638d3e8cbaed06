/* Decides when a log is rewritten (compact.h), how fast others may write meanwhile, and reserves
 * the disk space for it.
 *
 * A round writes all keys once. The segments of the round before go in step with it, and all other
 * old ones at its end. So the disk must have room for the data that came since, or for all of it
 * the first time. The same holds each time in a cluster, because a follower's files may have
 * another order. A log that has taken that room can never be made shorter again. Therefore a round
 * begins
 *
 *   when the log is much larger than the data; or
 *   when it holds a command so long that a start would need much more memory than the data; or
 *   when it would gain more than there is room to spare, besides what it needs itself; or
 *   when the log has grown by that much since the last round, which is the last chance.
 *
 *     | old entries | data | to spare | what a round needs |
 *     '--- gain ---'        '-- room on the disk ---------'
 *
 * During a round, writes wait if they would take its space. When that may happen soon, the disk is
 * called scarce, and only then is every write checked (durable.h).
 *
 * Writes also wait if they outrun the round. For each byte of data that it has passed, the log may
 * grow by two, the round's own included. A round begins at twice the data, so the log stays within
 * four times the data, and is back at twice the data when the old segments have gone.
 *
 * A round that cannot fit does not start. So the data may only grow while one does
 * (compact_reserve.h).
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define GF_COMPACT_LONG_SIZE (32u << 20) /* bytes of a command that no start minds */

struct gf_compact;
struct gf_worker;

/* gf_compact_measure - how much of the disk is free: a system call, so not for every write. All
 * below goes by what it was then. */
void gf_compact_measure(struct gf_worker *worker);

/* gf_compact_measure_start - the same, when the log was replayed or the node begins to lead. */
void gf_compact_measure_start(struct gf_worker *worker);

/* gf_compact_tell - tell the other cores how much room this one has and needs. */
void gf_compact_tell(struct gf_worker *worker);

/* gf_compact_measure_begin - a round begins. gf_compact_measure_keys - it has written all keys: how
 * large are they? gf_compact_measure_log - it has ended: how long is the log, at least? */
void gf_compact_measure_begin(struct gf_worker *worker);
void gf_compact_measure_keys(struct gf_worker *worker);
void gf_compact_measure_log(struct gf_worker *worker);

/* gf_compact_ratio_ppm - bytes that a round takes for a million bytes of data; 0: not known. The
 * log keeps it for the next run or leader, which is told by gf_compact_learn_ratio. */
uint64_t gf_compact_ratio_ppm(const struct gf_worker *worker);
void gf_compact_learn_ratio(struct gf_worker *worker, uint64_t ratio_ppm);

/* gf_compact_round_size - bytes that a whole round takes. gf_compact_room_for_round - those that it
 * may count on if it begins now. */
uint64_t gf_compact_round_size(const struct gf_worker *worker);
uint64_t gf_compact_room_for_round(const struct gf_worker *worker);

/* gf_compact_need_size - the most room that the rest of this round takes at a time, or the next
 * round. gf_compact_next_need_size - the same for a round that directly follows a complete one. */
uint64_t gf_compact_need_size(const struct gf_worker *worker);
uint64_t gf_compact_next_need_size(const struct gf_worker *worker);

/* gf_compact_used_size - bytes of this core's files that entries have taken. */
uint64_t gf_compact_used_size(const struct gf_worker *worker);

/* gf_compact_note_command - the log of a partition, of any core, has a command of `size` bytes,
 * more than GF_COMPACT_LONG_SIZE. */
void gf_compact_note_command(const struct gf_worker *worker, uint16_t partition, uint64_t size);

/* gf_compact_has_long_command - one was noted since the last round began, and the data is not much
 * larger. */
bool gf_compact_has_long_command(const struct gf_worker *worker);

/* gf_compact_is_too_large - the log is much larger than its data. */
bool gf_compact_is_too_large(const struct gf_worker *worker);

/* gf_compact_awaits_leaders - in a spread cluster: the old files will go once the leaders of all
 * partitions in them have rewritten those, and that may still come soon. */
bool gf_compact_awaits_leaders(const struct gf_worker *worker);

/* gf_compact_is_tight - the room is hardly enough for a round. */
bool gf_compact_is_tight(const struct gf_worker *worker);

/* gf_compact_partitions_left - those still to be written before all have been. */
uint64_t gf_compact_partitions_left(const struct gf_worker *worker);

/* gf_compact_may_write - there is a partition to begin, or to go on with. */
bool gf_compact_may_write(const struct gf_worker *worker);

/* gf_compact_needs_room - a round takes all the room there is: others wait until it has got
 * further. */
bool gf_compact_needs_room(const struct gf_worker *worker);

/* gf_compact_lose - a write has made the round begin again with `data` bytes, which took `size` in
 * the log. They count as written by clients, so such writes have to wait in the end. */
void gf_compact_lose(struct gf_compact *compact, uint64_t size, uint64_t data);

/* gf_compact_is_outrun - writes wait until the round has got further. gf_compact_is_pressed - they
 * soon will. */
bool gf_compact_is_outrun(const struct gf_worker *worker);
bool gf_compact_is_pressed(const struct gf_worker *worker);

/* gf_compact_needs_old_files - in a cluster: the files that wait for a slow follower must go,
 * because the log is at its bound, or the next round needs their room. */
bool gf_compact_needs_old_files(const struct gf_worker *worker);

/* gf_compact_is_late - a round that runs has no time to lose: it is pressed, the log is far too
 * large, or room is scarce. */
bool gf_compact_is_late(const struct gf_worker *worker);

/* gf_compact_is_scarce - it might before anybody looks again. */
bool gf_compact_is_scarce(const struct gf_worker *worker);

/* gf_compact_is_overdue - on a follower: the leader should have rewritten this log long ago. */
bool gf_compact_is_overdue(const struct gf_worker *worker);

/* gf_compact_round_length - partitions of one round. */
uint32_t gf_compact_round_length(const struct gf_worker *worker);

/* In a spread cluster. gf_compact_old_size - bytes at the log's beginning that should go.
 * gf_compact_asked_partition - a served one whose rewrite is asked for; or GF_NO_PARTITION. */
uint64_t gf_compact_old_size(struct gf_worker *worker);
uint32_t gf_compact_asked_partition(const struct gf_worker *worker);
