/* Requests and participants that a set carries whole. See batching.h. */
#include "shards/execution/batches/batch_fill.h"
#include "shards/execution/batches/batch_intents.h"
#include "shards/execution/batches/batching.h"
#include "shards/execution/jobs/request_run.h"
#include "shards/execution/run/prefetch.h"
#include "shards/worker.h"

#define TXN_SENDER (UINT64_C(1) << 63) /* no client has such an id ... */
#define NO_SENDER (TXN_SENDER - 1)     /* ... nor this one */
#define BEHIND_ROWS (1u << 31)         /* no row has such a step */

/* ---- at home --------------------------------------------------------------------------------- */

/* The hashes are copied: a core may still compare them when the rider has come home. */
static void rider_add(struct gf_batching *batching, uint16_t core, struct gf_rider rider,
                      const uint64_t *hashes)
{
    struct gf_core_batch *batch;

    gf_batch_set_open(batching);
    batch = gf_batch_of(batching, core);
    rider.step = BEHIND_ROWS + (batching->set->last_step += GF_MOMENT_STRIDE);
    rider.keys_first = (uint32_t)(batch->rider_hashes.size / sizeof(*hashes));
    gf_buf_add(&batch->riders, (struct gf_bytes){(const char *)&rider, sizeof(rider)});
    if (rider.keys_count > 0)
        gf_buf_add(&batch->rider_hashes,
                   (struct gf_bytes){(const char *)hashes, rider.keys_count * sizeof(*hashes)});
    batch->riders_count++;
    batch->part.weight++;
}

void gf_batching_add_request(struct gf_request *request)
{
    struct gf_conn *conn = request->conn;
    struct gf_worker *worker = conn->worker;
    struct gf_batching *batching = worker->batching;

    GF_ASSERT(!batching->span.place);
    request->row.is_rider = request->row.is_placed = true;
    rider_add(batching, request->owner,
              (struct gf_rider){.message = &request->message,
                                .sender = conn->session.id,
                                .keys_count = request->partitions_count},
              request->hashes);
    gf_conn_pin(conn);
    batching->span =
        (struct gf_batch_span){.place = request, .conn = conn, .keys_count = 1, .is_rider = true};
    gf_batching_close(conn);
    conn->order.rider_serial = batching->serial;
    if (conn->requests_count == 1)
        conn->order.first_serial = batching->serial;
    conn->batched_count++;
    if (request->owner == worker->core->id)
        return;
    worker->counters.commands_remote++;
    conn->has_hopped = true;
}

void gf_batching_carry(struct gf_worker *worker, struct gf_request *request)
{
    if (!gf_batching_has_room(worker, request->owner)) {
        gf_buf_add(&worker->batching->waiting,
                   (struct gf_bytes){(const char *)&request, sizeof(void *)});
        return;
    }
    rider_add(worker->batching, request->owner,
              (struct gf_rider){.message = &request->message, .sender = NO_SENDER}, NULL);
    if (request->owner == worker->core->id)
        return;
    worker->counters.commands_remote++;
    if (request->conn)
        request->conn->has_hopped = true;
}

void gf_batch_riders_retry(struct gf_worker *worker)
{
    struct gf_buf waiting = worker->batching->waiting;

    worker->batching->waiting = (struct gf_buf){0};
    for (size_t at = 0; at < waiting.size; at += sizeof(void *))
        gf_batching_carry(worker, *(void **)(void *)(waiting.data + at));
    gf_buf_deinit(&waiting);
}

void gf_batching_start(struct gf_worker *worker, struct gf_request *request)
{
    if (request->owner == worker->core->id)
        gf_request_arrive(worker, request);
    else
        gf_batching_carry(worker, request);
}

bool gf_batching_add_participants(struct gf_worker *worker, struct gf_participant *participants,
                                  uint32_t count)
{
    const struct gf_txn_terms *terms = participants->terms;

    for (const struct gf_participant *p = participants; p < participants + count; p++) {
        if (p->is_in_set && !gf_batching_has_room(worker, p->message.to))
            return false;
    }
    for (struct gf_participant *p = participants; p < participants + count; p++) {
        bool is_judged = p->step == GF_STEP_LOCK && terms->is_placed;

        if (p->is_in_set)
            rider_add(worker->batching, p->message.to,
                      (struct gf_rider){.message = &p->message,
                                        .sender = TXN_SENDER | (uintptr_t)p->txn,
                                        .keys_count = is_judged ? p->keys_count : 0,
                                        .wants_all = is_judged && terms->is_whole},
                      p->hashes);
    }
    return true;
}

void gf_batch_riders_home(struct gf_worker *worker, const struct gf_core_batch *batch)
{
    const struct gf_rider *riders = gf_batch_riders(batch);

    for (const struct gf_rider *rider = riders; rider < riders + batch->riders_count; rider++) {
        if (rider->sender & TXN_SENDER)
            gf_participant_placed(worker, (struct gf_participant *)rider->message, rider->is_back);
        else if (rider->is_back)
            gf_request_home(worker, (struct gf_request *)rider->message);
    }
}

/* ---- on the owner ---------------------------------------------------------------------------- */

/* Returns whether it goes home with its batch. It must not overtake its events for other nodes,
 * nor an invalidation that has left before. */
static bool request_arrive(struct gf_worker *worker, struct gf_request *request)
{
    uint32_t events_count = worker->audience.events_count;

    request->row.is_arriving = true;
    gf_request_arrive(worker, request);
    if (request->row.is_arriving) {
        request->row.is_arriving = false;
        return false;
    }
    if (request->message.home == worker->core->id ||
        (events_count == worker->audience.events_count && !request->caller.tracks &&
         !request->errand))
        return true;
    gf_request_return(worker, request);
    return false;
}

static bool participant_arrive(struct gf_worker *worker, struct gf_participant *p,
                               bool is_turned_back)
{
    if (is_turned_back)
        p->verdict = GF_TXN_RESTART;
    return is_turned_back || gf_participant_step(worker, p);
}

static void riders_prefetch(struct gf_worker *worker, const struct gf_rider *rider,
                            const struct gf_rider *end)
{
    const struct gf_request *requests[GF_CONN_AHEAD];
    uint32_t count = 0;

    for (uint32_t i = 0; i < GF_CONN_AHEAD && rider + i < end; i++) {
        if (!(rider[i].sender & TXN_SENDER))
            requests[count++] = (const struct gf_request *)rider[i].message;
    }
    gf_prefetch_requests(worker, requests, count);
}

void gf_batch_riders_run(struct gf_worker *worker, struct gf_core_batch *batch,
                         const struct gf_buf *turned_back)
{
    struct gf_rider *riders = gf_batch_riders(batch);
    struct gf_rider *end = riders + batch->riders_count;

    for (struct gf_rider *rider = riders; rider < end; rider++) {
        bool is_turned_back = turned_back && gf_batch_is_turned_back(turned_back, rider->sender);

        if (!turned_back && (rider - riders) % GF_CONN_AHEAD == 0) /* else its home may have it */
            riders_prefetch(worker, rider, end);
        worker->events.moments.step = rider->step;
        if (rider->sender & TXN_SENDER)
            rider->is_back =
                participant_arrive(worker, (struct gf_participant *)rider->message, is_turned_back);
        else if (!is_turned_back)
            rider->is_back = request_arrive(worker, (struct gf_request *)rider->message);
        gf_waiters_after(worker);
    }
    for (const struct gf_rider *rider = riders; rider < end; rider++) {
        if (rider->is_back && (rider->sender & TXN_SENDER))
            gf_participant_leave_set(worker, (struct gf_participant *)rider->message);
    }
}
