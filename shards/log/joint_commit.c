/* Frees a joint commit, and remembers those that are complete. See joint_commit.h. */
#include "shards/log/joint_commit.h"

#include "core/alloc.h"
#include "shards/log/record.h"

void gf_joint_deinit(struct gf_joint *joint)
{
    gf_staged_entries_free(joint->staged);
    gf_free(GF_MEMORY_LOG, joint->partitions);
    *joint = (struct gf_joint){0};
}

void gf_joints_add(struct gf_buf *joints, uint64_t number)
{
    if (joints->size >= 2 * GF_JOINTS_KEPT * sizeof(number))
        gf_buf_consume(joints, GF_JOINTS_KEPT * sizeof(number));
    gf_buf_add(joints, (struct gf_bytes){.data = (const char *)&number, .size = sizeof(number)});
}
