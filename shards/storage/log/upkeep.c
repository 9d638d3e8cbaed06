/* The log's answers to memory/. See upkeep.h. */
#include "shards/storage/log/upkeep.h"

#include "raft/journal.h"
#include "shards/base/partitions/hidden.h"
#include "shards/storage/memory/expiry.h"
#include "shards/worker.h"

#define LEAD_MIN_US 100000u /* of the server's clock; a restart outlasts a smaller one */

/* In a cluster, a change that is not recorded would make the nodes differ. */
bool gf_worker_follows(const struct gf_worker *worker)
{
    return gf_view_is_cluster(&worker->view) && !worker->record.on;
}

bool gf_upkeep_has_log(const struct gf_worker *worker)
{
    return worker->durable.journal != NULL;
}

bool gf_upkeep_is_replaying(const struct gf_worker *worker)
{
    return worker->durable.journal && !worker->durable.open;
}

void gf_upkeep_limit_log(struct gf_worker *worker, size_t size)
{
    if (worker->durable.open)
        gf_journal_limit_memory(worker->durable.journal, size);
}

/* A leader frees only what it can tell its successor about, whose clock may be behind. */
bool gf_upkeep_keeps_expired(const struct gf_worker *worker)
{
    if (gf_source_clock_is_on(&worker->source_clock) ||
        (worker->record.on && gf_hidden_is_unsure(worker)))
        return true;
    return gf_record_is_replicated(&worker->record) &&
           (gf_journal_room(worker->durable.journal) != SIZE_MAX ||
            worker->shutdown.since_ms != 0 || worker->view.role == GF_ROLE_DEPOSED);
}

/* A leader may have been replaced without knowing it, and must then rebuild what it has freed
 * beyond its committed promise (ahead.h). It risks that only for the removal that begins a
 * batch, and so renews the promise. */
static uint64_t leader_time_ms(const struct gf_worker *worker)
{
    const struct gf_durable *durable = &worker->durable;
    uint64_t now_ms = gf_core_now_ms(worker->core);

    if (!durable->replicas || !worker->record.on || now_ms <= durable->promise.committed_ms ||
        gf_journal_position(durable->journal) == durable->settled)
        return now_ms;
    return durable->promise.committed_ms;
}

uint64_t gf_upkeep_expiry_limit_ms(const struct gf_worker *worker, uint16_t partition)
{
    return gf_serving_has(worker->durable.serving, partition)
               ? leader_time_ms(worker)
               : worker->replay.logs[partition].expired_ms;
}

void gf_upkeep_expired(struct gf_worker *worker, uint16_t partition, uint64_t until_ms)
{
    if (worker->record.on && gf_serving_has(worker->durable.serving, partition))
        gf_record_expired(worker, partition, until_ms);
}

/* The step would wake a quiet group. */
void gf_upkeep_announce(struct gf_worker *worker, uint16_t partition, uint64_t until_ms)
{
    struct gf_serving_partition *it = &worker->durable.serving->partitions[partition];

    if (!worker->record.on || it->state != GF_SERVING_SERVED ||
        gf_idle_mark_holds(it->announced, worker->partitions[partition], until_ms))
        return;
    gf_record_expired(worker, partition, until_ms);
    if (worker->record.states[partition].expired_ms >= gf_core_now_ms(worker->core))
        it->announced = gf_idle_mark_take(worker->partitions[partition], &worker->locks);
}

/* One step is enough, because a start takes the latest time of all logs. */
void gf_upkeep_log_time(struct gf_worker *worker)
{
    bool has_removed = worker->counters.keys_expired + worker->counters.fields_expired > 0;
    uint64_t now_ms = gf_core_now_ms(worker->core);

    if (!worker->record.on || gf_record_is_replicated(&worker->record) || worker->loading.moves ||
        gf_upkeep_keeps_expired(worker))
        return;
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        uint16_t id = worker->owned[i];

        if (gf_locks_let_tidy(&worker->locks, id) &&
            (has_removed || gf_expiry_has_any(worker->partitions[id]))) {
            worker->record.states[id].expired_ms = 0; /* however recent the last step is */
            gf_record_expired(worker, id, gf_locks_held_since(&worker->locks, id, now_ms));
            return;
        }
    }
}

void gf_upkeep_tick(struct gf_worker *worker)
{
    struct gf_driver *driver = worker->core->driver;

    if (worker->core->wall_us > driver->ops->wall_us(driver) + LEAD_MIN_US)
        gf_upkeep_log_time(worker);
}
