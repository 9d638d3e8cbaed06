/* CLUSTER COUNTKEYSINSLOT and GETKEYSINSLOT: the owner walks the slot's partition. */
#include "core/alloc.h"
#include "core/assert.h"
#include "core/buf.h"
#include "core/core.h"
#include "modules/keyspace/keyspace.h"
#include "modules/trait.h"
#include "shards/admin/commands/key_walk.h"
#include "shards/base/partitions/partition.h"
#include "shards/base/partitions/slot.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/server.h"
#include "shards/worker.h"

struct slot_fanout {
    struct gf_fanout_command fanout; /* first */
    uint16_t slot;
    bool with_keys;  /* GETKEYSINSLOT */
    uint64_t wanted; /* so many are enough */
    /* The owner's while it is asked, home's in between. */
    struct gf_key_walk place;
    uint64_t found;
    bool finished;
    bool no_memory;
    struct gf_buf keys; /* found: each its size and its bytes; owned */
};

static void slot_visit(void *context, struct gf_object *object)
{
    struct slot_fanout *walk = context;
    struct gf_bytes key = gf_object_key(object);
    uint32_t size = (uint32_t)key.size;

    if (gf_slot_of(key) != walk->slot || walk->found == walk->wanted || walk->no_memory)
        return;
    if (walk->with_keys) {
        if (gf_buf_try_reserve(&walk->keys, sizeof(size) + key.size) != GF_OK) {
            walk->no_memory = true;
            return;
        }
        gf_buf_append(&walk->keys,
                      (struct gf_bytes){.data = (const char *)&size, .size = sizeof(size)});
        gf_buf_append(&walk->keys, key);
    }
    walk->found++;
}

static void slot_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    struct slot_fanout *walk = gf_container(fanout, struct slot_fanout, fanout);

    if (worker->server->router.owners[walk->place.partition] != worker->core->id)
        return;
    walk->finished = gf_key_walk_step(worker, &walk->place, slot_visit, walk) ||
                     walk->found == walk->wanted || walk->no_memory;
}

static bool slot_again(struct gf_fanout_command *fanout)
{
    return !gf_container(fanout, struct slot_fanout, fanout)->finished;
}

static void slot_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    const struct slot_fanout *walk = gf_container(fanout, struct slot_fanout, fanout);
    const char *next = walk->keys.data;

    if (walk->no_memory || walk->place.gave_up) {
        gf_reply_error(reply, walk->no_memory ? GF_MSG_OOM : GF_MSG_SLOT_IN_USE);
        return;
    }
    if (!walk->with_keys) {
        gf_reply_int(reply, (int64_t)walk->found);
        return;
    }
    gf_reply_array(reply, walk->found);
    for (uint64_t i = 0; i < walk->found; i++) {
        uint32_t size;

        memcpy(&size, next, sizeof(size));
        gf_reply_bulk(reply, (struct gf_bytes){.data = next + sizeof(size), .size = size});
        next += sizeof(size) + size;
    }
}

static void slot_deinit(struct gf_fanout_command *fanout)
{
    gf_buf_deinit(&gf_container(fanout, struct slot_fanout, fanout)->keys);
}

static const struct gf_fanout_command_kind slot_kind = {
    .size = sizeof(struct slot_fanout),
    .on_core = slot_on_core,
    .again = slot_again,
    .answer = slot_answer,
    .deinit = slot_deinit,
};

static struct slot_fanout *slot_fanout_create(struct gf_exec *x, uint16_t slot)
{
    struct slot_fanout *walk =
        gf_container(gf_fanout_command_create(x, &slot_kind), struct slot_fanout, fanout);

    walk->slot = slot;
    walk->place = gf_key_walk_of(x, slot >> gf_session_of(x)->worker->server->router.slot_shift);
    walk->fanout.reads_keys = true;
    walk->wanted = UINT64_MAX;
    return walk;
}

static void cluster_countkeysinslot(struct gf_exec *x)
{
    int64_t slot;

    if (!gf_bytes_parse_i64(x->args->words[2], &slot))
        gf_reply_error(x->reply, GF_MSG_NOT_INTEGER);
    else if (slot < 0 || slot >= GF_SLOTS)
        gf_reply_error(x->reply, GF_MSG_CLUSTER_SLOT);
    else
        gf_fanout_command_start(&slot_fanout_create(x, (uint16_t)slot)->fanout);
}

static void cluster_getkeysinslot(struct gf_exec *x)
{
    struct slot_fanout *walk;
    int64_t slot;
    int64_t count;

    if (!gf_bytes_parse_i64(x->args->words[2], &slot) ||
        !gf_bytes_parse_i64(x->args->words[3], &count)) {
        gf_reply_error(x->reply, GF_MSG_NOT_INTEGER);
        return;
    }
    if (slot < 0 || slot >= GF_SLOTS || count < 0) {
        gf_reply_error(x->reply, GF_MSG_CLUSTER_SLOT_OR_COUNT);
        return;
    }
    walk = slot_fanout_create(x, (uint16_t)slot);
    walk->with_keys = true;
    walk->wanted = (uint64_t)count;
    gf_fanout_command_start(&walk->fanout);
}

/* clang-format off */
static const struct gf_command cluster_slot_subcommands[] = {
    {
        .name = "COUNTKEYSINSLOT", .run = cluster_countkeysinslot, .flags = GF_HOME | GF_STALE_OK,
        .traits = GF_COUNTS_KEYS,
        .arity = 3,
        .since = "3.0.0", .group = "cluster",
        .complexity = "O(N) in the number of keys of the slot's partition",
        .summary = "How many keys of the selected database are in a slot.",
        GF_ARGS({.name = "slot", .type = GF_ARG_INTEGER}),
    },
    {
        .name = "GETKEYSINSLOT", .run = cluster_getkeysinslot, .flags = GF_HOME | GF_STALE_OK,
        .traits = GF_COUNTS_KEYS,
        .arity = 4,
        .since = "3.0.0", .group = "cluster",
        .complexity = "O(N) in the number of keys of the slot's partition",
        .summary = "Keys of the selected database that are in a slot.",
        .tips = "nondeterministic_output",
        GF_ARGS({.name = "slot", .type = GF_ARG_INTEGER},
                {.name = "count", .type = GF_ARG_INTEGER}),
    },
};

static const struct gf_command commands[] = {
    {
        .name = "CLUSTER", .arity = -2,
        .since = "3.0.0", .group = "cluster", .complexity = "As the subcommand's.",
        .summary = "The nodes, and who has which slots.",
        .subcommands = cluster_slot_subcommands,
        .subcommands_count = GF_COUNT(cluster_slot_subcommands),
    },
};
/* clang-format on */

const struct gf_module gf_cluster_slot_module = {
    .abi = GF_MODULE_ABI,
    .name = "cluster_slot",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
