/* Compares a set with the intents of open transactions (partitions/intent.h). See batching.h.
 *
 * All cores must agree on who is turned back. So the first to ask decides for all: as a rule the
 * home core, but its thread may have lost the CPU since the set has got its number.
 */
#include "shards/execution/batches/batch_intents.h"

#include "core/alloc.h"
#include "shards/execution/requests/plan.h"
#include "shards/execution/transactions/transaction.h"
#include "shards/server.h"
#include "shards/worker.h"

/* ---- on any core ----------------------------------------------------------------------------- */

static const struct gf_buf nobody;

bool gf_batch_is_turned_back(const struct gf_buf *senders, uint64_t sender)
{
    const uint64_t *all = (const void *)senders->data;

    for (size_t i = senders->size / sizeof(*all); i-- > 0;) {
        if (all[i] == sender)
            return true;
    }
    return false;
}

static void sender_judge(const struct gf_worker *worker, struct gf_buf *senders, uint64_t sender,
                         const uint64_t *hashes, uint32_t count)
{
    if (gf_intents_meet(&worker->server->intents, hashes, count) &&
        !gf_batch_is_turned_back(senders, sender))
        gf_buf_add(senders, (struct gf_bytes){(const char *)&sender, sizeof(sender)});
}

static void batch_judge(const struct gf_worker *worker, const struct gf_core_batch *batch,
                        struct gf_buf *senders)
{
    const struct gf_rider *riders = gf_batch_riders(batch);
    const uint64_t *rider_hashes = (const void *)batch->rider_hashes.data;
    uint64_t hashes[GF_BATCH_WORDS_MAX];

    for (size_t offset = 0; offset < batch->commands.size;) {
        const struct gf_batched *batched = (const void *)(batch->commands.data + offset);

        offset += gf_batched_hashes(batched, worker->server->hash_seed, hashes);
        sender_judge(worker, senders, batched->caller.client, hashes, batched->keys_count);
    }
    for (uint32_t i = 0; i < batch->riders_count; i++) {
        if (riders[i].wants_all)
            sender_judge(worker, senders, riders[i].sender, NULL, 0);
        else if (riders[i].keys_count > 0)
            sender_judge(worker, senders, riders[i].sender, rider_hashes + riders[i].keys_first,
                         riders[i].keys_count);
    }
}

static const struct gf_buf *senders_find(const struct gf_worker *worker,
                                         const struct gf_batch_set *set)
{
    struct gf_buf senders = {0};

    if (set->sharers.size > 0)
        gf_buf_add(&senders, (struct gf_bytes){set->sharers.data, set->sharers.size});
    for (uint16_t core = 0; core < worker->core->count; core++) {
        if (set->batches[core])
            batch_judge(worker, set->batches[core], &senders);
    }
    return senders.size == 0
               ? &nobody
               : memcpy(gf_alloc(GF_MEMORY_OTHER, sizeof(senders)), &senders, sizeof(senders));
}

void gf_batch_verdict_free(const struct gf_buf *verdict)
{
    struct gf_buf *senders = (struct gf_buf *)verdict;

    if (senders == &nobody)
        return;
    gf_buf_deinit(senders);
    gf_free(GF_MEMORY_OTHER, senders);
}

const struct gf_buf *gf_batch_verdict(const struct gf_worker *worker, struct gf_batch_set *set)
{
    const struct gf_buf *decided = atomic_load(&set->turned_back);
    const struct gf_buf *found;

    if (!decided) {
        found = set->sharers.size > 0 || gf_intents_exist(&worker->server->intents)
                    ? senders_find(worker, set)
                    : &nobody;
        if (atomic_compare_exchange_strong(&set->turned_back, &decided, found))
            decided = found;
        else
            gf_batch_verdict_free(found);
    }
    return decided == &nobody ? NULL : decided;
}

/* ---- at home --------------------------------------------------------------------------------- */

static void job_start(struct gf_conn *conn, struct gf_request *request)
{
    struct gf_plan plan;

    request->conn = conn;
    request->owner = conn->worker->core->id;
    gf_plan_init(&plan, conn->worker, request->command);
    (void)gf_plan_keys(&plan, request->words, request->words_count);
    conn->worker->request_hooks->start_command(request, &plan);
    gf_plan_deinit(&plan);
}

static void rider_turn_back(const struct gf_batch_span *span)
{
    struct gf_request *request = span->place;

    span->conn->batched_count -= request->conn != NULL;
    request->row = (struct gf_row){0};
    request->partitions_count = 0; /* its job locks them */
    job_start(span->conn, request);
}

static void exec_turn_back(struct gf_batch_span *span)
{
    struct gf_request *request = gf_transaction_request(span->conn, span->transaction);

    span->transaction->errand.pipelined = true;
    gf_request_drop_reply(span->place); /* the head of its array */
    gf_request_backdate(span->conn->worker, request, span->place->generation);
    if (span->place->conn)
        gf_batch_insert(span->place, request);
    gf_transaction_start_job(span->transaction);
    span->transaction = NULL;
}

void gf_batch_turn_back(struct gf_worker *worker, const struct gf_batch_set *set,
                        struct gf_batch_span *span)
{
    const union gf_batch_slot *slots = (const void *)set->slots.data;

    span->conn->order.is_away |= worker->record.on; /* its jobs do not wait for earlier rows */
    if (span->is_rider) {
        rider_turn_back(span);
        return;
    }
    if (span->transaction)
        exec_turn_back(span);
    for (; span->first < span->end; span->first += gf_batch_slots_count(slots + span->first)) {
        const union gf_batch_slot *slot = slots + span->first;

        if (!(gf_batched_at(set, slot + (slot->core == GF_BATCH_SPLIT))->marks &
              GF_BATCHED_IN_EXEC))
            job_start(span->conn, gf_batch_request(worker, set, slot, span->place));
    }
    gf_batch_span_end(worker, span);
}
