/* Puts the parts of a split command, such as MGET or MSET, into batches. See batching.h. */
#include "modules/registry.h"
#include "modules/strict.h"
#include "shards/execution/requests/batch_fill.h"
#include "shards/execution/requests/execute.h"
#include "shards/execution/requests/order.h"
#include "shards/server.h"
#include "shards/worker.h"

#define READ_SIZE_MAX 65535u /* bytes; a word's size has 16 bits */

/* The keys of a split command, by core. */
struct split {
    uint32_t keys_count;
    uint32_t parts_count;
    uint64_t partitions; /* gf_batch_partition_bit of each key */
    struct part {
        uint16_t core;
        uint16_t keys_count;
        uint16_t first_key;
    } parts[GF_CORES_MAX];
    struct key {
        uint16_t partition;
        uint16_t next; /* of the same part */
    } keys[GF_BATCH_WORDS_MAX];
    uint8_t key_parts[GF_BATCH_WORDS_MAX];
};

_Static_assert(GF_CORES_MAX <= UINT8_MAX + 1, "a byte names a part");

/* Its keys and what belongs to each are all of its words. */
static bool is_split(const struct gf_ahead *ahead)
{
    const struct gf_command *command = ahead->command;
    uint32_t count = ahead->parsed.words_count - 1;

    return (command->merge == GF_MERGE_KEYS || command->merge == GF_MERGE_SUM ||
            command->merge == GF_MERGE_OK) &&
           !(command->flags & (GF_SLICED | GF_BLOCKING)) && command->key_first == 1 &&
           command->key_last == -1 && !command->find_keys && !gf_command_is_strict(command) &&
           count > 0 && count % (uint32_t)command->key_step == 0 &&
           ahead->parsed.size <= (command->flags & GF_READ ? READ_SIZE_MAX : GF_REQUEST_LARGE);
}

/* The logs must have epochs, so that a crash keeps all parts or none. A client that tracks keys by
 * broadcast gets those of one command in one message. */
static bool may_split_writes(const struct gf_worker *worker)
{
    for (uint16_t core = 0; core < worker->core->count; core++) {
        if (atomic_load(&worker->server->workers[core].audience.bcast_trackers) > 0)
            return false;
    }
    return !worker->record.on || (gf_epochs_are_on(worker) && !gf_loading_is_on(worker));
}

/* With true, the set is open, and the command must join it. */
static bool set_latch(struct gf_batching *batching, bool writes)
{
    struct gf_worker *worker = batching->worker;
    const struct gf_batch_set *set = batching->set;
    bool is_first_write = writes && !(set && set->may_write);
    bool needs_epoch = is_first_write && worker->record.on;

    if ((is_first_write && !may_split_writes(worker)) ||
        (needs_epoch && gf_epoch_try_enter(worker) == 0))
        return false;
    if (!(set && set->is_latched) && !gf_latch_try_enter(worker)) {
        if (needs_epoch)
            gf_epoch_leave(worker);
        return false;
    }
    if (!set)
        gf_batch_set_open(batching);
    batching->set->is_latched = true;
    batching->set->may_write |= writes;
    batching->set->is_in_epoch |= needs_epoch;
    if (writes)
        worker->latch.wait_end_turn = 0;
    return true;
}

/* Returns false: one of the cores has no room. */
static bool split_plan(struct split *split, const struct gf_worker *worker,
                       const struct gf_ahead *ahead)
{
    const struct gf_bytes *keys = &worker->words.items[ahead->parsed.words_first + 1];
    size_t step = (size_t)ahead->command->key_step;
    uint32_t count = (ahead->parsed.words_count - 1) / (uint32_t)step;
    uint16_t numbers[GF_CORES_MAX]; /* by core: 1 + the index of its part; or 0 */

    memset(numbers, 0, worker->core->count * sizeof(*numbers));
    split->keys_count = count;
    split->parts_count = 0;
    split->partitions = 0;
    for (uint32_t i = count; i-- > 0;) {
        uint32_t partition = gf_router_partition(&worker->server->router, keys[i * step]);
        uint16_t core = worker->homes[partition];
        struct part *part;

        if (numbers[core] == 0) {
            if (!gf_batch_fits_at(worker, core))
                return false;
            split->parts[split->parts_count++] = (struct part){.core = core};
            numbers[core] = (uint16_t)split->parts_count;
        }
        part = &split->parts[numbers[core] - 1];
        split->partitions |= gf_batch_partition_bit(partition);
        split->keys[i] = (struct key){.partition = (uint16_t)partition, .next = part->first_key};
        split->key_parts[i] = (uint8_t)(numbers[core] - 1);
        part->first_key = (uint16_t)i;
        part->keys_count++;
    }
    return true;
}

