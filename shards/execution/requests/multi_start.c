/* Builds a gf_multi: one participant for each core, for one command or several. See multi.h. */
#include "core/alloc.h"
#include "core/core.h"
#include "shards/base/partitions/router.h"
#include "shards/execution/requests/multi.h"
#include "shards/execution/requests/multi_state.h"
#include "shards/execution/requests/plan.h"
#include "shards/execution/requests/readers.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/requests/transaction.h"
#include "shards/execution/requests/words.h"
#include "shards/storage/cold/command.h"
#include "shards/worker.h"

#define RECENT_KEYS 64 /* slots of the filter for repeated keys */

/* What runs in slices changes one key, in the end. RENAME also deletes another. */
static bool request_changes(const struct gf_request *request)
{
    const struct gf_command *command = request->command;
    bool moves = command->key_specs_count > 1 && (command->key_specs[0].flags & GF_KEY_DELETE);

    return (!(command->flags & GF_SLICED) || moves) && gf_request_writes(request);
}

static void member_init(struct gf_worker *worker, struct gf_multi *multi, struct gf_member *member,
                        struct gf_request *request, struct gf_plan *plan)
{
    uint64_t number = ++worker->readers.numbers << 16 | worker->core->id;

    request->partition = plan->first_partition;
    request->key_hash = plan->first_hash;
    member->request = request;
    member->parts_count = plan->cores_count;
    member->parts = gf_alloc_zero(GF_MEMORY_OTHER, plan->cores_count * sizeof(*member->parts));
    member->keys_count = plan->keys_count;
    member->reads = (request->command->flags & GF_READ) != 0;
    member->changes = request_changes(request);
    member->block = gf_plan_parts(plan, request, member->parts, &member->key_parts);
    for (uint32_t i = 0; i < member->parts_count; i++) {
        struct gf_part *part = &member->parts[i];

        part->request = request;
        part->flush = (struct gf_tracking_flush){.command = number, .cores = plan->cores_count};
    }
    request->multi = multi;
    multi->txn.terms.is_logged |= worker->record.on && gf_request_writes(request);
    multi->last = member;
    multi->members_count++;
    multi->keys_count += plan->keys_count;
    multi->size += gf_words_size(request->words, request->words_count);
    worker->counters.commands_multi++;
}

void gf_multi_join(struct gf_worker *worker, struct gf_multi *multi, struct gf_request *request,
                   struct gf_plan *plan)
{
    multi->last->next = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*multi->last));
    member_init(worker, multi, multi->last->next, request, plan);
}

/* Tells each participant which parts it is to run. */
static void parts_list(struct gf_multi *multi)
{
    struct gf_txn *txn = &multi->txn;
    struct gf_part *firsts[GF_CORES_MAX], **ends[GF_CORES_MAX];

    for (uint32_t i = 0; i < txn->count; i++)
        ends[txn->participants[i].outgoing.to] = &firsts[i];
    for (const struct gf_member *member = &multi->first; member; member = member->next) {
        for (struct gf_part *part = member->parts; part < member->parts + member->parts_count;
             part++) {
            part->behind = NULL;
            *ends[part->core] = part;
            ends[part->core] = &part->behind;
        }
    }
    for (uint32_t i = 0; i < txn->count; i++)
        txn->participants[i].work = firsts[i];
}

struct gf_multi *gf_multi_create(struct gf_worker *worker, struct gf_request *request,
                                 struct gf_plan *plan)
{
    struct gf_multi *multi = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*multi));

    multi->txn.worker = worker;
    multi->txn.terms.lends =
        request->command->merge == GF_MERGE_NONE || request->waiter ||
        (plan->keys_count == 0 && gf_cold_is_walked_by(worker, request->command));
    member_init(worker, multi, &multi->first, request, plan);
    gf_hot_keys_enter(worker, &multi->hot, plan);
    multi->lacks_latch =
        (gf_command_is_sum(request->command) || gf_transaction_is_exec(request->command)) &&
        gf_latch_split_begin(worker);
    return multi;
}

/* ---- participants ---------------------------------------------------------------------------- */

/* A command that is alone has the arrays that its participants need. */
static void participants_borrow(struct gf_txn *txn, const struct gf_member *member)
{
    txn->count = member->parts_count;
    txn->participants = gf_alloc_zero(GF_MEMORY_OTHER, txn->count * sizeof(*txn->participants));
    for (uint32_t i = 0; i < txn->count; i++) {
        struct gf_participant *participant = &txn->participants[i];
        const struct gf_part *part = &member->parts[i];

        gf_txn_enlist(txn, participant, part->core);
        participant->hashes = part->key_hashes;
        participant->key_partitions = part->key_partitions;
        participant->keys_count = part->keys_count;
        participant->partitions = part->partitions;
        participant->partitions_count = part->partitions_count;
    }
}

/* One block holds the participants, and behind them their arrays.
 *
 * keys_counts  by core; those with 0 take no part
 */
