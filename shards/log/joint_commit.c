/* Staged entries of several cores. See joint_commit.h. */
#include "shards/log/joint_commit.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "shards/log/record.h"
#include "shards/requests/multi.h"
#include "shards/server.h"
#include "shards/worker.h"

static struct gf_part *part_of(const struct gf_worker *worker, struct gf_part *parts,
                               uint32_t count, uint16_t partition)
{
    uint16_t core = worker->server->router.owners[partition];
    uint32_t i = 0;

    while (i < count && parts[i].core != core)
        i++;
    GF_ASSERT(i < count); /* what a command changes, it had locked */
    return &parts[i];
}

/* With a number, the parts have to know of each other. */
static void joint_name(struct gf_worker *worker, struct gf_joint *joint,
                       const struct gf_part *parts, uint32_t count)
{
    uint32_t place = 0;

    while (joint->number == 0)
        joint->number = gf_worker_seed(worker);
    for (uint32_t i = 0; i < count; i++) {
        for (const struct gf_staged_entry *stage = parts[i].staged; stage; stage = stage->next)
            joint->partitions_count++;
    }
    joint->partitions =
        gf_alloc(GF_MEMORY_LOG, joint->partitions_count * sizeof(*joint->partitions));
    for (uint32_t i = 0; i < count; i++) {
        for (const struct gf_staged_entry *stage = parts[i].staged; stage; stage = stage->next)
            joint->partitions[place++] = stage->partition;
    }
}

void gf_joint_deal(struct gf_worker *worker, struct gf_joint *joint, struct gf_part *parts,
                   uint32_t parts_count)
{
    while (joint->staged) {
        struct gf_staged_entry *stage = joint->staged;
        struct gf_part *part = part_of(worker, parts, parts_count, stage->partition);

        joint->staged = stage->next;
        stage->next = part->staged;
        part->staged = stage;
    }
    for (uint32_t i = 0; i < parts_count; i++)
        joint->cores_count += parts[i].staged != NULL;
    if (joint->cores_count > 1 && !gf_epochs_are_on(worker))
        joint_name(worker, joint, parts, parts_count);
}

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

uint64_t gf_joint_keep(struct gf_worker *worker, struct gf_part *part)
{
    gf_epoch_join(worker, part->joint->epoch);
    for (const struct gf_staged_entry *stage = part->staged; stage; stage = stage->next)
        gf_record_staged(worker, stage, part->joint);
    gf_durable_watch(worker);
    return gf_journal_position(worker->durable.journal);
}

void gf_joint_done(struct gf_worker *worker, struct gf_part *part)
{
    if (part->joint->number == 0)
        return;
    for (const struct gf_staged_entry *stage = part->staged; stage; stage = stage->next)
        gf_record_done(worker, stage->partition, part->joint->number);
}
