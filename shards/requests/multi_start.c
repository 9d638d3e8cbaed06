/* Building a gf_multi: one part for each core, from one command or from several. See multi.h. */
#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "shards/requests/multi.h"
#include "shards/requests/multi_state.h"
#include "shards/requests/plan.h"
#include "shards/requests/readers.h"
#include "shards/requests/request.h"
#include "shards/map/router.h"
#include "shards/requests/words.h"
#include "shards/worker.h"

#define RECENT_KEYS 64 /* slots of the filter for repeated keys */

/* What runs in slices changes one key, in the end. RENAME also deletes another. */
static bool request_changes(const struct gf_request *request)
{
    const struct gf_command *command = request->command;
    bool moves = command->key_specs_count > 1 && (command->key_specs[0].flags & GF_KEY_DELETE);

    return (!(command->flags & GF_SLICED) || moves) && gf_request_writes(request);
}

void gf_multi_add(struct gf_worker *worker, struct gf_multi *multi, struct gf_member *member,
                  struct gf_request *request, struct gf_plan *plan)
{
    uint64_t number = ++worker->readers.numbers << 16 | worker->core->id;

    request->partition = plan->first_partition;
    request->key_hash = plan->first_hash;
    member->multi = multi;
    member->request = request;
    member->parts_count = plan->cores_count;
    member->parts = gf_alloc_zero(GF_MEMORY_OTHER, plan->cores_count * sizeof(*member->parts));
    member->keys_count = plan->keys_count;
    member->block = gf_plan_parts(plan, request, member->parts, &member->key_parts);
    for (uint32_t i = 0; i < member->parts_count; i++) {
        struct gf_part *part = &member->parts[i];

        part->request = request;
        part->reads = (request->command->flags & GF_READ) != 0;
        part->changes = request_changes(request);
        part->flush = (struct gf_tracking_flush){.command = number, .cores = plan->cores_count};
    }
    request->multi = multi;
    multi->kept |= worker->record.on && gf_request_writes(request);
    multi->last = member;
    multi->members_count++;
    multi->keys_count += plan->keys_count;
    multi->size += gf_words_size(request->words, request->words_count);
    worker->counters.commands_multi++;
}

struct gf_multi *gf_multi_create(struct gf_worker *worker, struct gf_request *request,
                                 struct gf_plan *plan)
{
    struct gf_multi *multi = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*multi));

    gf_list_init(&multi->convoy.followers);
    multi->lend = request->command->merge == GF_MERGE_NONE || request->waiter;
    gf_multi_add(worker, multi, &multi->first, request, plan);
    worker->multis_live++;
    return multi;
}

/* Room for what the parts of all members name, a core's behind that of the one before it. */
static void parts_reserve(struct gf_multi *multi, struct gf_part **of_core)
{
    size_t keys_count = 0;
    uint16_t *partitions;
    uint64_t *hashes;

    for (const struct gf_member *member = &multi->first; member; member = gf_member_next(member)) {
        keys_count += member->keys_count;
        for (uint32_t i = 0; i < member->parts_count; i++)
            of_core[member->parts[i].core]->keys_count += member->parts[i].keys_count;
    }
    hashes = gf_alloc(GF_MEMORY_OTHER, keys_count * (sizeof(*hashes) + 2 * sizeof(*partitions)));
    partitions = (uint16_t *)(void *)(hashes + keys_count);
    multi->block = hashes;
    for (uint32_t i = 0; i < multi->parts_count; i++) {
        struct gf_part *part = &multi->parts[i];

        part->key_hashes = hashes;
        part->key_partitions = partitions;
        part->partitions = partitions + part->keys_count;
        hashes += part->keys_count;
        partitions += 2 * part->keys_count;
        part->keys_count = 0;
    }
}

/* What the parts lock already. A key that the filter has forgotten is locked twice, which works. */
struct seen {
    uint8_t partitions[GF_PARTITIONS_MAX / 8];
    uint32_t keys[RECENT_KEYS]; /* by hash: where in its part such a key was added last */
};

