/* Finds the partitions and cores of a command. See plan.h. */
#include "shards/execution/requests/plan.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "modules/arguments/scan.h"
#include "modules/keyspace/keyspace.h"
#include "modules/registry.h"
#include "shards/server.h"
#include "shards/worker.h"

void gf_plan_init(struct gf_plan *plan, const struct gf_worker *worker,
                  const struct gf_command *command)
{
    plan->worker = worker;
    plan->command = command;
    plan->one_core = false;
    plan->cores_count = 0;
    plan->core = 0;
    plan->first_partition = 0;
    plan->first_hash = 0;
    plan->keys_count = 0;
    plan->partitions_count = 0;
    plan->key_words = plan->key_words_inside;
    plan->partitions = plan->partitions_inside;
    plan->hashes = plan->hashes_inside;
    plan->hashed = false;
    plan->words = NULL;
    memset(plan->cores, 0, sizeof(plan->cores));
}

void gf_plan_deinit(struct gf_plan *plan)
{
    if (plan->key_words != plan->key_words_inside)
        gf_free(GF_MEMORY_OTHER, plan->key_words);
    if (plan->partitions != plan->partitions_inside)
        gf_free(GF_MEMORY_OTHER, plan->partitions);
    if (plan->hashes != plan->hashes_inside)
        gf_free(GF_MEMORY_OTHER, plan->hashes);
}

static void plan_reserve(struct gf_plan *plan, uint32_t count)
{
    if (count <= GF_PLAN_KEYS_INSIDE)
        return;
    plan->key_words = gf_alloc(GF_MEMORY_OTHER, count * sizeof(*plan->key_words));
    plan->partitions = gf_alloc(GF_MEMORY_OTHER, count * sizeof(*plan->partitions));
}

static void plan_add(struct gf_plan *plan, uint32_t partition)
{
    uint16_t core = plan->worker->server->router.owners[partition];

    plan->partitions[plan->partitions_count++] = (uint16_t)partition;
    plan->cores_count += !plan->cores[core]; /* a branch would be mispredicted */
    plan->cores[core] = 1;
    plan->core = core;
}

void gf_plan_reserve_keys(struct gf_plan *plan, uint32_t count)
{
    plan_reserve(plan, count);
    plan->hashed = true;
    if (count > GF_PLAN_KEYS_INSIDE)
        plan->hashes = gf_alloc(GF_MEMORY_OTHER, count * sizeof(*plan->hashes));
}

void gf_plan_add_key(struct gf_plan *plan, uint16_t partition, uint64_t hash)
{
    GF_ASSERT(plan->hashed);
    plan->hashes[plan->keys_count++] = hash;
    plan_add(plan, partition);
}

void gf_plan_only_key(struct gf_plan *plan, uint16_t partition, uint64_t hash)
{
    gf_plan_reserve_keys(plan, 1);
    gf_plan_add_key(plan, partition, hash);
    plan->first_partition = partition;
    plan->first_hash = hash;
}

/* One core's client: the partitions of this core. */
static void plan_owned(struct gf_plan *plan)
{
    const struct gf_worker *worker = plan->worker;

    for (uint32_t i = 0; i < worker->owned_count; i++)
        plan_add(plan, worker->owned[i]);
}

/* A cursor that is none, or of a partition that does not exist, is for the command to refuse. */
static void plan_cursor(struct gf_plan *plan, struct gf_bytes word)
{
    const struct gf_router *router = &plan->worker->server->router;
    uint64_t cursor = 0;
    uint32_t place;

    (void)gf_scan_cursor_parse(word, &cursor);
    place = gf_scan_cursor_place(cursor);
    if (place >= router->partitions_count)
        place = 0;
    while (plan->one_core && place < router->partitions_count &&
           router->owners[router->order[place]] != plan->worker->core->id)
        place++;
    if (place < router->partitions_count)
        plan_add(plan, router->order[place]);
    else
        plan_add(plan, plan->worker->owned[0]); /* behind its last: SCAN finds that it is over */
    plan->first_partition = plan->partitions[0];
}

