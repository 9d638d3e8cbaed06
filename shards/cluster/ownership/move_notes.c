/* Notes the changes of a moving partition. See move_notes.h. */
#include "shards/cluster/ownership/move_notes.h"

#include <string.h>

#include "core/alloc.h"
#include "modules/keyspace/cursor.h"
#include "modules/keyspace/freed.h"
#include "modules/keyspace/pieces.h"
#include "modules/row.h"
#include "modules/store.h"
#include "shards/base/partitions/hidden.h"
#include "shards/cluster/ownership/move_records.h"
#include "shards/execution/requests/words.h"
#include "shards/server.h"
#include "shards/worker.h"

#define EVENTS (GF_EVENT_CHANGED | GF_EVENT_NEW)
#define QUEUE_SIZE_FIRST (16u << 20)
#define QUEUE_SIZE_MAX (256u << 20)

struct gf_move_notes *gf_move_notes_create(uint32_t databases_count)
{
    struct gf_move_notes *notes = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*notes));

    notes->dbs = gf_alloc(GF_MEMORY_OTHER, databases_count * sizeof(uint32_t));
    notes->origins = gf_alloc(GF_MEMORY_OTHER, databases_count * sizeof(uint32_t));
    for (uint32_t db = 0; db < databases_count; db++)
        notes->dbs[db] = notes->origins[db] = db;
    gf_list_init(&notes->small);
    gf_list_init(&notes->large);
    notes->queue_size_max = QUEUE_SIZE_FIRST;
    return notes;
}

void gf_move_notes_free(struct gf_move_notes *notes, struct gf_move_note *note)
{
    gf_key_table_remove(&notes->table, &note->keyed);
    gf_free(GF_MEMORY_OTHER, note);
}

void gf_move_notes_destroy(struct gf_move_notes *notes)
{
    struct gf_key_node *node;

    for (uint32_t cursor = 0; (node = gf_key_table_at(&notes->table, &cursor));)
        gf_move_notes_free(notes, gf_container(node, struct gf_move_note, keyed));
    gf_chain_clear(&notes->queue);
    gf_free(GF_MEMORY_OTHER, notes->dbs);
    gf_free(GF_MEMORY_OTHER, notes->origins);
    gf_free(GF_MEMORY_OTHER, notes);
}

static struct gf_move_note *note_find(const struct gf_move_notes *notes, uint32_t origin,
                                      uint64_t hash, struct gf_bytes key)
{
    struct gf_key_node *found = gf_key_table_find(&notes->table, origin, hash, key);

    return found ? gf_container(found, struct gf_move_note, keyed) : NULL;
}

void gf_move_notes_add(struct gf_move_notes *notes, uint32_t origin, uint64_t hash,
                       struct gf_bytes key)
{
    struct gf_move_note *note = note_find(notes, origin, hash, key);

    if (note && gf_link_is_free(&note->link) && note->sendings < GF_MOVE_SENDINGS_MAX)
        gf_list_push_front(&notes->large, &note->link);
    else if (note && gf_link_is_free(&note->link))
        gf_list_push_back(&notes->large, &note->link);
    if (note)
        return;
    note = gf_key_node_create(sizeof(*note), origin, hash, key);
    gf_key_table_add(&notes->table, &note->keyed);
    gf_list_push_back(&notes->small, &note->link);
    notes->small_count++;
}

/* ---- commands on large keys ------------------------------------------------------------------ */

/* One run of a command may have several events, with pauses between them. Its seed tells it from
 * other runs. A write that draws no chances has the seed 0 and ignores it, so it gets one here. */
static uint64_t run_of(struct gf_move_sink *sink, struct gf_exec *x)
{
    if (x->seed == 0)
        x->seed = sink->last_run += GF_CORES_MAX;
    return x->seed;
}

/* Its words are enough to repeat it, as in log/record.c. */
static bool is_plain(const struct gf_command *command)
{
    return gf_command_has_one_key(command) && !(command->flags & (GF_TWO_DATABASES | GF_INEXACT));
}

static void sink_did(struct gf_event_sink *base, struct gf_exec *x, const struct gf_bytes *words,
                     uint32_t count)
{
    struct gf_move_sink *sink = gf_container(base, struct gf_move_sink, sink);

    if (is_plain(x->command))
        return;
    gf_chain_clear(&sink->said);
    gf_move_command_save(&sink->said, x, words, count);
    sink->said_run = run_of(sink, x);
}

static bool queue_has_room(struct gf_move_notes *notes, size_t size)
{
    if (gf_chain_size(&notes->queue) + size <= notes->queue_size_max)
        return true;
    if (notes->queue_size_max < QUEUE_SIZE_MAX)
        notes->queue_size_max *= 2;
    return false;
}

/* The target drops these fields without a word. The holder of a locked key may still use an earlier
 * time than the keyspace's latest. */
static bool purge_queue(struct gf_worker *worker, struct gf_move_notes *notes,
                        const struct gf_move_note *note, uint32_t db)
{
    struct gf_partition *partition =
        worker->partitions[gf_router_partition(&worker->server->router, note->keyed.key)];
    struct gf_saver saver = {.chain = &notes->queue};

    if (gf_locks_has_holder(&worker->locks, note->keyed.named.hash) ||
        !queue_has_room(notes, note->keyed.key.size))
        return false;
    gf_save_u64(&saver, GF_MOVE_PURGE);
    gf_save_u64(&saver, db);
    gf_save_u64(&saver, gf_keyspace_take_freed_ms(partition->databases[db]));
    gf_save_bytes(&saver, note->keyed.key);
    return true;
}

