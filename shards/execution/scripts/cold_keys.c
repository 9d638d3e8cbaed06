/* Runs a page-in on the fiber of a batch. See cold_keys.h. */
#include "shards/execution/scripts/cold_keys.h"

#include "modules/row.h"
#include "shards/execution/scripts/batch.h"
#include "shards/execution/scripts/call.h"
#include "shards/execution/scripts/eval.h"
#include "shards/execution/scripts/job.h"
#include "shards/execution/scripts/job_queue.h"
#include "shards/execution/transactions/transaction_run.h"
#include "shards/storage/cold/command.h"
#include "shards/worker.h"

#define KEPT_SIZE_MAX (2u << 20)
#define KEPT_SIZE_EAGER 100u

struct wait {
    struct gf_page_in in;
    struct gf_batch *batch;
};

static void wait_fetched(struct gf_fetch *fetch)
{
    gf_hold_wake(&gf_container(fetch, struct wait, in.fetch)->batch->hold);
}

static struct wait wait_of(struct gf_batch *batch)
{
    return (struct wait){.in = {.worker = batch->hold.worker,
                                .no_touch = batch->job->request->caller.no_touch,
                                .fetch.done = wait_fetched},
                         .batch = batch};
}

static void wait_add_call(struct wait *wait, const struct gf_call *call)
{
    const struct gf_cold_command command = {.row = call->command,
                                            .words = call->words,
                                            .words_count = call->words_count,
                                            .db = call->caller.db};

    gf_cold_command_page_in(command, &wait->in);
}

/* A participant of a transaction over nodes declares no keys, and learns their database only when
 * it uses one. So its first read takes the others along, if they fit. */
static void wait_add_held(struct wait *wait, uint32_t db)
{
    const struct gf_batch *batch = wait->batch;
    uint64_t size = wait->in.size;

    if (size == 0 || batch->cold_size > 0 || batch->job->keys_count > 0 || batch->run)
        return;
    for (uint32_t i = 0; i < batch->hold.txn.count; i++) {
        const struct gf_participant *p = &batch->hold.txn.participants[i];

        for (uint32_t k = 0; k < p->keys_had; k++)
            gf_page_in_add(&wait->in, db, p->key_partitions[k], p->hashes[k]);
    }
    wait->in.must_run = false;
    if (!gf_page_in_fits(&wait->in, 0))
        (void)gf_page_in_trim(&wait->in, size);
}

static void wait_run(struct wait *wait)
{
    struct gf_batch *batch = wait->batch;

    batch->cold_size += wait->in.size;
    while (!gf_page_in_step(&wait->in)) {
        gf_job_queue_resign(batch);
        while (gf_page_in_is_waiting(&wait->in))
            gf_hold_wait(&batch->hold);
    }
}

/* A hold that only reads shares its keys with other readers, so it cannot let their values go. */
static bool wait_fits(struct wait *wait)
{
    const struct gf_batch *batch = wait->batch;

    if (gf_page_in_fits(&wait->in, batch->hold.txn.terms.reads ? batch->cold_size : 0))
        return true;
    (void)gf_page_in_trim(&wait->in, 0);
    return false;
}

/* A batch with company may have given up keys that it has touched (gf_hold_keep_first). */
static void values_let_go(struct gf_batch *batch)
{
    struct gf_hold *hold = &batch->hold;

    if (batch->kept_size < (hold->worker->settings.cold_eager ? KEPT_SIZE_EAGER : KEPT_SIZE_MAX) ||
        hold->txn.terms.reads || batch->has_company)
        return;
    batch->kept_size = 0;
    gf_job_queue_resign(batch);
    gf_hold_offer(hold);
}

enum gf_txn_verdict gf_job_page_in(struct gf_batch *batch)
{
    const struct gf_job *job = batch->job;
    const struct gf_call call = gf_job_call(job);
    struct wait wait = wait_of(batch);

    batch->cold_size = batch->kept_size = 0;
    if (job->is_over_nodes) /* its participants have the keys */
        return GF_TXN_GO;
    if (job->transaction) {
        gf_transaction_find_cold(job->transaction, call.caller.db, &wait.in);
    } else if (job->is_plain || job->is_sort) {
        wait_add_call(&wait, &call);
    } else {
        for (uint32_t i = 0; i < job->keys_count; i++)
            gf_page_in_add(&wait.in, call.caller.db, job->keys[i].partition, job->keys[i].hash);
    }
    wait.in.must_run = false;
    if (batch->has_company && gf_page_in_trim(&wait.in, 0))
        return GF_TXN_RESTART;
    if (wait_fits(&wait))
        wait_run(&wait);
    else if (!gf_cold_is_copying(wait.in.worker, job->script.read_only ? 0 : GF_WRITE))
        return GF_TXN_NO_MEMORY; /* if it must run, each of its calls reads for itself */
    return GF_TXN_GO;
}

/* On a participant, a write or a script's call may be the second half of a transaction. */
static bool must_run(const struct gf_batch *batch, const struct gf_call *call)
{
    if (batch->run)
        return batch->run->wrote;
    return !batch->hold.txn.terms.reads && (call->in_script || (call->command->flags & GF_WRITE));
}

bool gf_call_page_in(struct gf_batch *batch, const struct gf_call *call)
{
    const struct gf_command *command = call->command;
    bool is_split_write = (command->flags & GF_WRITE) && gf_command_is_sum(command);
    struct wait wait = wait_of(batch);

    values_let_go(batch);
    wait.in.must_run = must_run(batch, call);
    batch->hold.slice.must_run = wait.in.must_run && call->in_script;
    wait_add_call(&wait, call);
    if (!is_split_write && !wait_fits(&wait)) /* other nodes run their parts */
        return false;
    batch->kept_size += wait.in.size;
    if (command->finds_more && command->finds_more(call->words, call->words_count))
        batch->kept_size = KEPT_SIZE_MAX; /* it will read for itself */
    wait_add_held(&wait, call->caller.db);
    wait_run(&wait);
    return true;
}

bool gf_batch_page_in(struct gf_batch *batch, uint32_t db, struct gf_bytes key)
{
    struct wait wait = wait_of(batch);

    values_let_go(batch);
    gf_page_in_add_key(&wait.in, db, key);
    if (!wait_fits(&wait))
        return false;
    batch->kept_size += wait.in.size;
    wait_add_held(&wait, db);
    wait_run(&wait);
    return true;
}
