/* Logs the steps of epochs (epoch.h). See record.h. */
#include "core/assert.h"
#include "shards/storage/log/epoch.h"
#include "shards/storage/log/record.h"
#include "shards/storage/log/record_page.h"
#include "shards/worker.h"

void gf_page_tie(struct gf_worker *worker, const struct gf_page *page)
{
    uint64_t epoch = gf_epoch_tie(worker);

    if (epoch <= page->state->tied)
        return;
    gf_entry_add_epoch(page->entry, page->state, GF_ENTRY_EPOCH, epoch);
    page->state->tied = epoch;
}

void gf_record_tie(struct gf_worker *worker, uint16_t partition)
{
    struct gf_page page;

    gf_epoch_refresh(worker);
    if (!gf_epochs_are_on(worker))
        return;
    page = gf_page_of_log(worker, partition);
    gf_page_tie(worker, &page);
}

void gf_record_safe(struct gf_worker *worker, uint16_t partition)
{
    struct gf_page page;

    worker->record.states[partition].told = 0; /* it may be the only log that says so: again */
    page = gf_page_of_log(worker, partition);
    gf_page_tell_safe(worker, &page); /* unless that has: nothing may be tied here */
}

void gf_record_void(struct gf_worker *worker, uint16_t partition, uint64_t epoch)
{
    struct gf_buf *entry = gf_journal_begin(worker->durable.journal, partition);

    GF_ASSERT(entry->size == 0); /* whoever reads it again looks for it there */
    gf_entry_add_epoch(entry, &worker->record.states[partition], GF_ENTRY_VOID, epoch);
}
