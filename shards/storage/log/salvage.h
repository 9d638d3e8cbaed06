/* A replay that goes on behind the steps that fail (--salvage). Their keys are set aside
 * (quarantine.h).
 *
 * A step that crashes is written down (salvage_folder.h), and the process starts again. From then
 * on that step counts as failed. After a crash in the freeing of a value, its type is leaked.
 *
 * The result becomes the data by a rewrite. A single node moves to new logs (move.h). In a cluster
 * the partition is suspect (repair.h): a follower takes its leader's copy, and only a node that
 * comes to serve the partition gives keys up.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_replay;
struct gf_worker;

#define GF_SALVAGE_ADVICE "a start with --salvage FOLDER opens all other keys"

/* gf_salvage_start - after gf_replay_init: sets gf_replay.salvage if the node salvages. */
void gf_salvage_start(struct gf_worker *worker);
void gf_salvage_stop(struct gf_replay *replay);

/* gf_salvage_tick - in a cluster: ends the salvage when all partitions are sound. */
void gf_salvage_tick(struct gf_worker *worker);

/* gf_salvage_note_loss - something is lost that has no key, or whose keys are not known. */
void gf_salvage_note_loss(struct gf_worker *worker, uint16_t partition, const char *what);

/* gf_salvage_note_crash - gf_replay.step has crashed. Returns whether a new start gets further. */
bool gf_salvage_note_crash(struct gf_worker *worker);

/* The rest does nothing without a salvage. */

/* gf_salvage_forget - the partition was emptied, and is built again. */
void gf_salvage_forget(struct gf_replay *replay, uint16_t partition);

/* gf_salvage_conclude_partition - the core writes its log from now on. Names what is set aside, and
 * logs that those keys are gone. gf_salvage_conclude - for all of the core's partitions. */
void gf_salvage_conclude_partition(struct gf_worker *worker, uint16_t partition);
void gf_salvage_conclude(struct gf_worker *worker);
