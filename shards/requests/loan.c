/* Changes the owner of partitions, and tells client tracking and blocked clients. See loan.h. */
#include "shards/requests/loan.h"

#include "core/core.h"
#include "shards/requests/readers.h"
#include "shards/requests/waiters.h"
#include "shards/worker.h"

static void set_owner(struct gf_worker *worker, const uint16_t *partitions, uint32_t count,
                      uint16_t owner)
{
    for (uint32_t i = 0; i < count; i++) {
        struct gf_partition *partition = worker->partitions[partitions[i]];

        partition->owner = owner;
        if (owner == worker->core->id)
            gf_readers_returned(worker, partition);
    }
}

void gf_loan_begin(struct gf_worker *worker, const uint16_t *partitions, uint32_t count,
                   uint16_t borrower)
{
    set_owner(worker, partitions, count, borrower);
    gf_waiters_lend(worker);
}

void gf_loan_end(struct gf_worker *worker, const uint16_t *partitions, uint32_t count)
{
    set_owner(worker, partitions, count, worker->core->id);
    for (uint32_t i = 0; i < count; i++) {
        gf_stamps_note_partition(worker, partitions[i]);
        gf_waiters_returned(worker, worker->partitions[partitions[i]]);
    }
}
