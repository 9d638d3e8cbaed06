/* Replays one command or one value. Private to the replay (replay.h).
 *
 * A function returns false when the log cannot be replayed; gf_replay.refused may say why.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "shards/base/partitions/partition.h"
#include "shards/storage/log/replay.h"

#define GF_REPLAY_STEP_ELEMENTS 4u /* of a gf_pace: they take about as long as a small command */

/* gf_replay_value - stores the value that `reader` has just read, or adds a piece to its draft. */
bool gf_replay_value(struct gf_worker *worker, const struct gf_entry_reader *reader,
                     uint16_t partition);

/* gf_replay_command - runs the command that `reader` has just read. */
bool gf_replay_command(struct gf_worker *worker, const struct gf_entry_reader *reader,
                       struct gf_partition_space *space);

/* gf_replay_space_init - what the commands of this partition's log may see. */
void gf_replay_space_init(struct gf_worker *worker, uint16_t partition,
                          struct gf_partition_space *ret_space);
