/* Queues rows at their keys, and starts them in order. See row_queue.h. */
#include "shards/execution/requests/row_queue.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "shards/base/partitions/lock_key.h"
#include "shards/execution/requests/batch_fill.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/requests/request_fetch.h"
#include "shards/worker.h"

static void row_ready(struct gf_worker *worker, struct gf_row *row)
{
    struct gf_row_queue *queue = &worker->batching->rows;

    GF_ASSERT(row->state == GF_ROW_BEHIND);
    row->state = GF_ROW_READY;
    gf_list_push_back(&queue->ready, &row->link);
    if (!gf_op_is_deferred(&queue->start))
        gf_core_defer(worker->core, GF_PHASE_WORK, &queue->start);
}

static void row_granted(struct gf_claim *claim)
{
    struct gf_row *row = gf_container(claim, struct gf_row, claim);
    struct gf_worker *worker = gf_worker_of(gf_core_here());

    GF_ASSERT(row->state == GF_ROW_READY);
    row->state = GF_ROW_RUNNING;
    if (row->origin.has_postponed)
        gf_request_slice(worker, row->request);
    else
        gf_request_run_here(worker, row->request);
}

/* Also takes the rows that become ready meanwhile, so a long queue needs one turn. */
static void rows_start(struct gf_op *op, int result)
{
    struct gf_row_queue *queue = gf_container(op, struct gf_row_queue, start);
    struct gf_worker *worker = queue->worker;
    struct gf_link *link;

    (void)result; /* always GF_OK */
    gf_timing_turn(worker);
    while ((link = gf_list_pop_front(&queue->ready))) {
        struct gf_row *row = gf_container(link, struct gf_row, link);

        row->claim = (struct gf_claim){
            .partitions = row->request->partitions,
            .count = row->request->partitions_count,
            .takes = true,
            .granted = row_granted,
        };
        if (gf_locks_claim(&worker->locks, &row->claim))
            row_granted(&row->claim);
    }
    gf_core_defer_cancel(worker->core, op);
    (void)gf_timing_batch(worker);
}

void gf_row_queue_init(struct gf_row_queue *queue, struct gf_worker *worker)
{
    *queue = (struct gf_row_queue){.worker = worker, .start.done = rows_start};
    gf_list_init(&queue->ready);
}

bool gf_row_is_queued_at(const struct gf_worker *worker, uint64_t hash)
{
    const struct gf_lock_key *key = gf_lock_key_find(&worker->locks, hash);

    return key && key->last_row;
}

bool gf_row_may_pass_blocked(const struct gf_worker *worker, const uint16_t *partitions,
                             uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (worker->partitions[partitions[i]]->waited.count > 0)
            return true;
    }
    return false;
}

/* Whether who lists keys must wait for it. A write that runs later than its time may keep a key
 * that seems to have expired. A long command that has begun is passed, as it is with a lock. */
static bool row_changes_names(struct gf_worker *worker, const struct gf_request *request,
                              const struct gf_row_origin *origin)
{
    return gf_request_writes(request) &&
           (origin->batch || !origin->has_postponed || gf_request_is_cold(worker, request));
}

/* A command may name a key twice, and must not wait for itself. */
static void row_join(struct gf_row *row, uint32_t index, struct gf_lock_key *key)
{
    if (key->last_row == row)
        return;
    if (key->last_row) {
        key->last_row->later[key->last_index] = row;
        row->earlier_count++;
    }
    key->last_row = row;
    key->last_index = index;
}

static struct gf_row *row_create(struct gf_worker *worker, struct gf_request *request,
                                 const struct gf_row_origin *origin)
{
    uint32_t count = request->partitions_count;
    struct gf_row *row =
        gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*row) + count * sizeof(struct gf_row *));

    GF_ASSERT(gf_latch_lets_rows_queue(worker));
    row->origin = *origin;
    row->request = request;
    row->now_ms = gf_core_now_ms(worker->core);
    request->row = row;
    request->holds = true;
    request->claim = (struct gf_claim){
        .partitions = request->partitions,
        .hashes = request->hashes,
        .count = count,
        .holds = true,
        .is_row = true,
        .changes = row_changes_names(worker, request, origin),
    };
    gf_locks_take(&worker->locks, &request->claim);
    for (uint32_t i = 0; i < count; i++)
        row_join(row, i, gf_lock_key_find(&worker->locks, request->hashes[i]));
    return row;
}

/* Other rows of its command have taken effect, so a query must wait for this one. */
static void indexes_warn(struct gf_worker *worker, const struct gf_request *request)
{
    const struct gf_command *command = request->command;

    for (uint32_t i = 0; i < request->partitions_count; i++) {
        uint32_t word = (uint32_t)command->key_first + i * (uint32_t)command->key_step;

        worker->request_hooks->foresee_write(worker, request->partitions[i], request->words[word]);
    }
}

void gf_row_add(struct gf_worker *worker, struct gf_request *request,
                const struct gf_row_origin *origin)
{
    struct gf_row *row = row_create(worker, request, origin);

    if (origin->batch && request->claim.changes && request->caller.db == 0 &&
        worker->settings.search_indexes[0])
        indexes_warn(worker, request);
    if (row->earlier_count == 0)
        row_ready(worker, row);
}

void gf_row_begin(struct gf_worker *worker, struct gf_request *request)
{
    struct gf_row *row =
        row_create(worker, request, &(struct gf_row_origin){.has_postponed = true});

    GF_ASSERT(row->earlier_count == 0);
    row->state = GF_ROW_RUNNING;
}

void gf_row_end(struct gf_worker *worker, struct gf_row *row)
{
    struct gf_request *request = row->request;

    GF_ASSERT(row->state == GF_ROW_RUNNING);
    for (uint32_t i = 0; i < request->partitions_count; i++) {
        struct gf_lock_key *key = gf_lock_key_find(&worker->locks, request->hashes[i]);
        struct gf_row *later = row->later[i];

        if (key->last_row == row)
            key->last_row = NULL;
        if (later && --later->earlier_count == 0)
            row_ready(worker, later);
    }
    if (row->origin.is_part)
        gf_worker_stats_of(worker, request->command)->duration_ns += request->duration_ns;
    if (row->origin.batch)
        return;
    request->row = NULL;
    gf_free(GF_MEMORY_OTHER, row);
}
