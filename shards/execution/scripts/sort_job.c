/* Finds and locks the keys of a SORT. See sort_job.h. */
#include "shards/execution/scripts/sort_job.h"

#include "modules/keys/sort.h"
#include "shards/worker.h"

#define WANTED_KEYS 256u /* in one round */

struct wanted {
    struct gf_hold *hold;
    enum gf_txn_verdict verdict;
    uint32_t count;
    struct gf_hold_key keys[WANTED_KEYS];
};

static bool wanted_lock(struct wanted *wanted)
{
    wanted->verdict = gf_hold_want(wanted->hold, wanted->keys, wanted->count);
    wanted->count = 0;
    return wanted->verdict == GF_TXN_GO;
}

static bool wanted_add(void *context, struct gf_bytes key)
{
    struct wanted *wanted = context;

    wanted->keys[wanted->count++] = gf_hold_key_of(wanted->hold->worker, key);
    return wanted->count < WANTED_KEYS || wanted_lock(wanted);
}

struct paced_exec {
    struct gf_exec x;
    struct gf_hold *hold;
};

static void exec_pause(struct gf_pace *pace)
{
    struct gf_hold *hold = gf_container(pace, struct paced_exec, x.pace)->hold;

    if (gf_slice_is_over(&hold->slice))
        gf_hold_yield(hold, 0);
    gf_slice_wind(hold->worker, pace);
}

/* Returns whether the hold has all that the call may use. */
static bool keys_lock(struct wanted *wanted, const struct gf_call *call, struct gf_hold_key first)
{
    struct gf_worker *worker = wanted->hold->worker;
    const struct gf_keyspace *keyspace = worker->partitions[first.partition]->databases[call->db];
    struct gf_chain nowhere = {0};
    struct gf_reply reply;
    struct gf_args args;
    struct paced_exec paced = {
        .x = {.args = &args, .reply = &reply, .command = call->command, .pace.pause = exec_pause},
        .hold = wanted->hold,
    };

    if (!keyspace)
        return true;
    gf_args_init(&args, call->words, call->words_count);
    gf_reply_init(&reply, &nowhere, call->resp);
    reply.discard = true;
    gf_slice_wind(worker, &paced.x.pace);
    return gf_sort_keys_visit(&paced.x, gf_keyspace_peek(keyspace, first.hash, call->words[1], 0),
                              GF_HOLD_KEYS_MAX, wanted_add, wanted) &&
           wanted_lock(wanted);
}

enum gf_txn_verdict gf_sort_job_run(struct gf_batch *batch, struct gf_call *call)
{
    struct gf_hold *hold = &batch->hold;
    struct gf_hold_key first = gf_hold_key_of(hold->worker, call->words[1]);
    struct wanted wanted = {.hold = hold, .verdict = GF_TXN_GO};

    GF_ASSERT(hold->may_restart);
    if (!keys_lock(&wanted, call, first) && wanted.verdict == GF_TXN_GO)
        wanted.verdict = gf_hold_want_all(hold);
    if (wanted.verdict != GF_TXN_GO)
        return wanted.verdict;
    hold->may_restart = false;
    hold->slice.now_ms = gf_batch_clock_ms(batch); /* so none of its keys is late */
    gf_call_on_held_keys(batch, call, &first);
    return GF_TXN_GO;
}
