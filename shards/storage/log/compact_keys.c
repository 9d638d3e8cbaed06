/* Writes the keys of a rewrite, whole or in pieces. See compact_keys.h. */
#include "shards/storage/log/compact_keys.h"

#include "core/core.h"
#include "modules/keyspace/cursor.h"
#include "modules/keyspace/pieces.h"
#include "modules/keyspace/stub.h"
#include "modules/keyspace/type.h"
#include "raft/journal.h"
#include "shards/base/partitions/hidden.h"
#include "shards/server.h"
#include "shards/storage/cold/cold.h"
#include "shards/storage/cold/fetch.h"
#include "shards/storage/log/compact_room.h"
#include "shards/storage/log/draft.h"
#include "shards/storage/log/record.h"
#include "shards/worker.h"

#define SCAN_KEYS 64u         /* between two looks at the clock */
#define SCAN_SIZE (32u << 10) /* ... or so many bytes, and one value: they are compressed */
#define MEMORY_PER_BYTE 16u   /* of a value's pieces, at most */
#define NO_STOP UINT64_MAX    /* a cursor behind all keys */
#define RESTARTS_MAX 32u

struct visit {
    struct gf_worker *worker;
    struct gf_keyspace *keyspace;
    uint64_t end;                    /* bytes for the disk: then it is enough */
    uint64_t stop;                   /* cursor of the next key that is locked, large or cold */
    uint64_t last;                   /* cursor of the key before; 0: none */
    const struct gf_object *written; /* its last piece has just been; or NULL */
    const struct gf_object *large;   /* at `stop`; or NULL */
    bool is_cold;                    /* the value at `stop` has to be read */
};

/* What has expired by then is not written. A command that waits may still run at its own time. */
static uint64_t walk_time_ms(const struct gf_worker *worker)
{
    if (gf_hidden_keeps_expired(worker, worker->compact.walk.db))
        return 0;
    return gf_locks_held_since(&worker->locks, worker->compact.partition,
                               gf_source_clock_now_ms(worker));
}

/* Only a value outside its object can have a tap. */
static bool goes_in_pieces(const struct gf_worker *worker, const struct gf_object *object,
                           size_t memory)
{
    struct gf_value value = gf_value_of(object);

    return (object->flags & (GF_OBJECT_POINTER | GF_OBJECT_BLOCK)) &&
           gf_draft_is_large(worker, &value, memory);
}

static size_t memory_estimate(const struct gf_worker *worker, const struct gf_object *object)
{
    const struct gf_type *type =
        gf_registry_types(worker->plugins->registry)[gf_object_type(object)];

    return gf_type_memory(type, object, gf_type_samples(type, gf_value_of(object).pointer), NULL);
}

/* Samples miss one huge element, or take all others to be as large. Its pieces show that. */
static size_t object_memory(const struct visit *visit, const struct gf_object *object)
{
    const struct gf_worker *worker = visit->worker;
    size_t size = memory_estimate(worker, object);
    uint64_t least = worker->compact.pieces_data;
    uint64_t most = (least + worker->settings.log_piece_size) * MEMORY_PER_BYTE;

    if (object != visit->written || !(object->flags & GF_OBJECT_POINTER))
        return size;
    return size < least ? least : size < most ? size : most;
}

/* The walk cannot stop between two keys with the same cursor. The second is written whole. */
static bool visit_key(void *context, struct gf_object *object)
{
    struct visit *visit = context;
    struct gf_worker *worker = visit->worker;
    struct gf_compact *compact = &worker->compact;
    uint64_t cursor =
        gf_cursor_of(gf_keyspace_hash(worker->server->hash_seed, gf_object_key(object)));
    size_t memory;

    if (cursor >= visit->stop)
        return false;
    if (cursor != visit->last && worker->cold && gf_fetch_is_needed(worker, object)) {
        visit->stop = cursor;
        visit->is_cold = true;
        return false;
    }
    if (cursor != visit->last) /* a failure ends a node with a log */
        object = gf_stub_load_long(visit->keyspace, object);
    memory = gf_object_is_stub(object) ? gf_object_memory(object) + gf_object_cold_size(object)
                                       : object_memory(visit, object);
    if (cursor != visit->last && !gf_object_is_stub(object) &&
        goes_in_pieces(worker, object, memory)) {
        visit->stop = cursor;
        visit->large = object;
        return false;
    }
    if (object != visit->written)
        gf_record_object(worker, compact->partition, compact->walk.db, object);
    visit->last = cursor;
    compact->data += memory;
    compact->save_keys_written++;
    return gf_journal_waiting(worker->durable.journal) < visit->end;
}

