/* Changes the owner of partitions, and tells client tracking and blocked clients. See loan.h. */
#include "shards/execution/batches/loan.h"

#include "core/core.h"
#include "shards/execution/batches/batching.h"
#include "shards/execution/blocking/waiters.h"
#include "shards/execution/run/readers.h"
#include "shards/storage/memory/eviction.h"
#include "shards/worker.h"

static void loan_begin(struct gf_worker *worker, const uint16_t *partitions, uint32_t count,
                       uint16_t borrower)
{
    for (uint32_t i = 0; i < count; i++)
        worker->partitions[partitions[i]]->owner = borrower;
    gf_waiters_lend(worker);
}

void gf_loan_end(struct gf_worker *worker, const uint16_t *partitions, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        worker->partitions[partitions[i]]->owner = worker->core->id;
        gf_readers_returned(worker, worker->partitions[partitions[i]]);
    }
    gf_eviction_set_access(worker, worker->partitions, partitions, count);
    for (uint32_t i = 0; i < count; i++) {
        gf_stamps_note_partition(worker, partitions[i]);
        gf_waiters_returned(worker, worker->partitions[partitions[i]]);
    }
}

static void waiters_serve(struct gf_worker *worker)
{
    gf_waiters_after(worker);
}

const struct gf_txn_hooks gf_loan_txn_hooks = {
    .post = gf_batching_add_participants,
    .lend = loan_begin,
    .take_back = gf_loan_end,
    .stepped = waiters_serve,
};
