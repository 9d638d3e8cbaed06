/* What the target of a moving partition lacks, or has in an older state.
 *
 *   a small key has changed              a note: the key is sent again
 *   a large key that the target has      the command, in the queue (move_records.h)
 *   ... by a command that cannot be      a note, as for a small one: SUNIONSTORE, RENAME, an undo
 *       repeated with this key alone
 *   its fields expire; FLUSHDB, SWAPDB   a record in the queue
 *
 * The queue leaves before any further key. Notes and the walk name a database by its *origin*, the
 * number that it had when the move began. So SWAPDB does not disturb them.
 *
 * The notes belong to the partition, and are lent with it. So a core that has borrowed it notes its
 * changes there.
 */
#pragma once

#include "core/buf.h"
#include "core/list.h"
#include "shards/base/partitions/events.h"
#include "shards/base/partitions/key_table.h"

struct gf_worker;

#define GF_MOVE_SENDINGS_MAX 2u /* of a large key; after these it may be sent in the pause */

struct gf_move_note {
    struct gf_key_node keyed; /* first; its `db` is an origin */
    struct gf_link link;      /* gf_move_notes.small or .large; free: a large key that was sent */
    uint64_t run;             /* of the last command on it that was queued */
    uint32_t sendings;        /* how often it was sent in pieces */
};

struct gf_move_notes {
    uint32_t origin; /* the walk over all keys is here, and will see changes behind this place */
    uint64_t cursor;
    uint32_t *dbs;              /* by origin: its number now; owned */
    uint32_t *origins;          /* the reverse; owned */
    struct gf_name_table table; /* gf_move_note.keyed; owned */
    struct gf_list small;       /* oldest first */
    uint32_t small_count;
    struct gf_list large;  /* those that go in pieces; any with GF_MOVE_SENDINGS_MAX at the end */
    struct gf_chain queue; /* of records; owned */
    size_t queue_size_max; /* it doubles each time that it is reached */
};

/* One on each core. It listens while its core sends, and always for partitions of other cores. */
struct gf_move_sink {
    struct gf_event_sink sink;
    struct gf_worker *worker;
    uint64_t last_run;
    uint64_t said_run;    /* of the command that has said what its next change is ... */
    struct gf_chain said; /* ... as this record (GF_EXEC_DID); owned */
};

void gf_move_sink_init(struct gf_move_sink *sink, struct gf_worker *worker);
void gf_move_sink_deinit(struct gf_move_sink *sink);

/* gf_move_sink_listen - for the partitions of its own core. */
void gf_move_sink_listen(struct gf_move_sink *sink, bool listens);

struct gf_move_notes *gf_move_notes_create(uint32_t databases_count);
void gf_move_notes_destroy(struct gf_move_notes *notes);

/* gf_move_notes_add - the key is to be sent. A new note is a small one. */
void gf_move_notes_add(struct gf_move_notes *notes, uint32_t origin, uint64_t hash,
                       struct gf_bytes key);

/* gf_move_notes_rewind - if the partition is moving, all its keys are sent again. */
void gf_move_notes_rewind(struct gf_partition *partition);

/* gf_move_notes_free - of a note that is in neither list. */
void gf_move_notes_free(struct gf_move_notes *notes, struct gf_move_note *note);

static inline struct gf_move_note *gf_move_note_of(struct gf_link *link)
{
    return link ? gf_container(link, struct gf_move_note, link) : NULL;
}
