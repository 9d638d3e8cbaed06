/* What a participant needs to take its writes back.
 *
 * Before the first write to a key, it keeps the key as a parcel. A value above GF_UNDO_SIZE_MAX
 * gets no such record, because each write would copy it. If that one is changed and must be undone,
 * it is evicted: a cache may lose a key, and must not keep half of a transaction. With copies, it
 * then comes back from the log (logged.h).
 *
 * In a cache that evicts, the same holds for the keys of DEL and UNLINK once the records have that
 * size in all. Otherwise other keys would be evicted to keep those that a client wants gone.
 * With values on disk, it holds for all keys once the records fill a quarter of maxmemory.
 *
 * A key's hints are taken back with it. Those for feeds only grow, so their length is enough.
 *
 * A flush copies nothing: its records keep the keyspaces themselves, until the transaction ends.
 */
#pragma once

#include "shards/base/partitions/events.h"
#include "shards/base/partitions/key_table.h"
#include "shards/cluster/ownership/parcel.h"
#include "shards/storage/hints/key_edit.h"

struct gf_batch;
struct gf_call;
struct gf_hold;
struct gf_hold_key;

#define GF_UNDO_SIZE_MAX (64u << 10) /* bytes of memory */

/* All functions run on the batch's fiber, while its hold has the keys. */
struct gf_undo {
    struct gf_batch *batch;
    struct gf_event_sink sink;   /* tells which keys a command changes */
    struct gf_name_table keys;   /* the records since the last SWAPDB or flush */
    struct gf_undo_record *last; /* of all, linked backwards; owned */
    size_t size;                 /* bytes of their parcels */
};

void gf_undo_init(struct gf_undo *undo, struct gf_batch *batch);
void gf_undo_deinit(struct gf_undo *undo);

/* One of the first two comes before each write, and gf_undo_after behind it. */
void gf_undo_before_call(struct gf_undo *undo, const struct gf_call *call);
void gf_undo_before_key(struct gf_undo *undo, uint32_t db, struct gf_bytes key);
void gf_undo_after(struct gf_undo *undo);

/* gf_undo_list_large - appends the hashes of those keys whose values, in any database, would get no
 * record if all were written. It passes over keys that the hold lacks. */
void gf_undo_list_large(const struct gf_undo *undo, const struct gf_hold_key *keys, uint32_t count,
                        struct gf_chain *hashes);

/* gf_undo_has_changes - a key has changed, or a whole database. */
bool gf_undo_has_changes(const struct gf_undo *undo);

/* gf_undo_restore - all is as before. gf_undo_delete - all that
 * has changed is missing. Both return how many keys they have deleted that had a value before. */
uint64_t gf_undo_restore(struct gf_undo *undo);
uint64_t gf_undo_delete(struct gf_undo *undo);

/* gf_undo_take_lost - fills `keys` with those deleted keys of one partition, as struct gf_bytes,
 * and forgets that they are lost. With values on disk, it takes only as many as one command may
 * load. false: none is left. */
bool gf_undo_take_lost(struct gf_undo *undo, uint16_t *ret_partition, struct gf_buf *keys);

/* gf_undo_place_of - of a key that the hold has, at the hold's time. */
struct gf_parcel_place gf_undo_place_of(struct gf_hold *hold, uint32_t db, struct gf_bytes key);

/* gf_undo_cause_of - for edits that are a part of the hold's transaction. */
struct gf_edit_cause gf_undo_cause_of(struct gf_hold *hold);
