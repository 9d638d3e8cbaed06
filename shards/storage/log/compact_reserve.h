/* Shares the disk among the cores, and keeps the reserve in which a round always fits.
 *
 * A deletion takes room in the log, perhaps far more than the key did. Only a round gives room
 * back. So the data stops growing while the disk holds, for every core:
 *
 *     | slack | the keys | deletions | what a round needs |
 *
 * Then any number of deletions can go on: when they have used their part, they wait for a round.
 * The slack is what precedes the keys in their first segment.
 *
 * The cores add up what they have and need. One of them may hold most of the data, and only the sum
 * of their accounts of it is right.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_worker;

/* gf_compact_publish - set this core's gf_disk_use. goes_on: a round runs, and is not stuck. */
void gf_compact_publish(struct gf_worker *worker, bool goes_on);

/* gf_compact_survey - ask the disk and the other cores. What follows goes by their answers. */
void gf_compact_survey(struct gf_worker *worker);

/* gf_compact_room_size - bytes that this core can append without harm to another core's running
 * round. gf_compact_share_size - at most that: what its round needs, and its share of what all can
 * spare. */
uint64_t gf_compact_room_size(const struct gf_worker *worker);
uint64_t gf_compact_share_size(const struct gf_worker *worker);

/* gf_compact_others_rewrite - a round of another core has taken room that it will give back. */
bool gf_compact_others_rewrite(const struct gf_worker *worker);

/* gf_compact_should_give - another core needs the room of this core's spare files. */
bool gf_compact_should_give(const struct gf_worker *worker);

/* gf_compact_slack_size - bytes of a core's files that may be of no use to a round. */
uint64_t gf_compact_slack_size(const struct gf_worker *worker);

/* gf_compact_headroom - bytes of the disk beyond the reserves of all cores; negative if it is
 * smaller than they are. */
int64_t gf_compact_headroom(const struct gf_worker *worker);

enum gf_reserve_state {
    GF_RESERVE_KEPT,    /* the data may grow */
    GF_RESERVE_UNSURE,  /* writes wait: a round is about to show how large the data is */
    GF_RESERVE_REACHED, /* the data may not grow */
};

enum gf_reserve_state gf_compact_reserve_state(const struct gf_worker *worker);

/* The ways out of a full disk. gf_compact_needed_size - so many free bytes for each core will do.
 * gf_compact_excess_percent - so much of the data has to be deleted; 100: all of it. */
uint64_t gf_compact_needed_size(const struct gf_worker *worker);
uint32_t gf_compact_excess_percent(const struct gf_worker *worker);