static void part_put(struct gf_conn *conn, const struct gf_ahead *ahead, const struct split *split,
                     const struct part *part, union gf_batch_slot *ret_slot)
{
    struct gf_worker *worker = conn->worker;
    const struct gf_bytes *words = &worker->words.items[ahead->parsed.words_first];
    size_t step = (size_t)ahead->command->key_step, key = part->first_key;
    const struct gf_caller caller = gf_conn_caller(conn, conn->worker->core->id);
    struct gf_core_batch *batch = gf_batch_of(worker->batching, part->core);
    struct gf_batched *batched =
        gf_batched_begin(batch, &caller, ahead->command, &ahead->parsed, ret_slot);
    char *at;

    batched->key_hash = gf_keyspace_hash(worker->server->hash_seed, words[1 + key * step]);
    batched->keys_count = part->keys_count;
    batched->words_count = (uint16_t)(1 + part->keys_count * step);
    batched->is_part = true;
    batched->is_latched = !worker->batching->span.holds;
    at = gf_batch_word_put(gf_batched_words(batched), words[0]);
    for (uint32_t i = 0; i < part->keys_count; i++, key = split->keys[key].next) {
        gf_batch_prefetch_to_write(at + GF_BATCH_WRITE_AHEAD);
        batched->partitions[i] = split->keys[key].partition;
        for (size_t k = 1; k <= step; k++)
            at = gf_batch_word_put(at, words[key * step + k]);
    }
    gf_batched_end(batch, at, part->keys_count);
}

static void split_put(struct gf_conn *conn, const struct gf_ahead *ahead, const struct split *split)
{
    union gf_batch_slot head = {.split = {.mark = GF_BATCH_SPLIT,
                                          .parts_count = (uint16_t)split->parts_count,
                                          .keys_count = split->keys_count}};
    union gf_batch_slot *slots =
        gf_batch_add_slots(conn->worker->batching->set, gf_batch_slots_count(&head));

    *slots++ = head;
    memcpy(slots + split->parts_count, split->key_parts, split->keys_count);
    for (uint32_t i = 0; i < split->parts_count; i++)
        part_put(conn, ahead, split, &split->parts[i], &slots[i]);
}

/* No part may be refused, so the home core checks memory for all. It sees only its own data grow.
 * Therefore a write to one core is left to that core if there is a limit. */
static bool split_has_room(struct gf_worker *worker, const struct gf_ahead *ahead,
                           const struct split *split)
{
    return !(ahead->command->flags & GF_GROWS) || worker->memory_ceiling == INT64_MAX ||
           (split->parts_count > 1 && gf_worker_has_room(worker, 0));
}

/* A part cannot wait, so an earlier command on its key would have to run without slices. */
static bool follows_long(const struct gf_conn *conn, const struct split *split)
{
    return conn->batched_count > 0 && (conn->order.long_partitions & split->partitions);
}

bool gf_batch_split_add(struct gf_conn *conn, const struct gf_ahead *ahead)
{
    struct gf_worker *worker = conn->worker;
    struct gf_batch_span *span = &worker->batching->span;
    struct split split;
    bool writes, is_latched;

    if (!gf_batch_admits(conn, ahead) || !is_split(ahead) || !split_plan(&split, worker, ahead) ||
        !split_has_room(worker, ahead, &split))
        return false;
    writes = !(ahead->command->flags & GF_READ);
    is_latched = !span->holds && !gf_batch_may_fetch(worker, ahead->command) &&
                 !follows_long(conn, &split) && set_latch(worker->batching, writes);
    if (writes && !is_latched)
        return false;
    if (writes)
        gf_order_note(conn, ahead);
    gf_batch_span_grow(conn, split.keys_count);
    if (!is_latched && !span->holds) {
        span->holds = true;
        span->held = gf_batch_next_slot(worker->batching->set);
    }
    split_put(conn, ahead, &split);
    conn->order.was_split = split.parts_count > 1;
    return true;
}

bool gf_batch_could_split(struct gf_conn *conn, const struct gf_ahead *ahead)
{
    return gf_batch_admits(conn, ahead) && is_split(ahead) &&
           ((ahead->command->flags & GF_READ) ||
            (may_split_writes(conn->worker) && !gf_batch_may_fetch(conn->worker, ahead->command)));
}
