/* Notes the changes of a moving partition. See move_notes.h. */
#include "shards/nodes/move_notes.h"

#include <string.h>

#include "core/alloc.h"
#include "modules/keyspace/cursor.h"
#include "shards/server.h"
#include "shards/worker.h"

struct gf_move_notes *gf_move_notes_create(void)
{
    struct gf_move_notes *notes = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*notes));

    gf_list_init(&notes->small);
    gf_list_init(&notes->large);
    return notes;
}

void gf_move_notes_free(struct gf_move_notes *notes, struct gf_move_note *note)
{
    gf_key_table_remove(&notes->table, &note->keyed);
    gf_free(GF_MEMORY_OTHER, note);
}

void gf_move_notes_destroy(struct gf_move_notes *notes)
{
    const struct gf_key_table *table = &notes->table;

    for (uint32_t bucket = 0; table->count > 0;) {
        struct gf_key_node *node = table->buckets[bucket & (table->buckets_count - 1)];

        if (node)
            gf_move_notes_free(notes, gf_container(node, struct gf_move_note, keyed));
        else
            bucket++;
    }
    gf_free(GF_MEMORY_OTHER, notes);
}

struct gf_move_note *gf_move_notes_add(struct gf_move_notes *notes, uint32_t db, uint64_t hash,
                                       struct gf_bytes key)
{
    struct gf_key_node *found = gf_key_table_find(&notes->table, db, hash, key);
    struct gf_move_note *note;

    if (found) {
        note = gf_container(found, struct gf_move_note, keyed);
        if (gf_link_is_free(&note->link))
            gf_list_push_back(&notes->large, &note->link);
        return note;
    }
    note = gf_alloc(GF_MEMORY_OTHER, sizeof(*note) + key.size);
    *note = (struct gf_move_note){
        .keyed = {.hash = hash, .db = db, .key = {(const char *)(note + 1), key.size}}};
    if (key.size > 0)
        memcpy(note + 1, key.data, key.size);
    gf_key_table_add(&notes->table, &note->keyed);
    gf_list_push_back(&notes->small, &note->link);
    notes->small_count++;
    return note;
}

static void sink_take(struct gf_event_sink *sink, const struct gf_event *event)
{
    const struct gf_worker *worker = gf_container(sink, struct gf_move_sink, sink)->worker;
    const struct gf_server *server = worker->server;
    struct gf_move_notes *notes =
        worker->partitions[gf_router_partition(&server->router, event->key)]->move_notes;
    uint64_t hash;

    if (!notes || event->db > notes->db)
        return;
    hash = gf_keyspace_hash(server->hash_seed, event->key);
    if (event->db < notes->db || gf_cursor_of(hash) <= notes->cursor)
        (void)gf_move_notes_add(notes, event->db, hash, event->key);
}

static void sink_cleared(struct gf_event_sink *sink, struct gf_partition *partition, uint32_t db)
{
    (void)sink;
    (void)db;
    if (partition->move_notes)
        partition->move_notes->are_void = true;
}

static void sink_swapped(struct gf_event_sink *sink, struct gf_partition *partition, uint32_t a,
                         uint32_t b)
{
    (void)b;
    sink_cleared(sink, partition, a);
}

void gf_move_sink_init(struct gf_move_sink *sink, struct gf_worker *worker)
{
    *sink = (struct gf_move_sink){
        .sink = {.wanted_lent = GF_EVENT_CHANGED,
                 .take = sink_take,
                 .cleared = sink_cleared,
                 .swapped = sink_swapped},
        .worker = worker,
    };
    gf_events_add(&worker->events, &sink->sink);
}
