/* Logs the steps that change no data: how far keys have expired, and which were used. See
 * record.h. */
#include "modules/keyspace/expired.h"
#include "raft/journal.h"
#include "shards/base/partitions/hidden.h"
#include "shards/base/settings/destinations.h"
#include "shards/storage/log/record.h"
#include "shards/storage/log/record_page.h"
#include "shards/worker.h"

#define EXPIRED_EVERY_MS 100u           /* at most one for a partition in this time ... */
#define EXPIRED_EVERY_SIZE (256u << 10) /* ... or in so many bytes of the core's log */

/* Whoever replays the step frees all that had expired by then, also keys that still lack hints. */
static uint64_t expired_limit_ms(const struct gf_worker *worker, uint16_t partition)
{
    const struct gf_keyspace *keyspace = worker->partitions[partition]->databases[0];

    if (!keyspace || !gf_hidden_keeps_expired(worker, 0))
        return UINT64_MAX;
    return gf_keyspace_all_live_ms(keyspace);
}

/* Nothing depends on it: it takes neither the last room on a disk, nor time from a stop. */
void gf_record_expired(struct gf_worker *worker, uint16_t partition, uint64_t until_ms)
{
    const struct gf_journal *journal = worker->durable.journal;
    struct gf_entry_state *state = &worker->record.states[partition];
    uint64_t limit_ms = expired_limit_ms(worker, partition);

    until_ms = until_ms < limit_ms ? until_ms : limit_ms;
    if (gf_journal_room(journal) != SIZE_MAX || worker->shutdown.since_ms != 0)
        return;
    /* Followers must learn of the last removal, too. */
    if (until_ms <
            state->expired_ms + (gf_record_is_replicated(&worker->record) ? 1 : EXPIRED_EVERY_MS) &&
        gf_journal_appended(journal) < state->expired_at + EXPIRED_EVERY_SIZE)
        return;
    gf_entry_add_expired(gf_page_of_log(worker, partition).entry, state, until_ms,
                         gf_destinations_mark(worker->destinations));
    state->expired_ms = until_ms;
    state->expired_at = gf_journal_appended(journal);
}

void gf_record_used(struct gf_worker *worker, uint16_t partition, uint32_t db,
                    struct gf_bytes notes)
{
    const struct gf_entry_seen seen = {.now_ms = gf_core_now_ms(worker->core), .db = db};
    struct gf_page page = gf_page_bare(worker, partition);

    gf_entry_add_bytes(page.entry, page.state, &seen, GF_ENTRY_USED, notes);
}