/* A request that may look up any key: all partitions, though it has keys. */
static void plan_more(struct gf_plan *plan, const struct gf_bytes *words)
{
    const struct gf_server *server = plan->worker->server;
    struct gf_bytes first = words[plan->command->key_first];

    plan_reserve(plan, server->router.partitions_count);
    for (uint32_t p = 0; p < server->router.partitions_count; p++)
        plan_add(plan, p);
    plan->first_partition = (uint16_t)gf_router_partition(&server->router, first);
    plan->first_hash = gf_keyspace_hash(server->hash_seed, first);
}

bool gf_plan_keys(struct gf_plan *plan, const struct gf_bytes *words, uint32_t count)
{
    const struct gf_server *server = plan->worker->server;
    const struct gf_command *command = plan->command;

    if (command->flags & GF_ALL_KEYS) {
        plan_reserve(plan, server->router.partitions_count);
        if (plan->one_core && (command->flags & GF_READ)) {
            plan_owned(plan);
        } else {
            for (uint32_t p = 0; p < server->router.partitions_count; p++)
                plan_add(plan, p);
        }
        plan->first_partition = plan->partitions[0];
        return true;
    }
    if (command->flags & GF_CURSOR) {
        plan_cursor(plan, words[1]);
        return true;
    }
    if (command->traits & GF_ROUTED_ONLY) {
        plan_add(plan, gf_router_partition(&server->router, words[command->key_first]));
        plan->first_partition = plan->partitions[0];
        return true;
    }
    if (GF_UNLIKELY(command->finds_more != NULL) && command->finds_more(words, count)) {
        plan_more(plan, words);
        return true;
    }
    plan->words = words;
    plan_reserve(plan, count);
    plan->keys_count = gf_command_keys(command, words, count, plan->key_words, count);
    if (plan->keys_count == 0)
        return false;
    if (command->merge != GF_MERGE_NONE &&
        (count - (uint32_t)command->key_first) % (uint32_t)command->key_step != 0)
        return false;
    for (uint32_t i = 0; i < plan->keys_count; i++)
        plan_add(plan, gf_router_partition(&server->router, words[plan->key_words[i]]));
    plan->first_partition = plan->partitions[0];
    plan->first_hash = gf_keyspace_hash(server->hash_seed, words[plan->key_words[0]]);
    return true;
}

const uint64_t *gf_plan_hashes(struct gf_plan *plan)
{
    uint64_t seed = plan->worker->server->hash_seed;

    if (plan->keys_count == 0)
        return NULL;
    if (plan->hashed)
        return plan->hashes;
    plan->hashed = true;
    if (plan->keys_count > GF_PLAN_KEYS_INSIDE)
        plan->hashes = gf_alloc(GF_MEMORY_OTHER, plan->keys_count * sizeof(*plan->hashes));
    for (uint32_t i = 0; i < plan->keys_count; i++)
        plan->hashes[i] = gf_keyspace_hash(seed, plan->words[plan->key_words[i]]);
    return plan->hashes;
}

bool gf_plan_spans(const struct gf_plan *plan, uint32_t flags)
{
    if (!gf_record_is_replicated(&plan->worker->record) || !(flags & GF_WRITE))
        return plan->cores_count > 1;
    for (uint32_t i = 1; i < plan->partitions_count; i++) {
        if (plan->partitions[i] != plan->partitions[0])
            return true;
    }
    return false;
}

bool gf_plan_is_free(struct gf_plan *plan, const struct gf_locks *locks)
{
    if (GF_LIKELY(gf_locks_idle(locks)))
        return true;
    struct gf_claim claim = {
        .partitions = plan->partitions,
        .hashes = gf_plan_hashes(plan),
        .count = plan->partitions_count,
        .names = gf_command_sees_names(plan->command),
        .reads = plan->keys_count > 0 && (plan->command->flags & GF_READ) != 0,
    };

    return gf_locks_would(locks, &claim);
}
