/* CLOCK steps. A core promises in the log of its first partition; in a spread cluster, in all that
 * it serves, unless they are idle. See promise.h. */
#include "shards/storage/log/promise.h"

#include "shards/worker.h"

#define LEAD_PART 4u /* of an election timeout */
/* For which an idle partition still gets steps: a read that needs its own waits for the disks. */
#define LINGER_TIMEOUTS 4u

static void clock_log(struct gf_worker *worker, uint16_t partition, uint64_t time_ms)
{
    gf_entry_add_epoch(gf_journal_begin(worker->durable.journal, partition),
                       &worker->record.states[partition], GF_ENTRY_CLOCK, time_ms);
}

static uint64_t next_until_ms(struct gf_worker *worker)
{
    return gf_core_clock_ms(worker->core) + worker->settings.cluster_election_timeout / LEAD_PART;
}

static void promise_make(struct gf_worker *worker)
{
    struct gf_promise *promise = &worker->durable.promise;

    promise->until_ms = next_until_ms(worker);
    clock_log(worker, worker->owned[0], promise->until_ms);
    promise->position = gf_journal_position(worker->durable.journal);
}

static void partition_renew(struct gf_worker *worker, uint16_t id)
{
    struct gf_partition_promise *it = &worker->durable.serving->promises[id];
    uint64_t until_ms = worker->durable.promise.until_ms;

    if (!it->is_served || it->until_ms == until_ms)
        return;
    if (!gf_idle_mark_holds(it->mark, worker->partitions[id], until_ms))
        it->busy_ms = until_ms;
    if (until_ms > it->busy_ms + LINGER_TIMEOUTS * worker->settings.cluster_election_timeout)
        return;
    clock_log(worker, id, until_ms);
    it->until_ms = until_ms;
    it->mark = gf_idle_mark_take(worker->partitions[id], &worker->locks);
}

static void partitions_renew(struct gf_worker *worker, bool has_run_out)
{
    struct gf_promise *promise = &worker->durable.promise;

    if (has_run_out)
        promise->until_ms = next_until_ms(worker);
    for (uint32_t i = 0; i < worker->owned_count; i++)
        partition_renew(worker, worker->owned[i]);
    if (has_run_out)
        promise->position = gf_journal_position(worker->durable.journal);
}

void gf_promise_renew(struct gf_worker *worker)
{
    bool has_run_out;

    if (!worker->record.on)
        return;
    /* Another core may have read a borrowed key in a turn that began after this one. */
    has_run_out = gf_core_clock_ms(worker->core) > worker->durable.promise.until_ms;
    if (worker->layout.mixes_leaders)
        partitions_renew(worker, has_run_out);
    else if (has_run_out)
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

    gf_core_raise_clock_soon(worker->core, worker->clock_watch.logged_ms * 1000);
    if (promised_ms > gf_core_now_ms(worker->core) + lead_ms)
        gf_core_raise_clock_soon(worker->core, (promised_ms - lead_ms) * 1000);
    return promised_ms <= gf_core_now_ms(worker->core) &&
           worker->clock_watch.logged_ms <= gf_core_now_ms(worker->core);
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