/* Returns whether the target will make this change of a key that it has. A new key is sent, because
 * the target cannot tell it from one that it has evicted. */
static bool change_queue(struct gf_move_sink *sink, struct gf_move_notes *notes,
                         struct gf_move_note *note, const struct gf_event *event)
{
    struct gf_exec *x = event->x;

    if (!x)
        return (event->classes & (GF_EVENT_HASH | GF_EVENT_SET)) &&
               purge_queue(sink->worker, notes, note, event->db);
    if (!x->command || !(event->classes & GF_EVENT_CHANGED) || gf_exec_is_inexact(x))
        return false;
    if (!is_plain(x->command)) {
        if (sink->said_run != run_of(sink, x) || !queue_has_room(notes, gf_chain_size(&sink->said)))
            return false;
        gf_chain_splice(&notes->queue, &sink->said);
    } else if (note->run != run_of(sink, x)) {
        if (!queue_has_room(notes, gf_words_size(x->args->words, x->args->count)))
            return false;
        gf_move_command_save(&notes->queue, x, x->args->words, x->args->count);
        note->run = x->seed;
    }
    return true;
}

/* ---- the sink -------------------------------------------------------------------------------- */

static void change_note(struct gf_move_sink *sink, struct gf_move_notes *notes,
                        const struct gf_event *event)
{
    uint64_t hash = gf_keyspace_hash(sink->worker->server->hash_seed, event->key);
    uint32_t origin = notes->origins[event->db];
    struct gf_move_note *note;

    if (origin > notes->origin || (origin == notes->origin && gf_cursor_of(hash) > notes->cursor))
        return;
    note = note_find(notes, origin, hash, event->key);
    if (!note || !gf_link_is_free(&note->link) || !change_queue(sink, notes, note, event))
        gf_move_notes_add(notes, origin, hash, event->key);
}

static void sink_take(struct gf_event_sink *base, const struct gf_event *event)
{
    struct gf_move_sink *sink = gf_container(base, struct gf_move_sink, sink);
    const struct gf_worker *worker = sink->worker;
    struct gf_move_notes *notes =
        worker->partitions[gf_router_partition(&worker->server->router, event->key)]->move_notes;

    if (notes)
        change_note(sink, notes, event);
    if (sink->said_run != 0 && (event->classes & GF_EVENT_CHANGED)) {
        sink->said_run = 0;
        gf_chain_clear(&sink->said);
    }
}

static void clear_queue(struct gf_move_notes *notes, struct gf_partition *partition, uint32_t db)
{
    if (partition->databases[db])
        gf_tap_detach(partition->databases[db]);
    gf_save_u64(&(struct gf_saver){.chain = &notes->queue}, GF_MOVE_CLEAR);
    gf_save_u64(&(struct gf_saver){.chain = &notes->queue}, db);
}

/* The walk misses what is deleted ahead of it, so the target must begin empty. */
void gf_move_notes_rewind(struct gf_partition *partition)
{
    struct gf_move_notes *notes = partition->move_notes;

    if (!notes)
        return;
    for (uint32_t db = 0; db < partition->databases_count; db++) {
        /* An older release knows no hidden databases. */
        if (partition->databases[db] || db + GF_HIDDEN_COUNT < partition->databases_count)
            clear_queue(notes, partition, db);
    }
    notes->origin = 0;
    notes->cursor = 0;
}

static void sink_cleared(struct gf_event_sink *sink, struct gf_partition *partition, uint32_t db)
{
    (void)sink;
    if (partition->move_notes && partition->databases[db])
        clear_queue(partition->move_notes, partition, db);
}

static void sink_swapped(struct gf_event_sink *sink, struct gf_partition *partition, uint32_t a,
                         uint32_t b)
{
    struct gf_move_notes *notes = partition->move_notes;
    uint32_t origin;

    (void)sink;
    if (!notes)
        return;
    origin = notes->origins[a];
    notes->origins[a] = notes->origins[b];
    notes->origins[b] = origin;
    notes->dbs[notes->origins[a]] = a;
    notes->dbs[notes->origins[b]] = b;
    gf_save_u64(&(struct gf_saver){.chain = &notes->queue}, GF_MOVE_SWAP);
    gf_save_u64(&(struct gf_saver){.chain = &notes->queue}, a);
    gf_save_u64(&(struct gf_saver){.chain = &notes->queue}, b);
}

void gf_move_sink_listen(struct gf_move_sink *sink, bool listens)
{
    gf_events_want(&sink->worker->events, &sink->sink, listens ? EVENTS : 0);
}

void gf_move_sink_init(struct gf_move_sink *sink, struct gf_worker *worker)
{
    *sink = (struct gf_move_sink){
        .sink = {.wanted_lent = EVENTS,
                 .sees_hidden = true,
                 .take = sink_take,
                 .did = sink_did,
                 .cleared = sink_cleared,
                 .swapped = sink_swapped},
        .worker = worker,
        .last_run = worker->core->id,
    };
    gf_events_add(&worker->events, &sink->sink);
}

void gf_move_sink_deinit(struct gf_move_sink *sink)
{
    gf_events_remove(&sink->worker->events, &sink->sink);
    gf_chain_clear(&sink->said);
}
