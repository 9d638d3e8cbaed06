/* Puts the parts of a split command, such as MGET or MSET, into batches. See batching.h. */
#include "modules/registry.h"
#include "modules/strict.h"
#include "shards/execution/batches/batch_fill.h"
#include "shards/execution/batches/order.h"
#include "shards/execution/run/execute.h"
#include "shards/server.h"
#include "shards/worker.h"

#define READ_SIZE_MAX 65535u /* bytes; a word's size has 16 bits */

/* The keys of a split command, by core. */
struct split {
    uint32_t keys_count;
    uint32_t parts_count;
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
bool gf_batch_is_split(const struct gf_batch_command *command)
{
    const struct gf_command *row = command->row;
    uint32_t count = command->words_count - 1;

    return (row->merge == GF_MERGE_KEYS || row->merge == GF_MERGE_SUM ||
            row->merge == GF_MERGE_OK) &&
           !(row->flags & (GF_SLICED | GF_BLOCKING)) && row->key_first == 1 &&
           row->key_last == -1 && !row->find_keys && !gf_command_is_strict(row) && count > 0 &&
           count % (uint32_t)row->key_step == 0 &&
           command->size <= (row->flags & GF_READ ? READ_SIZE_MAX : GF_REQUEST_LARGE);
}

/* Events come in the order of the keys. So only neighbours share a part, and with it a moment. */
static bool keeps_key_order(const struct gf_worker *worker, const struct gf_command *row)
{
    return GF_UNLIKELY(worker->events.moments.are_used) &&
           (!(row->flags & GF_READ) || (worker->events.events.wanted & GF_EVENT_KEY_MISS));
}

bool gf_batch_split_fits(const struct gf_worker *worker, const struct gf_batch_command *command)
{
    return !keeps_key_order(worker, command->row) ||
           command->words_count - 1 <= GF_CORES_MAX * (uint32_t)command->row->key_step;
}

/* The parts are listed last to first. Returns false: a key is on another node, or its core has no
 * room. */
static bool split_plan(struct split *split, const struct gf_worker *worker,
                       const struct gf_batch_command *command)
{
    const struct gf_bytes *keys = command->words + 1;
    size_t step = (size_t)command->row->key_step;
    uint32_t count = (command->words_count - 1) / (uint32_t)step;
    uint16_t numbers[GF_CORES_MAX]; /* by core: 1 + the index of its part; or 0 */
    bool keeps_order = keeps_key_order(worker, command->row);

    memset(numbers, 0, worker->core->count * sizeof(*numbers));
    split->keys_count = count;
    split->parts_count = 0;
    for (uint32_t i = count; i-- > 0;) {
        uint32_t partition = gf_router_partition(&worker->server->router, keys[i * step]);
        uint16_t core = worker->homes[partition];
        struct part *part;

        if (core == GF_NOT_HERE || numbers[core] == 0 ||
            (keeps_order && numbers[core] != split->parts_count)) {
            if (!gf_batching_has_room(worker, core))
                return false;
            split->parts[split->parts_count++] = (struct part){.core = core};
            numbers[core] = (uint16_t)split->parts_count;
        }
        part = &split->parts[numbers[core] - 1];
        split->keys[i] = (struct key){.partition = (uint16_t)partition, .next = part->first_key};
        split->key_parts[i] = (uint8_t)(numbers[core] - 1);
        part->first_key = (uint16_t)i;
        part->keys_count++;
    }
    return true;
}

static struct gf_batched *part_put(struct gf_conn *conn, const struct gf_batch_command *command,
                                   const struct split *split, const struct part *part,
                                   union gf_batch_slot *ret_slot)
{
    struct gf_worker *worker = conn->worker;
    const struct gf_bytes *words = command->words;
    size_t step = (size_t)command->row->key_step, key = part->first_key;
    const struct gf_caller caller = gf_conn_caller(conn, conn->worker->core->id);
    struct gf_core_batch *batch = gf_batch_of(worker->batching, part->core);
    struct gf_batched *batched = gf_batched_begin(batch, &caller, command, ret_slot);
    char *at;

    batched->key_hash = gf_keyspace_hash(worker->server->hash_seed, words[1 + key * step]);
    batched->keys_count = part->keys_count;
    batched->others_count = (uint8_t)(split->parts_count - 1);
    batched->words_count = (uint16_t)(1 + part->keys_count * step);
    at = gf_batch_word_put(gf_batched_words(batched), words[0]);
    for (uint32_t i = 0; i < part->keys_count; i++, key = split->keys[key].next) {
        gf_batch_prefetch_to_write(at + GF_BATCH_WRITE_AHEAD);
        batched->partitions[i] = split->keys[key].partition;
        for (size_t k = 1; k <= step; k++)
            at = gf_batch_word_put(at, words[key * step + k]);
    }
    gf_batched_end(batch, at, part->keys_count);
    return batched;
}

static void split_put(struct gf_conn *conn, const struct gf_batch_command *command,
                      const struct split *split, uint8_t marks)
{
    union gf_batch_slot head = {.split = {.mark = GF_BATCH_SPLIT,
                                          .parts_count = (uint16_t)split->parts_count,
                                          .keys_count = split->keys_count}};
    union gf_batch_slot *slots =
        gf_batch_add_slots(conn->worker->batching->set, gf_batch_slots_count(&head));

    *slots++ = head;
    memcpy(slots + split->parts_count, split->key_parts, split->keys_count);
    for (uint32_t i = split->parts_count; i-- > 0;)
        part_put(conn, command, split, &split->parts[i], &slots[i])->marks =
            marks | GF_BATCHED_PART;
}

void gf_batch_split_put(struct gf_conn *conn, const struct gf_batch_command *command, uint8_t marks)
{
    struct split split;
    bool fits = split_plan(&split, conn->worker, command);

    GF_ASSERT(fits);
    gf_batch_span_grow(conn, split.keys_count);
    split_put(conn, command, &split, marks);
}

/* No part may be refused, so the home core checks memory for all. It sees only its own data grow.
 * Therefore a write to one core is left to that core if there is a limit. */
static bool split_has_room(struct gf_worker *worker, const struct gf_ahead *ahead,
                           const struct split *split)
{
    return !(ahead->command->flags & GF_GROWS) || worker->memory_ceiling == INT64_MAX ||
           (split->parts_count > 1 && gf_worker_has_room(worker, 0));
}

bool gf_batch_split_add(struct gf_conn *conn, const struct gf_ahead *ahead)
{
    struct gf_worker *worker = conn->worker;
    const struct gf_batch_command command = gf_batch_command_of(worker, ahead);
    struct split split;
    bool writes;

    if (!gf_batch_admits(conn, ahead) || !gf_batch_is_split(&command) ||
        !gf_batch_split_fits(worker, &command) || !split_plan(&split, worker, &command) ||
        !split_has_room(worker, ahead, &split))
        return false;
    writes = !(ahead->command->flags & GF_READ);
    if ((writes || gf_order_is_strict(conn)) && !gf_order_join(conn, ahead))
        return false;
    if (writes && !gf_batch_begin_joint_write(worker->batching))
        return false;
    gf_batch_span_grow(conn, split.keys_count);
    split_put(conn, &command, &split, GF_BATCHED_TIED);
    conn->order.was_split = split.parts_count > 1;
    return true;
}
