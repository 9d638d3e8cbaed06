/* Deals staged entries to the parts, and appends them on their cores. */
#include "shards/requests/joint_parts.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "shards/log/joint_commit.h"
#include "shards/log/open_joints.h"
#include "shards/log/record.h"
#include "shards/requests/multi.h"
#include "shards/requests/plan.h"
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
static void joint_name(struct gf_worker *worker, struct gf_joint *joint)
{
    uint32_t place = 0;

    if (gf_record_is_replicated(&worker->record))
        joint->number = gf_open_joints_number(worker);
    while (joint->number == 0)
        joint->number = gf_worker_seed(worker);
    for (const struct gf_staged_entry *entry = joint->staged; entry; entry = entry->next)
        joint->partitions_count++;
    joint->partitions =
        gf_alloc(GF_MEMORY_LOG, joint->partitions_count * sizeof(*joint->partitions));
    for (const struct gf_staged_entry *entry = joint->staged; entry; entry = entry->next)
        joint->partitions[place++] = entry->partition;
}

static bool needs_two_phases(const struct gf_worker *worker, const struct gf_joint *joint)
{
    if (gf_record_is_replicated(&worker->record))
        return joint->staged && joint->staged->next;
    return joint->cores_count > 1 && !gf_epochs_are_on(worker);
}

void gf_joint_prepare(struct gf_worker *worker, struct gf_joint *joint)
{
    bool seen[GF_CORES_MAX] = {0};

    for (const struct gf_staged_entry *entry = joint->staged; entry; entry = entry->next) {
        uint16_t core = worker->server->router.owners[entry->partition];

        joint->cores_count += !seen[core];
        seen[core] = true;
    }
    if (needs_two_phases(worker, joint))
        joint_name(worker, joint);
}

void gf_staged_move_first(struct gf_staged_entry **from, struct gf_staged_entry **to)
{
    struct gf_staged_entry *entry = *from;

    *from = entry->next;
    entry->next = *to;
    *to = entry;
}

void gf_joint_include(struct gf_joint *joint, const uint16_t *partitions, uint32_t count)
{
    uint8_t seen[GF_PARTITIONS_MAX / 8] = {0};

    if (!joint->staged)
        return;
    for (const struct gf_staged_entry *entry = joint->staged; entry; entry = entry->next)
        (void)gf_partition_is_new(seen, entry->partition);
    for (uint32_t i = 0; i < count; i++) {
        if (gf_partition_is_new(seen, partitions[i]))
            gf_staged_entries_include(&joint->staged, partitions[i]);
    }
}

void gf_joint_deal(struct gf_worker *worker, struct gf_joint *joint, struct gf_part *parts,
                   uint32_t parts_count)
{
    for (uint32_t i = 0; i < parts_count; i++) {
        while (parts[i].staged)
            gf_staged_move_first(&parts[i].staged, &joint->staged);
    }
    for (uint32_t i = 0; i < parts_count && gf_record_is_replicated(&worker->record); i++)
        gf_joint_include(joint, parts[i].partitions, parts[i].partitions_count);
    gf_joint_prepare(worker, joint);
    while (joint->staged) {
        struct gf_part *part = part_of(worker, parts, parts_count, joint->staged->partition);

        gf_staged_move_first(&joint->staged, &part->staged);
    }
}

uint64_t gf_joint_keep(struct gf_worker *worker, const struct gf_joint *joint,
                       const struct gf_staged_entry *staged)
{
    if (!staged && gf_record_is_replicated(&worker->record))
        return gf_durable_seen(worker);
    gf_epoch_join(worker, joint->epoch);
    if (joint->number != 0 && gf_record_is_replicated(&worker->record))
        gf_open_joints_add(worker, joint, staged);
    for (const struct gf_staged_entry *entry = staged; entry; entry = entry->next)
        gf_record_staged(worker, entry, joint);
    gf_durable_watch(worker);
    return gf_journal_position(worker->durable.journal);
}

void gf_joint_done(struct gf_worker *worker, const struct gf_joint *joint,
                   const struct gf_staged_entry *staged)
{
    if (joint->number == 0 || !staged)
        return;
    if (gf_record_is_replicated(&worker->record)) {
        gf_open_joints_decide(worker, joint);
        return;
    }
    for (const struct gf_staged_entry *entry = staged; entry; entry = entry->next)
        gf_record_done(worker, entry->partition, joint->number);
}
