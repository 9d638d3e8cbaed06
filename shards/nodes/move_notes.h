/* The keys of a moving partition that its target lacks, or has in an older state.
 *
 * The notes belong to the partition, and are lent with it. So a core that has borrowed it notes its
 * changes there.
 */
#pragma once

#include "core/list.h"
#include "shards/map/events.h"
#include "shards/map/key_table.h"

struct gf_worker;

struct gf_move_note {
    struct gf_key_node keyed; /* first */
    struct gf_link link;      /* gf_move_notes.small or .large; free: a large key that was sent */
    uint64_t pieces_count;    /* that it took the last time; 0: it was never sent in pieces */
};

struct gf_move_notes {
    uint32_t db; /* the walk over all keys is here, and will see changes behind this place */
    uint64_t cursor;
    bool are_void;             /* a database was flushed or swapped: the move begins again */
    struct gf_key_table table; /* gf_move_note.keyed; owned */
    struct gf_list small;      /* oldest first */
    uint32_t small_count;
    struct gf_list large; /* those that go in pieces */
};

/* One on each core. It listens while `wanted`, and always for partitions of other cores. */
struct gf_move_sink {
    struct gf_event_sink sink;
    struct gf_worker *worker;
};

void gf_move_sink_init(struct gf_move_sink *sink, struct gf_worker *worker);

struct gf_move_notes *gf_move_notes_create(void);
void gf_move_notes_destroy(struct gf_move_notes *notes);

/* gf_move_notes_add - the key is to be sent. A new note is a small one. */
struct gf_move_note *gf_move_notes_add(struct gf_move_notes *notes, uint32_t db, uint64_t hash,
                                       struct gf_bytes key);

/* gf_move_notes_free - of a note that is in neither list. */
void gf_move_notes_free(struct gf_move_notes *notes, struct gf_move_note *note);

static inline struct gf_move_note *gf_move_note_of(struct gf_link *link)
{
    return link ? gf_container(link, struct gf_move_note, link) : NULL;
}
