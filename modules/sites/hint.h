/* A key's hint, opened for one call.
 *
 * Both hashes have the same fields, and one in GF_SITE_UNCONFIRMED hides its namesake:
 *
 *   the empty name   the *head*: a version, then the numbers of struct gf_site_head, as LEB128
 *   a cell's id      its *record*: the stamp and the sums (gf_site_put_stamps)
 *
 * In GF_SITE_STAMPS a field expires GF_SITE_KEEP_MS after it was written, unless it has sums.
 * Changes of records are gathered into few commands, and cannot be read before they are flushed.
 */
#pragma once

#include "modules/sites/value.h"

/* What the next message holds. A *round* goes through these, and starts again at the records. */
enum gf_site_phase {
    GF_SITE_SEND_RECORDS, /* unconfirmed cells */
    GF_SITE_SEND_VALUE,   /* all cells of the value; then the records */
    GF_SITE_SEND_FLOOR,   /* the floor, and the first part of the value */
};

/* Why a floor was set. Only an unconfirmed floor has this. */
struct gf_site_cause {
    uint64_t expired_ms;    /* the deadline that the key reached; 0 if this is no expiry */
    uint64_t expired_stamp; /* a deadline with a lower stamp is no renewal */
    uint64_t deleted_stamp; /* of an unconfirmed deletion, which no renewal undoes */
};

/* Stored in this order. */
struct gf_site_head {
    uint64_t since_ms; /* gf_site_unconfirmed_since_ms; 0 while nothing is to be sent */
    uint64_t top;      /* no stamp of the key is higher, not even a forgotten one */
    uint64_t floor;
    uint64_t kind;   /* enum gf_site_kind of the last value */
    uint64_t exists; /* 1: that value was there when the head was written */

    /* The deadline is a cell of its own. No floor erases it, and it outlasts the value. */
    uint64_t deadline_ms;
    uint64_t deadline_stamp;
    uint64_t sends_deadline; /* 1: it is unconfirmed */

    uint64_t phase;    /* enum gf_site_phase */
    uint64_t cursor;   /* in that phase */
    uint64_t step;     /* counts the phases begun, so that an old receipt moves no cursor */
    uint64_t round_ms; /* when this round's first part was read; 0 until that is confirmed */
    struct gf_site_cause cause;

    uint64_t erasing;      /* the other site's floor, while older cells are being erased; or 0 */
    uint64_t erase_cursor; /* in the value */
};

/* The words of one command, each with its size in front. */
struct gf_site_batch {
    struct gf_buf words;
    uint32_t count;
};

struct gf_site_hint {
    struct gf_site_key *key;
    struct gf_site_head head;
    struct gf_site_batch unconfirmed, confirmed; /* fields to set there, and to remove there */
    struct gf_site_batch lasting, expiring;      /* fields to set in GF_SITE_STAMPS */
};

/* gf_site_hint_open - needs no value. A caller that changes nothing need not close the hint. */
void gf_site_hint_open(struct gf_site_hint *hint, struct gf_site_key *key);

/* gf_site_hint_close - writes the head and the records. Returns true if there is work to send. */
bool gf_site_hint_close(struct gf_site_hint *hint);

/* gf_site_hint_flush - writes the records. */
void gf_site_hint_flush(struct gf_site_hint *hint);

/* gf_site_hint_stamp - a new stamp at this time or later, above all that the key has had. */
uint64_t gf_site_hint_stamp(struct gf_site_hint *hint, uint64_t time_ms);

/* gf_site_hint_find - a cell's stamp and sums, without its base.
 *
 * is_present  the value has the cell. If so, what is below the floor counts as written at the floor
 */
void gf_site_hint_find(struct gf_site_hint *hint, struct gf_bytes id, bool is_present,
                       struct gf_site_cell *ret_cell);

/* gf_site_hint_load - the same with the base, taken from `object`, which may be NULL. */
void gf_site_hint_load(struct gf_site_hint *hint, const struct gf_object *object,
                       struct gf_bytes id, struct gf_site_cell *ret_cell);

/* gf_site_hint_store - writes the cell's record, if it needs one. */
void gf_site_hint_store(struct gf_site_hint *hint, const struct gf_site_cell *cell,
                        bool is_unconfirmed);

/* gf_site_hint_has_records - in this hidden database; expired ones may count. */
bool gf_site_hint_has_records(struct gf_site_hint *hint, enum gf_site_db db);

/* gf_site_hint_clear - removes all records. */
void gf_site_hint_clear(struct gf_site_hint *hint);

/* gf_site_hint_restart - begins a new round. */
void gf_site_hint_restart(struct gf_site_hint *hint, enum gf_site_phase phase);

/* gf_site_hint_set_floor - all that the value holds now counts as written at `floor` or later. A
 * floor of this site is then sent with the whole value. */
void gf_site_hint_set_floor(struct gf_site_hint *hint, uint64_t floor);

/* gf_site_hint_stamp_deadline - this site has written head.deadline_ms. */
void gf_site_hint_stamp_deadline(struct gf_site_hint *hint, uint64_t stamp);

/* gf_site_hint_expire - the value has reached head.deadline_ms, and is gone. */
void gf_site_hint_expire(struct gf_site_hint *hint);