uint64_t gf_compact_keys_stop(struct gf_worker *worker)
{
    struct gf_compact *compact = &worker->compact;
    uint16_t partition = compact->partition;

    compact->claimed = compact->walk.cursor << GF_CURSOR_SHIFT;
    if (gf_locks_is_away(&worker->locks, partition))
        return compact->walk.cursor;
    if (!worker->partitions[partition]->databases[compact->walk.db] ||
        !gf_locks_next_held(&worker->locks, partition, compact->claimed, &compact->claimed))
        return NO_STOP;
    return gf_cursor_of(compact->claimed);
}

bool gf_compact_keys_need_pieces(const struct gf_worker *worker, const struct gf_object *object)
{
    return !gf_object_is_stub(object) &&
           goes_in_pieces(worker, object, memory_estimate(worker, object));
}

void gf_compact_keys_tap(const struct gf_worker *worker, struct gf_keyspace *keyspace,
                         const struct gf_object *object, uint32_t restarts)
{
    gf_tap_attach(keyspace, object,
                  gf_registry_pieces(worker->plugins->registry, gf_object_type(object)),
                  worker->settings.log_piece_size * GF_PATCH_PIECES
                      << (restarts < RESTARTS_MAX ? restarts : RESTARTS_MAX));
}

static void pieces_begin(struct gf_worker *worker, struct gf_keyspace *keyspace,
                         const struct gf_object *object, bool is_again)
{
    struct gf_compact *compact = &worker->compact;

    compact->restarts = is_again ? compact->restarts + (compact->restarts < RESTARTS_MAX) : 0;
    gf_compact_keys_tap(worker, keyspace, object, compact->restarts);
}

static void ahead_end(const struct gf_worker *worker)
{
    if (worker->cold)
        gf_fetch_end(gf_cold_rewrite_fetch(worker));
}

/* Reads the next cold values from the cursor on. */
static void ahead_begin(struct gf_worker *worker, struct gf_keyspace *keyspace)
{
    struct gf_fetch *fetch = gf_cold_rewrite_fetch(worker);

    gf_fetch_end(fetch);
    fetch->is_background = true;
    (void)gf_fetch_add_ahead(worker, fetch, keyspace, worker->compact.walk.cursor);
    (void)gf_fetch_start(worker, fetch); /* gf_compact_keys_are_fetching tells */
}

bool gf_compact_keys_are_fetching(const struct gf_worker *worker)
{
    return worker->cold && gf_cold_rewrite_fetch(worker)->missing_count > 0;
}

/* Some keys of a database more, of those before `stop`, and how far that is. */
static void keys_write(struct gf_worker *worker, struct gf_keyspace *keyspace, uint64_t stop,
                       const struct gf_object *written)
{
    struct gf_compact *compact = &worker->compact;
    struct gf_entry_walk *walk = &compact->walk;
    uint32_t elements = (uint32_t)worker->settings.command_slice_elements;
    uint64_t from = walk->cursor;
    struct visit visit = {.worker = worker,
                          .keyspace = keyspace,
                          .end = gf_journal_waiting(worker->durable.journal) + SCAN_SIZE,
                          .stop = stop,
                          .last = written ? from : 0,
                          .written = written};

    walk->cursor = gf_keyspace_scan_while(keyspace, from, elements ? elements : SCAN_KEYS,
                                          walk_time_ms(worker), visit_key, &visit);
    if (visit.stop != NO_STOP && (walk->cursor == 0 || walk->cursor > visit.stop))
        walk->cursor = visit.stop; /* also when a locked key is not there: it may just have gone */
    if (visit.large)
        pieces_begin(worker, keyspace, visit.large, compact->is_in_pieces && visit.stop == from);
    compact->is_in_pieces = visit.large != NULL;
    if (visit.is_cold)
        ahead_begin(worker, keyspace);
}

