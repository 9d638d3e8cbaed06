/* The undecided parts and the outcomes of a partition. See backup_joints.h. */
#include "tools/backup_joints.h"

#include <string.h>

#include "core/alloc.h"

struct part {
    uint64_t number;
    uint16_t *partitions; /* owned */
    uint32_t partitions_count;
};

static struct part *parts_of(const struct backup_joints *joints)
{
    return (struct part *)(void *)joints->parts.data;
}

static size_t parts_count(const struct backup_joints *joints)
{
    return joints->parts.size / sizeof(struct part);
}

static struct part *part_find(const struct backup_joints *joints, uint64_t number)
{
    for (size_t i = 0; i < parts_count(joints); i++) {
        if (parts_of(joints)[i].number == number)
            return &parts_of(joints)[i];
    }
    return NULL;
}

static void part_add(struct backup_joints *joints, const struct gf_entry_joint *joint)
{
    size_t size = joint->partitions_count * sizeof(*joint->partitions);
    struct part part = {.number = joint->number, .partitions_count = joint->partitions_count};

    if (size == 0 || part_find(joints, joint->number))
        return; /* a rewrite has stated it again */
    part.partitions = memcpy(gf_alloc(GF_MEMORY_OTHER, size), joint->partitions, size);
    gf_buf_add(&joints->parts, (struct gf_bytes){(const char *)&part, sizeof(part)});
}

static void part_remove(struct backup_joints *joints, struct part *part)
{
    if (!part)
        return;
    gf_free(GF_MEMORY_OTHER, part->partitions);
    joints->parts.size -= sizeof(*part);
    memmove(part, part + 1,
            (size_t)(parts_of(joints) + parts_count(joints) - part) * sizeof(*part));
}

void backup_joints_note(struct backup_joints *joints, const struct gf_entry_reader *reader,
                        enum gf_entry_result what, bool is_spread)
{
    struct gf_outcomes *outcomes = &joints->outcomes;
    uint64_t number = reader->joint.number;

    if (what == GF_ENTRY_JOINT)
        part_add(joints, &reader->joint);
    if (what == GF_ENTRY_DONE || what == GF_ENTRY_ABORT)
        part_remove(joints, part_find(joints, number));
    if (what == GF_ENTRY_DONE) {
        if (!is_spread && !joints->forgets &&
            outcomes->count - outcomes->old_count == GF_JOINTS_KEPT)
            gf_outcomes_age(outcomes);
        gf_outcomes_add(outcomes, number);
    } else if (what == GF_ENTRY_FORGET && number == 0) {
        gf_outcomes_age(outcomes);
    } else if (what == GF_ENTRY_FORGET) {
        joints->forgets = true;
        outcomes->old_count = 0;
        gf_outcomes_forget(outcomes, number);
    }
}

static bool part_counts(const struct backup_joints *all, uint32_t partitions_count,
                        const struct part *part)
{
    bool is_whole = true;

    for (uint32_t i = 0; i < part->partitions_count; i++) {
        uint16_t id = part->partitions[i];

        if (id >= partitions_count)
            return false;
        if (part_find(&all[id], part->number))
            continue;
        if (gf_outcomes_have(&all[id].outcomes, part->number))
            return true;
        is_whole = false;
    }
    return is_whole;
}

void backup_joints_decide(const struct backup_joints *all, uint32_t partitions_count, uint16_t id,
                          struct gf_buf *entry)
{
    for (size_t i = 0; i < parts_count(&all[id]); i++) {
        const struct part *part = &parts_of(&all[id])[i];

        if (part_counts(all, partitions_count, part))
            gf_entry_add_outcome(entry, &(struct gf_entry_state){0}, GF_ENTRY_DONE, part->number);
    }
}

void backup_joints_deinit(struct backup_joints *joints)
{
    for (size_t i = 0; i < parts_count(joints); i++)
        gf_free(GF_MEMORY_OTHER, parts_of(joints)[i].partitions);
    gf_buf_deinit(&joints->parts);
    gf_outcomes_deinit(&joints->outcomes);
    *joints = (struct backup_joints){0};
}
