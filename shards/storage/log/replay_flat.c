/* Routes each step of a flat log by its key. See replay_flat.h. */
#include "shards/storage/log/replay_flat.h"

#include "core/reserve.h"
#include "modules/keyspace/keyspace.h"
#include "shards/server.h"
#include "shards/storage/log/hooks.h"
#include "shards/storage/log/replay_cold.h"
#include "shards/storage/log/replay_command.h"
#include "shards/storage/log/replay_fault.h"
#include "shards/worker.h"

static bool is_here(const struct gf_worker *worker, uint32_t partition)
{
    return worker->server->router.owners[partition] == worker->core->id;
}

/* The pieces of two former partitions may be mixed, and belong to the same partition now. So each
 * key gets a draft of its own. */
static bool value_load(struct gf_worker *worker, struct gf_entry_reader *reader)
{
    uint16_t partition = (uint16_t)gf_router_partition(&worker->server->router, reader->value.key);

    worker->replay.partition = partition;
    if (reader->value.is_piece)
        reader->value.draft = gf_keyspace_hash(worker->server->hash_seed, reader->value.key);
    if (worker->cold && is_here(worker, partition))
        gf_replay_await_room(worker);
    return !is_here(worker, partition) || gf_replay_value(worker, reader, partition);
}

/* A flat log has three commands: DEL of a key that was evicted meanwhile, FUNCTION and CONFIG. */
static bool command_load(struct gf_worker *worker, const struct gf_entry_reader *reader)
{
    uint16_t partition = GF_LIBRARIES_PARTITION;
    struct gf_partition_space space;

    if (reader->words_count == 2 && gf_bytes_equal(reader->words[0], gf_bytes_of("DEL")))
        partition = (uint16_t)gf_router_partition(&worker->server->router, reader->words[1]);
    else if (!gf_bytes_is(reader->words[0], "FUNCTION") && !gf_bytes_is(reader->words[0], "CONFIG"))
        return false;
    if (!is_here(worker, partition))
        return true;
    gf_replay_space_init(worker, partition, &space);
    return gf_replay_command(worker, reader, &space);
}

static bool step_load(struct gf_worker *worker, enum gf_entry_result what)
{
    if (what == GF_ENTRY_VALUE)
        return value_load(worker, &worker->replay.reader);
    if (what == GF_ENTRY_RAN)
        return command_load(worker, &worker->replay.reader);
    return what != GF_ENTRY_DAMAGED && what != GF_ENTRY_JOINT && what != GF_ENTRY_EPOCH &&
           what != GF_ENTRY_DRAFT;
}

bool gf_replay_flat(struct gf_worker *worker, struct gf_bytes entry)
{
    struct gf_replay *replay = &worker->replay;
    struct gf_replay_step step = {.entry = entry,
                                  .reader = &replay->reader,
                                  .what = GF_ENTRY_END,
                                  .refusals = gf_reserve_refusals()};

    GF_ASSERT(!replay->salvage);
    replay->step = &step;
    replay->reader.databases = (uint32_t)worker->settings.databases;
    gf_entry_read(&replay->reader, entry, &replay->logs[0].limits);
    while ((step.what = gf_entry_next(&replay->reader)) != GF_ENTRY_END &&
           step_load(worker, step.what))
        step.what = GF_ENTRY_END;
    if (step.what != GF_ENTRY_END)
        gf_replay_blame(worker);
    replay->step = NULL;
    return step.what == GF_ENTRY_END;
}
