/* Replays the parts of commands over several cores: all of them, or none. */
#include "shards/log/replay_joint.h"

#include <string.h>

#include "core/alloc.h"
#include "shards/log/joint_commit.h"
#include "shards/log/record.h"
#include "shards/log/replay_command.h"
#include "shards/server.h"
#include "shards/worker.h"

/* The part of one partition, of which it is not known whether it counts. */
struct aside {
    struct gf_link link;
    uint64_t number;
    uint16_t partition;
    uint32_t partitions_count;
    uint16_t *partitions; /* that have a part; owned */
    struct gf_buf entry;  /* owned */
    bool ran;             /* in the end: it counts */
};

static struct aside *aside_of(struct gf_link *link)
{
    return gf_container(link, struct aside, link);
}

void gf_replay_joint_add(struct gf_replay *replay, uint16_t partition,
                         const struct gf_entry_joint *joint)
{
    struct aside *aside = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*aside));
    size_t size = joint->partitions_count * sizeof(*aside->partitions);

    aside->number = joint->number;
    aside->partition = partition;
    aside->partitions_count = joint->partitions_count;
    aside->partitions = gf_alloc(GF_MEMORY_OTHER, size);
    memcpy(aside->partitions, joint->partitions, size);
    gf_buf_add(&aside->entry, joint->entry);
    gf_list_push_back(&replay->aside, &aside->link);
}

static void aside_free(struct aside *aside)
{
    gf_buf_deinit(&aside->entry);
    gf_free(GF_MEMORY_OTHER, aside->partitions);
    gf_free(GF_MEMORY_OTHER, aside);
}

static struct aside *aside_find(const struct gf_replay *replay, uint16_t partition, uint64_t number)
{
    for (struct gf_link *link = gf_list_peek_front(&replay->aside); link;
         link = gf_list_next(&replay->aside, link)) {
        struct aside *aside = aside_of(link);

        if (aside->number == number && aside->partition == partition)
            return aside;
    }
    return NULL;
}

/* It counts: runs its commands, of which none is about several cores. */
static bool aside_run(struct gf_worker *worker, const struct aside *aside)
{
    struct gf_replay *replay = &worker->replay;
    struct gf_bytes entry = {.data = aside->entry.data, .size = aside->entry.size};
    struct gf_limits limits = replay->logs[aside->partition].limits;
    struct gf_partition_space space;
    enum gf_entry_result result;

    gf_replay_space_init(worker, aside->partition, &space);
    gf_entry_read(&replay->inner, entry, &limits);
    while ((result = gf_entry_next(&replay->inner)) == GF_ENTRY_RAN || result == GF_ENTRY_VALUE) {
        if (result == GF_ENTRY_RAN ? !gf_replay_command(worker, &replay->inner, &space)
                                   : !gf_replay_value(worker, &replay->inner, aside->partition))
            return false;
    }
    return result == GF_ENTRY_END;
}

static bool joints_have(const struct gf_buf *joints, uint64_t number)
{
    for (size_t place = 0; place < joints->size; place += sizeof(number)) {
        if (memcmp(joints->data + place, &number, sizeof(number)) == 0)
            return true;
    }
    return false;
}

static bool done_has(const struct gf_replay *replay, uint64_t number)
{
    return joints_have(&replay->done, number) || joints_have(&replay->earlier, number);
}

bool gf_replay_joint_done(struct gf_worker *worker, uint16_t partition, uint64_t number)
{
    struct aside *aside = aside_find(&worker->replay, partition, number);
    bool ran;

    gf_joints_add(&worker->replay.done, number);
    if (!aside)
        return true; /* its part was made superfluous by a later state of the partition */
    gf_list_remove(&aside->link);
    ran = aside_run(worker, aside);
    aside_free(aside);
    return ran;
}

/* Every partition that has a part has written it down; or one knows that all have. */
static bool aside_counts(const struct gf_server *server, const struct aside *aside)
{
    for (uint16_t core = 0; core < server->cores_count; core++) {
        if (done_has(&server->workers[core].replay, aside->number))
            return true;
    }
    for (uint32_t i = 0; i < aside->partitions_count; i++) {
        uint16_t partition = aside->partitions[i];

        if (partition >= server->router.partitions_count ||
            !aside_find(&server->workers[server->router.owners[partition]].replay, partition,
                        aside->number))
            return false;
    }
    return true;
}

bool gf_replay_joints_finish(struct gf_worker *worker)
{
    const struct gf_list *list = &worker->replay.aside;
    bool ran = true;

    for (struct gf_link *link = gf_list_peek_front(list); link && ran;
         link = gf_list_next(list, link)) {
        if (!aside_counts(worker->server, aside_of(link)))
            continue;
        ran = aside_run(worker, aside_of(link));
        aside_of(link)->ran = true;
    }
    return ran;
}

void gf_replay_joints_conclude(struct gf_worker *worker)
{
    const struct gf_list *list = &worker->replay.aside;
    const struct gf_buf *done = &worker->replay.done;

    gf_buf_add(&worker->record.joints, (struct gf_bytes){.data = done->data, .size = done->size});
    for (struct gf_link *link = gf_list_peek_front(list); link; link = gf_list_next(list, link)) {
        if (aside_of(link)->ran)
            gf_record_done(worker, aside_of(link)->partition, aside_of(link)->number);
    }
}

void gf_replay_joints_deinit(struct gf_replay *replay)
{
    struct gf_link *link;

    while (replay->logs && (link = gf_list_pop_front(&replay->aside)))
        aside_free(aside_of(link));
}
