/* CLOCK steps. A core promises in the log of its first partition; in a spread cluster, in all that
 * it serves. See promise.h. */
#include "shards/storage/log/promise.h"

#include "shards/worker.h"

#define LEAD_PART 4u /* of an election timeout */

static void clock_log(struct gf_worker *worker, uint16_t partition, uint64_t time_ms)
{
    gf_entry_add_clock(gf_journal_begin(worker->durable.journal, partition),
                       &worker->record.states[partition], time_ms);
}

static void promise_make(struct gf_worker *worker)
{
    struct gf_promise *promise = &worker->durable.promise;

    promise->until_ms =
        gf_core_clock_ms(worker->core) + worker->settings.cluster_election_timeout / LEAD_PART;
    for (uint32_t i = 0; i < (worker->layout.mixes_leaders ? worker->owned_count : 1); i++) {
        if (gf_serving_has(worker->durable.serving, worker->owned[i]))
            clock_log(worker, worker->owned[i], promise->until_ms);
    }
    promise->position = gf_journal_position(worker->durable.journal);
}

void gf_promise_renew(struct gf_worker *worker)
{
    /* Another core may have read a borrowed key in a turn that began after this one. */
    if (worker->record.on && gf_core_clock_ms(worker->core) > worker->durable.promise.until_ms)
        promise_make(worker);
}

void gf_promise_settled(struct gf_worker *worker)
{
    struct gf_promise *promise = &worker->durable.promise;

    if (worker->durable.settled >= promise->position)
        promise->committed_ms = promise->until_ms;
}

void gf_promise_restate(struct gf_worker *worker, uint16_t partition)
{
    if (worker->layout.mixes_leaders)
        gf_promise_extend(worker, partition);
    else if (partition == worker->owned[0])
        promise_make(worker);
    else
        clock_log(worker, partition, gf_core_now_ms(worker->core));
}

void gf_promise_end(struct gf_worker *worker)
{
    clock_log(worker, worker->owned[0], gf_core_now_ms(worker->core));
    gf_clock_watch_logged(&worker->clock_watch, gf_core_now_ms(worker->core));
}

void gf_promise_extend(struct gf_worker *worker, uint16_t partition)
{
    uint64_t now_ms = gf_core_now_ms(worker->core);
    uint64_t until_ms = worker->durable.promise.until_ms;

    clock_log(worker, partition, until_ms > now_ms ? until_ms : now_ms);
}

void gf_promise_withdraw(struct gf_worker *worker, uint16_t partition, uint64_t last_ms)
{
    clock_log(worker, partition, last_ms);
}

bool gf_promise_is_reached(struct gf_worker *worker, uint16_t partition)
{
    uint64_t promised_ms = worker->replay.logs[partition].promised_ms;
    uint64_t lead_ms = worker->settings.cluster_election_timeout / LEAD_PART;

    gf_core_raise_clock(worker->core, worker->clock_watch.logged_ms * 1000);
    if (promised_ms > gf_core_now_ms(worker->core) + lead_ms)
        gf_core_raise_clock(worker->core, (promised_ms - lead_ms) * 1000);
    return promised_ms <= gf_core_now_ms(worker->core);
}

uint64_t gf_promise_logged_ms(const struct gf_worker *worker)
{
    uint64_t latest_ms = worker->clock_watch.logged_ms;

    for (uint32_t i = 0; i < worker->owned_count; i++) {
        uint64_t promised_ms = worker->replay.logs[worker->owned[i]].promised_ms;

        latest_ms = promised_ms > latest_ms ? promised_ms : latest_ms;
    }
    return latest_ms;
}
