/* Finds and locks the keys of a SORT. See sort_job.h. */
#include "shards/execution/scripts/sort_job.h"

#include "modules/keys/sort.h"
#include "shards/execution/scripts/cold_keys.h"
#include "shards/worker.h"

#define WANTED_KEYS 256u     /* in one round */
#define KEYS_MAX (1u << 18)  /* their locks are released in one step */
#define MEMORY_PER_KEY 2048u /* bytes of maxmemory; a lock takes 150 to 350 */

struct wanted {
    struct gf_hold *hold;
    enum gf_txn_verdict verdict;
    uint64_t count_max; /* of all rounds */
    uint32_t count;
    struct gf_hold_key keys[WANTED_KEYS];
};

static bool wanted_lock(struct wanted *wanted)
{
    wanted->verdict = gf_hold_want_exactly(wanted->hold, wanted->keys, wanted->count);
    wanted->count = 0;
    return wanted->verdict == GF_TXN_GO;
}

static bool wanted_add(void *context, struct gf_bytes key)
{
    struct wanted *wanted = context;

    wanted->keys[wanted->count++] = gf_hold_key_of(wanted->hold->worker, key);
    return wanted->count < WANTED_KEYS || wanted_lock(wanted);
}

/* Returns whether the hold has all that the call may use. */
static bool keys_lock(struct wanted *wanted, const struct gf_call *call, struct gf_hold_key first)
{
    struct gf_worker *worker = wanted->hold->worker;
    const struct gf_keyspace *keyspace =
        worker->partitions[first.partition]->databases[call->caller.db];
    struct gf_chain nowhere = {0};
    struct gf_reply reply;
    struct gf_args args;
    struct gf_exec x = {
        .args = &args, .reply = &reply, .command = call->command, .pace.pause = gf_hold_pause};

    if (!keyspace)
        return true;
    gf_args_init(&args, call->words, call->words_count);
    gf_reply_init(&reply, &nowhere, call->caller.resp);
    reply.discard = true;
    gf_slice_wind(worker, &x.pace);
    return gf_sort_keys_visit(&x, gf_keyspace_peek(keyspace, first.hash, call->words[1], 0),
                              wanted->count_max, wanted_add, wanted) &&
           wanted_lock(wanted);
}

/* A script keeps its usual limit: once it is BUSY, each of its pauses goes through all its keys. */
static uint64_t keys_max(const struct gf_batch *batch)
{
    uint64_t maxmemory = batch->hold.worker->settings.maxmemory;
    uint64_t count = maxmemory > 0 ? maxmemory / MEMORY_PER_KEY : KEYS_MAX;

    if (batch->run || count < GF_HOLD_KEYS_MAX)
        return GF_HOLD_KEYS_MAX;
    return count < KEYS_MAX ? count : KEYS_MAX;
}

/* The key that is sorted, and that of STORE. */
static bool named_lock(struct wanted *wanted, const struct gf_call *call)
{
    uint32_t indexes[2];
    uint32_t count =
        gf_command_keys(call->command, call->words, call->words_count, indexes, GF_COUNT(indexes));

    GF_ASSERT(count <= GF_COUNT(indexes));
    for (uint32_t i = 0; i < count; i++)
        (void)wanted_add(wanted, call->words[indexes[i]]);
    return wanted_lock(wanted);
}

bool gf_sort_locks_keys(const struct gf_hold *hold, const struct gf_call *call)
{
    return hold->worker->cold && hold->all_since_ms == 0 &&
           gf_sort_has_patterns(call->command, call->words, call->words_count);
}

enum gf_txn_verdict gf_sort_want_keys(struct gf_batch *batch, const struct gf_call *call)
{
    struct gf_hold *hold = &batch->hold;
    struct wanted wanted = {.hold = hold, .verdict = GF_TXN_GO, .count_max = keys_max(batch)};

    if (hold->touched.count <= GF_HOLD_KEYS_MAX && named_lock(&wanted, call) &&
        gf_batch_page_in(batch, call->caller.db, call->words[1]) &&
        keys_lock(&wanted, call, gf_hold_key_of(hold->worker, call->words[1])))
        return GF_TXN_GO;
    return wanted.verdict == GF_TXN_GO ? gf_hold_want_all(hold) : wanted.verdict;
}

enum gf_txn_verdict gf_sort_job_run(struct gf_batch *batch, struct gf_call *call)
{
    struct gf_hold *hold = &batch->hold;
    struct gf_hold_key first = gf_hold_key_of(hold->worker, call->words[1]);
    enum gf_txn_verdict verdict;

    GF_ASSERT(hold->may_restart);
    verdict = gf_sort_want_keys(batch, call);
    if (verdict != GF_TXN_GO)
        return verdict;
    hold->may_restart = false;
    hold->slice.now_ms = gf_batch_clock_ms(batch); /* so none of its keys is late */
    gf_call_on_held_keys(batch, call, &first);
    return GF_TXN_GO;
}
