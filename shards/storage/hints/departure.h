/* Covered keys that leave without a command: they expire, or are evicted.
 *
 * Only its leader may remove such a key, and it logs that together with the hints. Followers, a
 * start and a rewrite keep the key until then (gf_hidden_keeps_expired). So neither a crash nor a
 * failover loses an expiry, or repeats one.
 *
 * The same holds for the fields of a hash that a feed covers (EXPIRED in log/entry.h).
 */
#pragma once

#include "shards/storage/hints/key_edit.h"

struct gf_keyspace;

/* gf_departure_keeps - gf_heap.keeps: the key's hints cannot be written now, or it may never be
 * evicted. */
bool gf_departure_keeps(const struct gf_keyspace *keyspace, const struct gf_object *object,
                        uint32_t class);

/* gf_departure_note - a key of database 0 is about to go, as GF_EVENT_EXPIRED or _EVICTED. */
void gf_departure_note(struct gf_worker *worker, const struct gf_object *object, uint32_t class);

/* gf_departure_note_loss - a cache has evicted the key, because it could not undo a write. */
void gf_departure_note_loss(struct gf_worker *worker, struct gf_bytes key);

/* gf_departure_note_fields - some of its fields have expired; with `ended`, the last ones. */
void gf_departure_note_fields(struct gf_worker *worker, const struct gf_object *object, bool ended);

/* gf_departure_reap - removes the key if it has expired, or else some of its expired fields,
 * before a write replaces them. */
void gf_departure_reap(struct gf_key_edit *edit);

/* gf_departure_take_overdue - expired keys whose last values must first come from disk. Each has
 * its size_t in front. The caller owns the buffer, and runs a command that reaps them. */
struct gf_buf gf_departure_take_overdue(struct gf_worker *worker);
