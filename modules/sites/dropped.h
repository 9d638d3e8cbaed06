/* Hints that were dropped, because the other site has been away for too long.
 *
 * A dropped hint leaves *items* in a filter that the server keeps: one for each thing that
 * was unconfirmed. The filter has one stamp, above all that went into it. So a dropped write counts
 * as made at the last drop, and is *revived* with that stamp when its key is next opened.
 *
 * Sums are not dropped. They stay as they would after a confirmation, and go with their key.
 */
#pragma once

#include "modules/sites/hint.h"

/* gf_site_dropped_revive - takes into an opened hint what the filter has of its key. Runs
 * nothing. */
void gf_site_dropped_revive(struct gf_site_hint *hint);

/* gf_site_dropped_has_cell - for a cell without a record. */
bool gf_site_dropped_has_cell(const struct gf_site_hint *hint, struct gf_bytes id);

/* gf_site_dropped_names - the filter has this cell. For an element, that is its removal.
 * gf_site_dropped_has_push - it has a write of this element. Both need a filter. */
bool gf_site_dropped_names(struct gf_site_key *key, struct gf_bytes id);
bool gf_site_dropped_has_push(struct gf_site_key *key, struct gf_bytes id);

/* gf_site_dropped_has_floor - a replacement of the key was dropped, and counts as after `stamp`. */
bool gf_site_dropped_has_floor(const struct gf_site_hint *hint, uint64_t stamp);

/* gf_site_dropped_has_key - some write to it was dropped. */
bool gf_site_dropped_has_key(const struct gf_site_hint *hint);

/* gf_site_dropped_has_expiry - the other site may have renewed the value that has expired here.
 * Marks must not make a new ground beside that one, unless a floor is to follow. */
bool gf_site_dropped_has_expiry(const struct gf_site_hint *hint);

/* gf_site_dropped_revive_expiry - for a key that had no value before this write or message. Such an
 * expiry gets a floor again, and the other site answers with any value that has outlived the last
 * drop. Does nothing beside dropped marks or unsent cells. */
void gf_site_dropped_revive_expiry(struct gf_site_hint *hint);

/* gf_site_dropped_has_other_kind - the key has had dropped cells or marks that are not of
 * `kind`. */
bool gf_site_dropped_has_other_kind(const struct gf_site_hint *hint, enum gf_site_kind kind);

/* gf_site_dropped_store_cells - gives each dropped cell that the value has a record. */
void gf_site_dropped_store_cells(struct gf_site_hint *hint);

/* gf_site_dropped_cover_marks - nothing can list dropped marks, so they go with the whole value,
 * under a floor. The other site lays its own over it (overlay.h). */
void gf_site_dropped_cover_marks(struct gf_site_hint *hint);

/* gf_site_dropped_seen - gf_site_head.seen for a new floor that only carries marks. */
uint64_t gf_site_dropped_seen(const struct gf_site_head *head);

/* gf_site_dropped_cover - sends the value under this floor, with that gf_site_head.seen. */
void gf_site_dropped_cover(struct gf_site_hint *hint, uint64_t floor, uint64_t seen);
