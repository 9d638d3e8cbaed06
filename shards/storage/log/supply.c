/* Logs the values that a wish names, and ends their quarantine. See supply.h. */
#include "shards/storage/log/supply.h"

#include "modules/keyspace/cursor.h"
#include "modules/keyspace/pieces.h"
#include "modules/keyspace/stub.h"
#include "raft/journal.h"
#include "shards/server.h"
#include "shards/storage/cold/fetch.h"
#include "shards/storage/log/compact_keys.h"
#include "shards/storage/log/opinion.h"
#include "shards/storage/log/quarantine.h"
#include "shards/storage/log/record.h"
#include "shards/worker.h"

#define SCAN_KEYS 64u

static bool range_has(const struct gf_supply_range *range, uint64_t db, uint64_t hash)
{
    return db == range->db && gf_cursor_of(hash) >= range->from && gf_cursor_of(hash) < range->to &&
           gf_wish_covers(range->wish, gf_wish_of(hash));
}

/* ---- on a leader ----------------------------------------------------------------------------- */

struct visit {
    struct gf_worker *worker;
    const struct gf_supply_range *range;
    bool has_logged;
    bool has_missed;
};

static uint64_t hash_of(const struct gf_worker *worker, const struct gf_object *object)
{
    return gf_keyspace_hash(worker->server->hash_seed, gf_object_key(object));
}

/* A rewrite that is held up must begin again. Otherwise a replay from its beginning would take a
 * value that the walk has not reached, and pass over the commands on it. */
static void values_end(struct gf_worker *worker, uint16_t partition)
{
    gf_compact_restart(worker, partition);
    gf_journal_end_if_long(worker->durable.journal, partition);
}

/* A rewrite that begins again logs the libraries, so none may be staged. */
bool gf_supply_must_wait(const struct gf_worker *worker, uint16_t partition)
{
    return partition == GF_LIBRARIES_PARTITION && (worker->attention & GF_ATTENTION_LIBRARIES);
}

/* The pass has not read cold values that are about to expire. Their range waits for the next. */
static bool value_visit(void *context, struct gf_object *object)
{
    struct visit *visit = context;
    const struct gf_supply_range *range = visit->range;
    uint64_t hash = hash_of(visit->worker, object);

    if (!range_has(range, range->db, hash))
        return gf_cursor_of(hash) < range->to;
    if (gf_fetch_is_needed(visit->worker, object)) {
        visit->has_missed = true;
        return true;
    }
    gf_record_object(visit->worker, range->partition, range->db, object);
    visit->has_logged = true;
    return true;
}

/* Expired keys go too, because a feed may still have to tell of them. */
bool gf_supply_values(struct gf_worker *worker, const struct gf_supply_range *range)
{
    struct gf_keyspace *keyspace = worker->partitions[range->partition]->databases[range->db];
    struct visit visit = {.worker = worker, .range = range};
    uint64_t cursor = range->from;

    if (!keyspace)
        return true;
    do {
        cursor = gf_keyspace_scan_while(keyspace, cursor, SCAN_KEYS, 0, value_visit, &visit);
    } while (cursor != 0 && cursor < range->to);
    if (visit.has_logged)
        values_end(worker, range->partition);
    return !visit.has_missed;
}

/* A keyspace has one tap, which a rewrite may have taken meanwhile. */
static struct gf_tap *tap_find(const struct gf_worker *worker, uint16_t partition,
                               const struct gf_keyspace *keyspace, uint64_t hash)
{
    struct gf_tap *tap = gf_keyspace_tap(keyspace);

    if (gf_compact_is_writing(&worker->compact, partition) && worker->compact.is_in_pieces)
        return NULL;
    return tap && tap->hash == hash ? tap : NULL;
}

bool gf_supply_large(struct gf_worker *worker, const struct gf_supply_range *range,
                     const struct gf_object *object, uint32_t *attempts)
{
    struct gf_keyspace *keyspace = worker->partitions[range->partition]->databases[range->db];
    uint64_t hash = hash_of(worker, object);
    struct gf_tap *tap = *attempts > 0 ? tap_find(worker, range->partition, keyspace, hash) : NULL;

    if (!range_has(range, range->db, hash))
        return true;
    object = gf_stub_load_long(keyspace, object);
    if (!gf_compact_keys_need_pieces(worker, object)) {
        gf_record_object(worker, range->partition, range->db, object);
    } else if (!tap) {
        gf_compact_restart(worker, range->partition);
        gf_compact_keys_tap(worker, keyspace, object, (*attempts)++);
        return false;
    } else if (!gf_record_piece(worker, range->partition, range->db, tap)) {
        gf_journal_end_if_long(worker->durable.journal, range->partition);
        return false;
    }
    values_end(worker, range->partition);
    return true;
}

/* ---- on a follower --------------------------------------------------------------------------- */

uint64_t gf_supply_wish(const struct gf_replay *replay, uint16_t partition)
{
    const struct gf_quarantined *key = NULL;
    uint64_t wish = GF_WISH_EMPTY;

    while ((key = gf_quarantine_next(replay, partition, key)))
        wish &= gf_wish_of(key->node.named.hash);
    return wish;
}

void gf_supply_take(struct gf_replay *replay, const struct gf_supply_range *range)
{
    struct gf_quarantined *next = gf_quarantine_next(replay, range->partition, NULL);

    for (struct gf_quarantined *key = next; key; key = next) {
        next = gf_quarantine_next(replay, range->partition, key);
        if (range_has(range, key->node.db, key->node.named.hash))
            gf_quarantine_release(replay, range->partition, key);
    }
}

bool gf_supply_is_due(const struct gf_replay *replay, const struct gf_supply_range *range)
{
    const struct gf_quarantined *key = NULL;

    while ((key = gf_quarantine_next(replay, range->partition, key))) {
        if (range_has(range, key->node.db, key->node.named.hash))
            return true;
    }
    return false;
}