/* The tap of the key at the cursor. NULL: there is none, it is lost, or its key has expired. A
 * rewrite that has ended early may have left another one. */
static struct gf_tap *tap_find(const struct gf_worker *worker, struct gf_keyspace *keyspace)
{
    struct gf_tap *tap = gf_keyspace_tap(keyspace);

    if (tap && worker->compact.is_in_pieces &&
        gf_keyspace_peek(keyspace, tap->hash, tap->key, walk_time_ms(worker)))
        return tap;
    gf_tap_detach(keyspace);
    return NULL;
}

/* After its last piece, a key counts like any other. */
static void pieces_end(struct gf_compact *compact, bool are_lost)
{
    if (are_lost)
        gf_compact_lose(compact, compact->pieces, compact->pieces_data);
    else
        compact->data -= compact->pieces_data;
    compact->pieces = 0;
    compact->pieces_data = 0;
}

/* Only new elements are progress, which earns writers the right to write (compact_room.h).
 *
 * size       bytes of the piece in the log
 * patches    bytes of its patches, before they were compressed
 */
static void piece_count(struct gf_worker *worker, uint64_t size, uint64_t patches)
{
    struct gf_compact *compact = &worker->compact;
    uint64_t elements = worker->settings.log_piece_size;
    uint64_t useful = size * elements / (elements + patches);

    compact->wasted += size - useful;
    compact->written += useful;
    compact->pieces += useful;
    compact->data += elements;
    compact->pieces_data += elements;
}

/* Returns false after a piece that is not the last. */
static bool database_write(struct gf_worker *worker, struct gf_keyspace *keyspace, uint64_t stop)
{
    struct gf_compact *compact = &worker->compact;
    size_t mark = gf_record_mark(worker, compact->partition);
    uint64_t start = gf_journal_waiting(worker->durable.journal);
    struct gf_tap *tap = tap_find(worker, keyspace);
    uint64_t patches = tap ? tap->patches_size : 0;
    const struct gf_object *written =
        tap ? gf_record_piece(worker, compact->partition, compact->walk.db, tap) : NULL;
    bool goes_on = !tap || written;
    uint64_t size;

    if (goes_on)
        keys_write(worker, keyspace, stop, written);
    if (worker->settings.log_compression)
        gf_record_compress(worker, compact->partition, mark);
    size = gf_journal_waiting(worker->durable.journal) - start;
    if (!goes_on) {
        piece_count(worker, size, patches);
        return false;
    }
    pieces_end(compact, !written);
    compact->written += size;
    return true;
}

bool gf_compact_keys_write(struct gf_worker *worker, uint64_t stop)
{
    struct gf_compact *compact = &worker->compact;
    const struct gf_partition *partition = worker->partitions[compact->partition];
    struct gf_entry_walk *walk = &compact->walk;
    struct gf_keyspace *keyspace = partition->databases[walk->db];

    if (keyspace && !database_write(worker, keyspace, stop))
        return true;
    if (!keyspace || walk->cursor == 0) { /* one that was flushed ends at any cursor */
        *walk = (struct gf_entry_walk){.db = walk->db + 1};
        compact->is_in_pieces = false;
        ahead_end(worker);
    }
    while (walk->db - worker->settings.databases < GF_HIDDEN_COUNT &&
           !partition->databases[walk->db])
        walk->db++;
    if (walk->db == partition->databases_count)
        return false;
    gf_record_walked(worker, compact->partition, walk);
    return true;
}

/* The tap of a partition that is away stays. It is lost when its patches reach their limit. */
void gf_compact_keys_abandon(struct gf_worker *worker)
{
    struct gf_compact *compact = &worker->compact;
    struct gf_keyspace *keyspace;

    ahead_end(worker);
    if (!compact->is_in_pieces || gf_locks_is_away(&worker->locks, compact->partition))
        return;
    keyspace = worker->partitions[compact->partition]->databases[compact->walk.db];
    if (keyspace)
        gf_tap_detach(keyspace);
    compact->is_in_pieces = false;
}
