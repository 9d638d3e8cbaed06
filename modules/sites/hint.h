/* A key's hint, opened for one call.
 *
 * Both hashes have the same fields, and one in GF_SITE_UNCONFIRMED hides its namesake:
 *
 *   the empty name   the *head*: a version, then the numbers of struct gf_site_head, as LEB128
 *   a cell's id      its *record*: gf_site_put_stamps; then perhaps gf_site_put_reals and its echo;
 *                    then perhaps the numbers of struct gf_site_start
 *
 * In GF_SITE_STAMPS a field expires GF_SITE_KEEP_MS after it was written, unless it has sums or is
 * the head of a key with a draft.
 * Changes of records are gathered into few commands, and cannot be read before they are flushed.
 */
#pragma once

#include "modules/sites/value.h"

#define GF_SITE_PART_CELLS 256u /* of a message, as a rule */

/* The deadline is to be sent, but no client has written it since it was confirmed or received. */
#define GF_SITE_DEADLINE_REPEATED 2u

/* What the next message holds. A *round* goes through these, and starts again at the records. */
enum gf_site_phase {
    GF_SITE_SEND_RECORDS, /* unconfirmed cells */
    GF_SITE_SEND_VALUE,   /* all cells of the value; then the records */
    GF_SITE_SEND_FLOOR,   /* the floor, and the first part of the value */
    GF_SITE_SEND_END,     /* the other site has all parts, and is to swap them in; the records */
};

/* Why a floor was set. Only an unconfirmed floor has this. */
struct gf_site_cause {
    uint64_t expired_ms;    /* the deadline that the key reached; 0 if this is no expiry */
    uint64_t expired_stamp; /* a deadline with a lower stamp is no renewal */
    uint64_t deleted_stamp; /* of an unconfirmed deletion, which no renewal undoes */
};

/* Stored in this order. */
struct gf_site_head {
    uint64_t since_ms; /* gf_site_unconfirmed_since; 0 while nothing is to be sent */
    uint64_t top;      /* no stamp of the key is higher, not even a forgotten one */
    uint64_t floor;
    uint64_t kind;   /* enum gf_site_kind of the last value */
    uint64_t exists; /* 1: that value was there when the head was written */

    /* The deadline is a cell of its own. No floor erases it, and it outlasts the value. */
    uint64_t deadline_ms;
    uint64_t deadline_stamp;
    uint64_t sends_deadline; /* 1: it is unconfirmed; or GF_SITE_DEADLINE_REPEATED */

    uint64_t phase;    /* enum gf_site_phase */
    uint64_t cursor;   /* in that phase */
    uint64_t step;     /* counts the phases begun, so that an old receipt moves no cursor */
    uint64_t round_ms; /* when this round's first part was read; 0 until that is confirmed */
    struct gf_site_cause cause;

    uint64_t draft_floor; /* of the value whose parts are arriving; GF_STAMP_OLD in a first copy */
    uint64_t
        has_burst; /* not 0: one write has changed several cells, which are to arrive together */

    /* Version 1 ends here, and passes over the rest. */
    uint64_t version;        /* of the highest message that was merged */
    uint64_t marks;          /* enum gf_site_kind of the marks that have records; or GF_SITE_NONE */
    uint64_t since_sequence; /* as since_ms and round_ms, of gf_site_key.sequence */
    uint64_t round_sequence;
    uint64_t renewed_step; /* the other site has dropped what was sent before this step */
    uint64_t is_dropped;   /* 1: what was unconfirmed is in the filter now (dropped.h) */
    /* Not 0: the floor is no write, but only carries dropped marks. The value has those that the
     * other site has dropped up to this stamp. */
    uint64_t seen;
    uint64_t tail_start; /* the floor is an APPEND to so many bytes that were confirmed (tail.h) */
    /* Not 0: a comparison has asked for the value, and asks again after a drop. So the floor is no
     * write to revive. The number rises with each drop and epoch. */
    uint64_t attempt;
    uint64_t draft_attempt; /* the sender's `attempt` for the parts in the draft */
    uint64_t deadline_echo; /* as gf_site_cell.echo */
};

