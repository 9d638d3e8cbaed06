/* A planted fault: what a command over several cores did is said to count before all of them have
 * it on the disk. In the place of shards/requests/joint_parts.c. */
#define gf_joint_keep joint_keep_honest
#include "shards/requests/joint_parts.c"
#undef gf_joint_keep

uint64_t gf_joint_keep(struct gf_worker *worker, const struct gf_joint *joint,
                       const struct gf_staged_entry *staged);

uint64_t gf_joint_keep(struct gf_worker *worker, const struct gf_joint *joint,
                       const struct gf_staged_entry *staged)
{
    uint64_t position = joint_keep_honest(worker, joint, staged);

    gf_joint_done(worker, joint, staged);
    return position;
}
