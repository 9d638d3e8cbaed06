/* How one founder goes on with the map when most have lost theirs (raft/recovery.h).
 *
 *   WHOLE <--> LOST <--> REPLACED     Either of the last two ends by itself when a leader or a
 *     ^          |          |         majority is back.
 *     |          v          v
 *     +---------- SEIZED ---+
 *
 * An operator may seize the map's group in LOST and in REPLACED. A cache does so by itself in
 * REPLACED. README.md says why its clients then read no old value.
 *
 * Failure: a founder that restarts in SEIZED has forgotten the survivors, so the first map of a
 * cache begins all partitions empty.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_beat;
struct gf_cluster_map;
struct gf_standing;
struct gf_worker;

/* All on core 0. These for the map's group, on a founder: */
void gf_map_recovery_start(struct gf_worker *worker);
void gf_map_recovery_leave(struct gf_worker *worker);
void gf_map_recovery_stop(struct gf_worker *worker);

/* gf_map_recovery_look - the group's view has been renewed. */
void gf_map_recovery_look(struct gf_worker *worker, const struct gf_standing *standing);

/* gf_map_recovery_is_overtaken - another founder has made a later recovery than this one knows. */
bool gf_map_recovery_is_overtaken(const struct gf_worker *worker);

/* gf_map_recovery_hear - a node that does not lead has got this beat. Returns the advice for the
 * sender's log, which is empty unless the majority seems lost. */
const char *gf_map_recovery_hear(struct gf_worker *worker, const struct gf_beat *beat);

/* gf_map_recovery_amend - a leader begins in `term` with this map from its log. If a recovery lies
 * between the two, the map gets a version above all earlier ones, and in a cache only those keys
 * stay that are sure to be the latest. */
void gf_map_recovery_amend(struct gf_worker *worker, struct gf_cluster_map *map, uint64_t term);

/* For CLUSTER RECOVER, on any node: */

/* gf_map_recovery_why_not - NULL: this node has the map, and no majority of the founders is
 * there. */
const char *gf_map_recovery_why_not(const struct gf_worker *worker);

/* gf_map_recovery_begin - without such a reason: it goes on alone, and the others join it. false:
 * the majority has not been missing for long enough. */
bool gf_map_recovery_begin(struct gf_worker *worker);
