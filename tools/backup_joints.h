/* Decides the joints that are undecided where a backup ends (shards/storage/log/cut.h).
 *
 * Such a joint counts if all its partitions have their part, or if one has its DONE. The server's
 * replay has the same rule, but remembers only the last DONEs that a core has read. A backup has
 * the logs of several nodes in any order, so those may be the wrong ones. Here each partition
 * remembers its own, for as long as it does in a cluster.
 */
#pragma once

#include "shards/storage/log/entry.h"
#include "shards/storage/log/joint_commit.h"

/* Of one partition. Zeroed: none. */
struct backup_joints {
    struct gf_buf parts; /* that are undecided; owned */
    struct gf_outcomes outcomes;
    bool forgets; /* its log says when outcomes may go */
};

/* backup_joints_note - the step that was read last, of any kind. */
void backup_joints_note(struct backup_joints *joints, const struct gf_entry_reader *reader,
                        enum gf_entry_result what, bool is_spread);

/* backup_joints_decide - adds a DONE to `entry` for each part of partition `id` that counts.
 *
 * all        by partition
 */
void backup_joints_decide(const struct backup_joints *all, uint32_t partitions_count, uint16_t id,
                          struct gf_buf *entry);

/* backup_joints_deinit - leaves it zeroed. */
void backup_joints_deinit(struct backup_joints *joints);
