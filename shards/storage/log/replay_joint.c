/* Replays the parts of commands over several cores: all of them, or none. */
#include "shards/storage/log/replay_joint.h"

#include <string.h>

#include "core/alloc.h"
#include "core/reserve.h"
#include "modules/registry.h"
#include "shards/base/partitions/keys.h"
#include "shards/server.h"
#include "shards/storage/log/joint_commit.h"
#include "shards/storage/log/record.h"
#include "shards/storage/log/replay_cold.h"
#include "shards/storage/log/replay_command.h"
#include "shards/storage/log/replay_fault.h"
#include "shards/storage/log/replay_pieces.h"
#include "shards/storage/log/salvage.h"
#include "shards/worker.h"

/* Of one partition. */
struct gf_replay_joints {
    struct gf_list asides; /* gf_aside.partition_link, in the order of the log */
    struct gf_outcomes outcomes;
};

static struct gf_replay_joints *joints_of(struct gf_replay *replay, uint16_t partition)
{
    if (!replay->joints) {
        replay->joints =
            gf_alloc_zero(GF_MEMORY_OTHER, replay->logs_count * sizeof(*replay->joints));
        for (uint32_t i = 0; i < replay->logs_count; i++)
            gf_list_init(&replay->joints[i].asides);
    }
    return &replay->joints[partition];
}

struct gf_outcomes *gf_replay_outcomes(struct gf_replay *replay, uint16_t partition)
{
    return &joints_of(replay, partition)->outcomes;
}

static struct gf_aside *aside_of(struct gf_link *link)
{
    return gf_container(link, struct gf_aside, link);
}

static struct gf_aside *aside_find(const struct gf_replay *replay, uint16_t partition,
                                   uint64_t number)
{
    const struct gf_list *list;

    if (!replay->joints)
        return NULL;
    list = &replay->joints[partition].asides;
    for (struct gf_link *link = gf_list_peek_front(list); link; link = gf_list_next(list, link)) {
        struct gf_aside *aside = gf_container(link, struct gf_aside, partition_link);

        if (aside->number == number)
            return aside;
    }
    return NULL;
}

bool gf_replay_has_aside(const struct gf_replay *replay, uint16_t partition, uint64_t number)
{
    return aside_find(replay, partition, number) != NULL;
}

const struct gf_aside *gf_replay_first_aside(const struct gf_replay *replay, uint16_t partition)
{
    struct gf_link *link =
        replay->joints ? gf_list_peek_front(&replay->joints[partition].asides) : NULL;

    return link ? gf_container(link, struct gf_aside, partition_link) : NULL;
}

void gf_replay_joint_add(struct gf_replay *replay, uint16_t partition,
                         const struct gf_entry_joint *joint)
{
    size_t size = joint->partitions_count * sizeof(*joint->partitions);
    struct gf_aside *aside;
    char *entry;

    if (aside_find(replay, partition, joint->number))
        return; /* a rewrite has stated it again */
    aside = gf_alloc(GF_MEMORY_OTHER, sizeof(*aside) + size + joint->entry.size);
    entry = (char *)aside->partitions + size;
    *aside = (struct gf_aside){
        .number = joint->number,
        .entry = {.data = entry, .size = joint->entry.size},
        .partition = partition,
        .partitions_count = joint->partitions_count,
    };
    if (size > 0)
        memcpy(aside->partitions, joint->partitions, size);
    memcpy(entry, joint->entry.data, joint->entry.size);
    gf_list_push_back(&replay->aside, &aside->link);
    gf_list_push_back(&joints_of(replay, partition)->asides, &aside->partition_link);
}

static void aside_free(struct gf_aside *aside)
{
    gf_list_remove(&aside->link);
    gf_list_remove(&aside->partition_link);
    gf_free(GF_MEMORY_OTHER, aside);
}

static bool step_run(struct gf_worker *worker, struct gf_partition_space *space,
                     enum gf_entry_result what)
{
    const struct gf_entry_reader *reader = &worker->replay.inner;

    if (what == GF_ENTRY_RAN)
        return gf_replay_command(worker, reader, space);
    if (what == GF_ENTRY_VALUE)
        return gf_replay_value(worker, reader, *space->given);
    return what == GF_ENTRY_DRAFT && gf_replay_draft_step(worker, *space->given, &reader->value);
}