/* The part also locks what `run` needs. */
static void part_add(struct gf_part *part, const struct gf_part *run, struct seen *seen)
{
    part->reads = (part->keys_count == 0 || part->reads) && run->reads;
    part->changes |= run->changes;
    for (uint32_t i = 0; i < run->keys_count; i++) {
        uint16_t partition = run->key_partitions[i];
        uint64_t hash = run->key_hashes[i];
        uint32_t *index = &seen->keys[hash % RECENT_KEYS];

        if (*index < part->keys_count && part->key_hashes[*index] == hash &&
            part->key_partitions[*index] == partition)
            continue;
        *index = part->keys_count;
        part->key_hashes[part->keys_count] = hash;
        part->key_partitions[part->keys_count++] = partition;
        if (gf_partition_is_new(seen->partitions, partition))
            part->partitions[part->partitions_count++] = partition;
    }
}

/* Makes parts that lock for all members and riders. */
static void multi_unite(struct gf_multi *multi)
{
    struct gf_part *of_core[GF_CORES_MAX] = {0};
    struct seen seen = {0};
    bool has_part[GF_CORES_MAX] = {0};
    uint32_t next = 0;

    for (const struct gf_member *member = &multi->first; member; member = gf_member_next(member)) {
        for (uint32_t i = 0; i < member->parts_count; i++) {
            multi->parts_count += !has_part[member->parts[i].core];
            has_part[member->parts[i].core] = true;
        }
    }
    multi->parts = gf_alloc_zero(GF_MEMORY_OTHER, multi->parts_count * sizeof(*multi->parts));
    for (uint32_t core = 0; core < GF_CORES_MAX; core++) {
        if (!has_part[core])
            continue;
        of_core[core] = &multi->parts[next++];
        of_core[core]->core = (uint16_t)core;
        of_core[core]->request = multi->first.request;
    }
    parts_reserve(multi, of_core);
    for (const struct gf_member *member = &multi->first; member; member = gf_member_next(member)) {
        for (uint32_t i = 0; i < member->parts_count; i++)
            part_add(of_core[member->parts[i].core], &member->parts[i], &seen);
    }
}

void gf_multi_list_runs(struct gf_multi *multi)
{
    struct gf_part **ends[GF_CORES_MAX];

    for (uint32_t i = 0; i < multi->parts_count; i++)
        ends[multi->parts[i].core] = &multi->parts[i].runs;
    for (const struct gf_member *member = &multi->first; member; member = gf_member_next(member)) {
        for (uint32_t i = 0; i < member->parts_count; i++) {
            struct gf_part *run = &member->parts[i];

            run->behind = NULL;
            *ends[run->core] = run;
            ends[run->core] = &run->behind;
        }
    }
}

static void parts_drop(struct gf_multi *multi)
{
    if (multi->parts != multi->first.parts)
        gf_free(GF_MEMORY_OTHER, multi->parts);
    gf_free(GF_MEMORY_OTHER, multi->block);
    multi->parts = NULL;
    multi->parts_count = 0;
    multi->block = NULL;
}

void gf_multi_go(struct gf_worker *worker, struct gf_multi *multi)
{
    parts_drop(multi);
    worker->counters.lock_rounds++;
    if (gf_member_next(&multi->first)) {
        multi_unite(multi);
    } else {
        multi->parts = multi->first.parts;
        multi->parts_count = multi->first.parts_count;
    }
    for (uint32_t i = 0; i < multi->parts_count; i++) {
        struct gf_part *part = &multi->parts[i];

        part->multi = multi;
        part->lend = multi->lend;
        part->kept = multi->kept;
        part->joint = &multi->joint;
        part->outgoing.message =
            (struct gf_message){.home = worker->core->id, .kind = GF_MESSAGE_PART};
        part->outgoing.to = part->core;
    }
    gf_multi_lock_next(worker, multi);
}

void gf_multi_start(struct gf_worker *worker, struct gf_request *request, struct gf_plan *plan)
{
    gf_convoy_start(worker, gf_multi_create(worker, request, plan));
}

static void members_free(struct gf_multi *multi)
{
    struct gf_member *member = &multi->first;

    while (member) {
        struct gf_member *next = member->next;

        gf_free(GF_MEMORY_OTHER, member->parts);
        gf_free(GF_MEMORY_OTHER, member->block);
        if (member != &multi->first)
            gf_free(GF_MEMORY_OTHER, member);
        member = next;
    }
}

void gf_multi_free(struct gf_worker *worker, struct gf_multi *multi)
{
    while (multi) {
        struct gf_multi *rider = multi->convoy.rider;

        GF_ASSERT(gf_list_empty(&multi->convoy.followers));
        parts_drop(multi);
        members_free(multi);
        gf_free(GF_MEMORY_OTHER, multi);
        worker->multis_live--;
        multi = rider;
    }
}