static void participants_reserve(struct gf_txn *txn, const uint32_t *keys_counts,
                                 struct gf_participant **ret_of_core)
{
    uint16_t cores_count = txn->worker->core->count;
    struct gf_participant *participant;
    size_t keys_count = 0;
    uint16_t *partitions;
    uint64_t *hashes;

    txn->count = 0;
    for (uint16_t core = 0; core < cores_count; core++) {
        txn->count += keys_counts[core] > 0;
        keys_count += keys_counts[core];
    }
    participant = txn->participants =
        gf_alloc(GF_MEMORY_OTHER, txn->count * sizeof(*participant) +
                                      keys_count * (sizeof(*hashes) + 2 * sizeof(*partitions)));
    hashes = (uint64_t *)(void *)(participant + txn->count);
    partitions = (uint16_t *)(void *)(hashes + keys_count);
    for (uint16_t core = 0; core < cores_count; core++) {
        if (keys_counts[core] == 0)
            continue;
        *participant = (struct gf_participant){
            .hashes = hashes,
            .key_partitions = partitions,
            .partitions = partitions + keys_counts[core],
        };
        gf_txn_enlist(txn, participant, core);
        ret_of_core[core] = participant++;
        hashes += keys_counts[core];
        partitions += 2 * keys_counts[core];
    }
}

/* What is locked already. A key that the filter has forgotten is locked twice, which works. */
struct seen {
    uint8_t partitions[GF_PARTITIONS_MAX / 8];
    uint32_t keys[RECENT_KEYS]; /* by hash: where in its participant such a key was added last */
};

static void participant_add(struct gf_participant *p, const struct gf_part *part, struct seen *seen)
{
    for (uint32_t i = 0; i < part->keys_count; i++) {
        uint16_t partition = part->key_partitions[i];
        uint64_t hash = part->key_hashes[i];
        uint32_t *index = &seen->keys[hash % RECENT_KEYS];

        if (*index < p->keys_count && p->hashes[*index] == hash &&
            p->key_partitions[*index] == partition)
            continue;
        *index = p->keys_count;
        p->hashes[p->keys_count] = hash;
        p->key_partitions[p->keys_count++] = partition;
        if (gf_partition_is_new(seen->partitions, partition))
            p->partitions[p->partitions_count++] = partition;
    }
}

static void participants_unite(struct gf_multi *multi)
{
    struct gf_participant *of_core[GF_CORES_MAX];
    uint32_t keys_counts[GF_CORES_MAX] = {0};
    struct seen seen = {0};

    for (const struct gf_member *member = &multi->first; member; member = member->next) {
        for (uint32_t i = 0; i < member->parts_count; i++)
            keys_counts[member->parts[i].core] += member->parts[i].keys_count;
    }
    participants_reserve(&multi->txn, keys_counts, of_core);
    for (const struct gf_member *member = &multi->first; member; member = member->next) {
        for (uint32_t i = 0; i < member->parts_count; i++)
            participant_add(of_core[member->parts[i].core], &member->parts[i], &seen);
    }
}

void gf_multi_enlist(struct gf_multi *multi)
{
    const struct gf_request *request = multi->first.request;
    struct gf_txn_terms *terms = &multi->txn.terms;

    terms->is_whole = multi->keys_count == 0;
    terms->names = !terms->lends && gf_command_sees_names(request->command);
    terms->waits = terms->is_logged || !request->caller.hasty;
    terms->is_patient = request->waiter != NULL;
    terms->reads = true;
    terms->changes = false;
    for (const struct gf_member *member = &multi->first; member; member = member->next) {
        terms->reads &= terms->is_whole ? gf_request_only_reads(request) : member->reads;
        terms->changes |= member->changes;
    }
    gf_free(GF_MEMORY_OTHER, multi->txn.participants);
    if (multi->first.next)
        participants_unite(multi);
    else
        participants_borrow(&multi->txn, &multi->first);
    parts_list(multi);
}

/* ---- beginning and end ----------------------------------------------------------------------- */

void gf_multi_start(struct gf_worker *worker, struct gf_request *request, struct gf_plan *plan)
{
    gf_multi_go(worker, gf_multi_create(worker, request, plan));
}

void gf_multi_free(struct gf_worker *worker, struct gf_multi *multi)
{
    for (struct gf_member *member = &multi->first, *next; member; member = next) {
        next = member->next;
        gf_free(GF_MEMORY_OTHER, member->parts);
        gf_free(GF_MEMORY_OTHER, member->block);
        if (member != &multi->first)
            gf_free(GF_MEMORY_OTHER, member);
    }
    gf_hot_keys_leave(worker, &multi->hot);
    if (multi->lacks_latch)
        gf_latch_split_end(worker);
    gf_free(GF_MEMORY_OTHER, multi->txn.participants);
    gf_free(GF_MEMORY_OTHER, multi);
}