/* A client of this site has replaced the value, and the other site has not confirmed that. */
static inline bool gf_site_replacement_is_unconfirmed(const struct gf_site_head *head)
{
    return head->phase == GF_SITE_SEND_FLOOR && head->cause.expired_ms == 0;
}

/* The words of one command, each with its size in front. */
struct gf_site_batch {
    struct gf_buf words;
    uint32_t count;
};

struct gf_site_hint {
    struct gf_site_key *key;
    struct gf_site_head head;
    uint64_t known_deadline_ms;            /* that the head had, though a new value may have none */
    uint64_t known_top;                    /* head.top, before a write has raised it */
    bool is_new;                           /* there was no head */
    bool sends_value;                      /* since it was opened, the whole value has become due */
    bool is_leaving;                       /* the value is still there, but counts as gone */
    uint64_t dropped_cells, dropped_marks; /* their stamp, if the filter has any of this key */
    struct gf_site_batch unconfirmed, confirmed; /* fields to set there, and to remove there */
    struct gf_site_batch lasting, expiring;      /* fields to set in GF_SITE_STAMPS */
};

/* gf_site_hint_open - needs no value. A caller that changes nothing need not close the hint. */
void gf_site_hint_open(struct gf_site_hint *hint, struct gf_site_key *key);

/* gf_site_hint_may_be_evicted - for a key that is absent: the other site may have it all the same,
 * with nothing to send. */
bool gf_site_hint_may_be_evicted(const struct gf_site_hint *hint);

/* gf_site_hint_close - writes the head and the records. Returns true if there is work to send. */
bool gf_site_hint_close(struct gf_site_hint *hint);

/* gf_site_hint_flush - writes the records. */
void gf_site_hint_flush(struct gf_site_hint *hint);

/* gf_site_hint_version - in which the key's messages are written. The other site may have
 * risen before this one. */
uint64_t gf_site_hint_version(const struct gf_site_hint *hint);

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

/* gf_site_hint_stamp_cell - this site has written or removed the cell, and so erased its sums. */
void gf_site_hint_stamp_cell(struct gf_site_hint *hint, struct gf_bytes id, uint64_t stamp);

/* gf_site_hint_takes_marks - marks of this kind commute with all that has a record. Bits, ranks and
 * increments of one string do not. */
bool gf_site_hint_takes_marks(struct gf_site_hint *hint, enum gf_site_kind kind);

/* gf_site_hint_marks_string - it has bits or ranks. */
static inline bool gf_site_hint_marks_string(const struct gf_site_hint *hint)
{
    return hint->head.marks == GF_SITE_BIT || hint->head.marks == GF_SITE_RANK;
}

/* gf_site_hint_has_records - in this hidden database; expired ones may count. */
bool gf_site_hint_has_records(struct gf_site_hint *hint, enum gf_site_db db);

/* gf_site_hint_clear - removes all records, and a list's positions. */
void gf_site_hint_clear(struct gf_site_hint *hint);

/* gf_site_hint_restart - begins a new round. */
void gf_site_hint_restart(struct gf_site_hint *hint, enum gf_site_phase phase);

/* gf_site_hint_set_floor - all that the value holds now counts as written at `floor` or later. A
 * floor of this site is then sent with the whole value. A draft goes. */
void gf_site_hint_set_floor(struct gf_site_hint *hint, uint64_t floor);

/* gf_site_hint_has_void_draft - it is from before the epoch. Closing the hint removes it. */
bool gf_site_hint_has_void_draft(const struct gf_site_hint *hint);

/* gf_site_hint_stamp_deadline - this site has written head.deadline_ms. A stamp that is not
 * above all of the key's needs an echo, too. */
void gf_site_hint_stamp_deadline(struct gf_site_hint *hint, uint64_t stamp);

/* gf_site_hint_echo_deadline - it is to be sent without a new stamp, and no earlier receipt may
 * confirm it. */
void gf_site_hint_echo_deadline(struct gf_site_hint *hint);

/* gf_site_hint_expire - the value has reached head.deadline_ms, and is gone. */
void gf_site_hint_expire(struct gf_site_hint *hint);
