/* Replays the parts of commands over several cores: all of them, or none. Private to the replay
 * (replay.h).
 *
 * A function returns false when the log cannot be replayed; gf_replay.refused may say why.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "shards/storage/log/joint_commit.h"
#include "shards/storage/log/replay.h"

/* The part of one partition, of which it is not known whether it counts. */
struct gf_aside {
    struct gf_link link;           /* gf_replay.aside               */
    struct gf_link partition_link; /* among those of its partition  */
    uint64_t number;
    struct gf_bytes entry; /* behind `partitions` */
    bool ran;              /* at the end of a start: it counts */
    uint16_t partition;
    uint32_t partitions_count;
    uint16_t partitions[]; /* that have a part */
};

/* gf_replay_joint_add - sets a part aside until it is decided, unless it is there already. */
void gf_replay_joint_add(struct gf_replay *replay, uint16_t partition,
                         const struct gf_entry_joint *joint);

bool gf_replay_has_aside(const struct gf_replay *replay, uint16_t partition, uint64_t number);
/* gf_replay_first_aside - of the partition; or NULL. */
const struct gf_aside *gf_replay_first_aside(const struct gf_replay *replay, uint16_t partition);

/* gf_replay_joint_done - the log says that a part counts: runs it. */
bool gf_replay_joint_done(struct gf_worker *worker, uint16_t partition, uint64_t number);

/* gf_replay_joint_done_served - the same in a partition that this core serves (serving.h). */
bool gf_replay_joint_done_served(struct gf_worker *worker, uint16_t partition, uint64_t number);

/* gf_replay_aside_keys - appends the hashes of the keys that a part changes, and lowers *since_ms
 * to its clock. Returns false: it may change any key, or needs a draft. */
bool gf_replay_aside_keys(struct gf_worker *worker, const struct gf_aside *aside,
                          struct gf_buf *hashes, uint64_t *since_ms);

/* gf_replay_joint_abort - the log says that a part does not count: drops it. */
void gf_replay_joint_abort(struct gf_replay *replay, uint16_t partition, uint64_t number);

/* gf_replay_outcomes - what a partition remembers, in a cluster. */
struct gf_outcomes *gf_replay_outcomes(struct gf_replay *replay, uint16_t partition);

/* gf_replay_joints_forget - the partition is emptied: drops its parts and outcomes. */
void gf_replay_joints_forget(struct gf_worker *worker, uint16_t partition);

/* gf_replay_joints_finish - after all logs were read: runs the remaining parts that count. */
bool gf_replay_joints_finish(struct gf_worker *worker);

/* gf_replay_joints_conclude - writes DONE for those parts to the log. */
void gf_replay_joints_conclude(struct gf_worker *worker);

/* gf_replay_joints_deinit - frees the parts that were set aside. */
void gf_replay_joints_deinit(struct gf_replay *replay);
