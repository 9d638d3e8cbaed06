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

static struct gf_batch *batch_of(const struct gf_page_in *in)
{
    return gf_container(in->slice, struct gf_batch, hold.slice);
}

static struct gf_page_in page_in_of(struct gf_batch *batch)
{
    struct gf_page_in in = gf_slice_page_in(batch->hold.worker, &batch->hold.slice);

    in.no_touch = batch->job->request->caller.no_touch;
    return in;
}

static void page_in_add_call(struct gf_page_in *in, const struct gf_call *call)
{
    const struct gf_cold_command command = {.row = call->command,
                                            .words = call->words,
                                            .words_count = call->words_count,
                                            .db = call->caller.db};

    gf_cold_command_page_in(command, in);
}

/* A participant of a transaction over nodes declares no keys, and learns their database only when
 * it uses one. So its first read takes the others along, if they fit. */
static void page_in_add_held(struct gf_page_in *in, uint32_t db)
{
    const struct gf_batch *batch = batch_of(in);
    uint64_t size = in->size;

    if (size == 0 || batch->cold_size > 0 || batch->job->keys_count > 0 || batch->run)
        return;
    for (uint32_t i = 0; i < batch->hold.txn.count; i++) {
        const struct gf_participant *p = &batch->hold.txn.participants[i];

        for (uint32_t k = 0; k < p->keys_had; k++)
            gf_page_in_add(in, db, p->key_partitions[k], p->hashes[k]);
    }
    in->must_run = false;
    if (!gf_page_in_fits(in, 0))
        (void)gf_page_in_trim(in, size);
}

/* Returns false: it was refused. */
static bool page_in_run(struct gf_page_in *in)
{
    struct gf_batch *batch = batch_of(in);

    batch->cold_size += in->size;
    while (!gf_page_in_step(in)) {
        gf_job_queue_resign(batch);
        while (gf_page_in_is_waiting(in))
            gf_hold_wait(&batch->hold);
    }
    return !in->is_refused;
}

/* A hold that only reads shares its keys with other readers, so it cannot let their values go. */
static bool page_in_fits(struct gf_page_in *in)
{
    const struct gf_batch *batch = batch_of(in);

    if (gf_page_in_fits(in, batch->hold.txn.terms.reads ? batch->cold_size : 0))
        return true;
    (void)gf_page_in_trim(in, 0);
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
    gf_passing_release(hold->worker, &hold->slice.page_ins.reservation);
}

enum gf_txn_verdict gf_job_page_in(struct gf_batch *batch)
{
    const struct gf_job *job = batch->job;
    const struct gf_call call = gf_job_call(job);
    struct gf_page_in in = page_in_of(batch);

    batch->cold_size = batch->kept_size = 0;
    gf_passing_release(in.worker, &in.share->reservation);
    if (job->is_over_nodes) /* its participants have the keys */
        return GF_TXN_GO;
    if (job->transaction) {
        gf_transaction_find_cold(job->transaction, call.caller.db, &in);
    } else if (job->is_plain || job->is_sort) {
        page_in_add_call(&in, &call);
    } else {
        for (uint32_t i = 0; i < job->keys_count; i++)
            gf_page_in_add(&in, call.caller.db, job->keys[i].partition, job->keys[i].hash);
    }
    in.must_run = false;
    if (batch->has_company && gf_page_in_trim(&in, 0))
        return GF_TXN_RESTART;
    if ((page_in_fits(&in) && page_in_run(&in)) ||
        gf_cold_is_copying(in.worker, job->script.read_only ? 0 : GF_WRITE))
        return GF_TXN_GO; /* if it must run, each of its calls reads for itself */
    return GF_TXN_NO_MEMORY;
}

/* On a participant, a write or a script's call may be the second half of a transaction. */
static bool must_run(const struct gf_batch *batch, const struct gf_call *call)
{
    if (batch->run)
        return batch->run->wrote;
    return !batch->hold.txn.terms.reads && (call->in_script || (call->command->flags & GF_WRITE));
}

/* A script's changes wait in memory for its commit, with a copy of each value that has changed its
 * partition. That is passing memory, which must not grow with the data on disk. */
static bool script_has_staged_enough(struct gf_batch *batch, const struct gf_call *call)
{
    struct gf_worker *worker = batch->hold.worker;
    uint64_t size = 0;

    if (!batch->run || !(call->command->flags & GF_WRITE) ||
        gf_command_has_one_key(call->command) || gf_command_is_sum(call->command) ||
        gf_cold_is_copying(worker, GF_WRITE))
        return false;
    for (const struct gf_staged_entry *it = batch->hold.txn.terms.joint.staged; it; it = it->next)
        size += it->entry.size;
    return size > gf_page_in_limit(worker, false);
}

bool gf_call_page_in(struct gf_batch *batch, const struct gf_call *call)
{
    const struct gf_command *command = call->command;
    bool is_split_write = (command->flags & GF_WRITE) && gf_command_is_sum(command);
    struct gf_page_in in = page_in_of(batch);

    if (script_has_staged_enough(batch, call))
        return false;
    values_let_go(batch);
    in.must_run = must_run(batch, call);
    batch->hold.slice.must_run = in.must_run && call->in_script;
    page_in_add_call(&in, call);
    if (!is_split_write && !page_in_fits(&in)) /* other nodes run their parts */
        return false;
    batch->kept_size += in.size;
    if (command->finds_more && command->finds_more(call->words, call->words_count))
        batch->kept_size = KEPT_SIZE_MAX; /* it will read for itself */
    page_in_add_held(&in, call->caller.db);
    in.must_run |= is_split_write || must_run(batch, call);
    return page_in_run(&in);
}

bool gf_batch_page_in(struct gf_batch *batch, uint32_t db, struct gf_bytes key)
{
    struct gf_page_in in = page_in_of(batch);

    values_let_go(batch);
    gf_page_in_add_key(&in, db, key);
    if (!page_in_fits(&in))
        return false;
    batch->kept_size += in.size;
    page_in_add_held(&in, db);
    in.must_run |= !batch->hold.txn.terms.reads;
    return page_in_run(&in);
}