/* It counts: runs its commands, of which none is about several cores. */
static bool aside_run(struct gf_worker *worker, const struct gf_aside *aside)
{
    struct gf_replay *replay = &worker->replay;
    struct gf_limits limits = replay->logs[aside->partition].limits;
    struct gf_partition_space space;
    struct gf_replay_step step = {.entry = aside->entry,
                                  .reader = &replay->inner,
                                  .what = GF_ENTRY_END,
                                  .refusals = gf_reserve_refusals()};
    struct gf_replay_step *outer = replay->step;
    bool ran = true;

    gf_replay_space_init(worker, aside->partition, &space);
    replay->inner.databases = (uint32_t)worker->settings.databases;
    gf_entry_read(&replay->inner, aside->entry, &limits);
    replay->step = &step;
    for (; ran && step.what != GF_ENTRY_DAMAGED; step.number++) {
        step.what = gf_entry_next(&replay->inner);
        if (step.what == GF_ENTRY_END)
            break;
        ran = replay->guard ? replay->guard(worker, &space, step_run)
                            : step_run(worker, &space, step.what);
        gf_pace_step(replay->pace, GF_REPLAY_STEP_ELEMENTS);
        if (GF_UNLIKELY(worker->cold != NULL))
            gf_replay_await_room(worker);
    }
    if (!ran)
        gf_replay_blame(worker);
    replay->step = outer;
    return ran;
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
    struct gf_aside *aside = aside_find(&worker->replay, partition, number);
    bool ran;

    if (worker->layout.has_copies)
        gf_outcomes_add(gf_replay_outcomes(&worker->replay, partition), number);
    else
        gf_joints_add(&worker->replay.done, number);
    if (!aside)
        return true; /* its part was made superfluous by a later state of the partition */
    ran = aside_run(worker, aside);
    aside_free(aside);
    return ran;
}

/* The applier may have paused within an entry of another partition. */
bool gf_replay_joint_done_served(struct gf_worker *worker, uint16_t partition, uint64_t number)
{
    struct gf_replay *replay = &worker->replay;
    struct gf_replay paused = *replay;
    bool ran;

    replay->inner = (struct gf_entry_reader){0};
    replay->partitions = worker->partitions;
    replay->pace = NULL;
    ran = gf_replay_joint_done(worker, partition, number);
    gf_salvage_conclude_partition(worker, partition);
    gf_entry_reader_deinit(&replay->inner);
    replay->inner = paused.inner;
    replay->partitions = paused.partitions;
    replay->pace = paused.pace;
    replay->partition = paused.partition;
    replay->has_strayed = paused.has_strayed;
    return ran;
}

static void hash_add(const struct gf_worker *worker, struct gf_buf *hashes, struct gf_bytes key)
{
    uint64_t hash = gf_keyspace_hash(worker->server->hash_seed, key);

    gf_buf_add(hashes, (struct gf_bytes){.data = (const char *)&hash, .size = sizeof(hash)});
}

static bool command_keys_add(const struct gf_worker *worker, const struct gf_entry_reader *reader,
                             struct gf_buf *hashes)
{
    const struct gf_command *container;
    const struct gf_command *command = gf_registry_find_words(
        worker->plugins->registry, reader->words, reader->words_count, &container);
    struct gf_keys keys;

    if (!command || !gf_command_arity_ok(command, reader->words_count) ||
        (command->flags & (GF_ALL_KEYS | GF_HOME)))
        return false;
    gf_keys_init(&keys, command, reader->words, reader->words_count);
    for (uint32_t i = 0; i < keys.count; i++)
        hash_add(worker, hashes, reader->words[keys.indexes[i]]);
    gf_keys_deinit(&keys);
    return true;
}

bool gf_replay_aside_keys(struct gf_worker *worker, const struct gf_aside *aside,
                          struct gf_buf *hashes, uint64_t *since_ms)
{
    struct gf_limits limits = worker->replay.logs[aside->partition].limits;
    struct gf_entry_reader reader = {0};
    enum gf_entry_result what;
    bool is_known = true;

    gf_entry_read(&reader, aside->entry, &limits);
    while (is_known && (what = gf_entry_next(&reader)) != GF_ENTRY_END) {
        if (what == GF_ENTRY_VALUE && reader.value.draft == 0)
            hash_add(worker, hashes, reader.value.key);
        else
            is_known = what == GF_ENTRY_RAN && command_keys_add(worker, &reader, hashes);
        if (reader.seen.now_ms < *since_ms)
            *since_ms = reader.seen.now_ms;
    }
    gf_entry_reader_deinit(&reader);
    return is_known;
}

void gf_replay_joint_abort(struct gf_replay *replay, uint16_t partition, uint64_t number)
{
    struct gf_aside *aside = aside_find(replay, partition, number);

    if (aside)
        aside_free(aside);
}

/* Every partition that has a part has written it down; or one knows that all have. */
static bool aside_counts(const struct gf_server *server, const struct gf_aside *aside)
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

static void joints_clear(struct gf_replay_joints *joints)
{
    struct gf_link *link;

    while ((link = gf_list_peek_front(&joints->asides)))
        aside_free(gf_container(link, struct gf_aside, partition_link));
    gf_outcomes_deinit(&joints->outcomes);
}

void gf_replay_joints_forget(struct gf_worker *worker, uint16_t partition)
{
    joints_clear(joints_of(&worker->replay, partition));
}

void gf_replay_joints_deinit(struct gf_replay *replay)
{
    for (uint32_t i = 0; replay->joints && i < replay->logs_count; i++)
        joints_clear(&replay->joints[i]);
    gf_free(GF_MEMORY_OTHER, replay->joints);
    replay->joints = NULL;
}
