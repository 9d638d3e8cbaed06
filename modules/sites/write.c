/* A client's write, an expiry and an eviction become stamps. */
#include "modules/sites/sites.h"

#include <math.h>

#include "modules/keyspace/stub.h"
#include "modules/sites/deadline.h"
#include "modules/sites/dropped.h"
#include "modules/sites/effect.h"
#include "modules/sites/marks_write.h"
#include "modules/sites/order.h"
#include "modules/sites/tail.h"

static struct gf_bytes first_id(const struct gf_site_write *write)
{
    struct gf_loader loader = gf_site_loader(gf_site_bytes(&write->cells));

    return gf_load_bytes(&loader);
}

static bool counter_get(struct gf_site_key *key, struct gf_bytes id, int64_t *ret_number)
{
    char text[GF_SITE_TEXT_MAX];
    struct gf_bytes value;

    return gf_site_get(key, gf_site_find(key, GF_SITE_DATA), id, text, &value) &&
           gf_bytes_parse_i64(value, ret_number);
}

/* NAN: it is no number. */
static double real_get(struct gf_site_key *key, struct gf_bytes id, bool *ret_is_present)
{
    char text[GF_SITE_TEXT_MAX];
    struct gf_bytes value;
    double real = 0;

    *ret_is_present =
        id.size > 0 && gf_site_get(key, gf_site_find(key, GF_SITE_DATA), id, text, &value);
    return !*ret_is_present || gf_bytes_parse_double(value, &real) ? real : NAN;
}

/* Puts each member's score behind its id. That of an absent member is empty. */
static void scores_note(struct gf_site_key *key, struct gf_buf *cells)
{
    const struct gf_object *object = gf_site_find(key, GF_SITE_DATA);
    struct gf_loader ids = gf_site_loader(gf_site_bytes(cells));
    struct gf_buf noted = {0};

    while (gf_loader_left(&ids) > 0) {
        struct gf_bytes id = gf_load_bytes(&ids), score;
        char text[GF_SITE_TEXT_MAX];

        (void)gf_site_get(key, object, id, text, &score);
        gf_site_put_bytes(&noted, id);
        gf_site_put_bytes(&noted, score);
    }
    gf_buf_deinit(cells);
    *cells = noted;
}

/* SMOVE and ZMOVE count as an SADD or ZADD to their target. */
static bool member_arrives(struct gf_site_key *key, const struct gf_site_write *write)
{
    char text[GF_SITE_TEXT_MAX];
    struct gf_bytes value;

    return write->source && write->cells.size > 0 && !gf_object_is_stub(write->source) &&
           !gf_bytes_equal(write->words[1], key->name) &&
           gf_site_get(key, write->source, first_id(write), text, &value);
}

static bool write_restates(struct gf_site_key *key, const struct gf_site_write *write)
{
    struct gf_loader ids = gf_site_loader(gf_site_bytes(&write->cells));
    bool restates = write->effect == GF_SITE_WRITES &&
                    (write->row->key_last == 1 || member_arrives(key, write)) &&
                    (write->kind == GF_SITE_SET || write->kind == GF_SITE_ZSET);
    char text[GF_SITE_TEXT_MAX];

    for (struct gf_bytes value; restates && gf_loader_left(&ids) > 0;)
        restates =
            gf_site_get(key, gf_site_find(key, GF_SITE_DATA), gf_load_bytes(&ids), text, &value);
    return restates;
}

/* The other site may have the key, and a reader there must not find what was removed here. */
static bool write_may_miss(struct gf_site_key *key, const struct gf_site_write *write)
{
    struct gf_site_hint hint;

    if (key->evicted_stamp == GF_STAMP_NEVER || write->kind != GF_SITE_NONE ||
        write->effect != GF_SITE_WRITES || write->row->key_last != 1)
        return false;
    gf_site_hint_open(&hint, key);
    return gf_site_hint_may_be_evicted(&hint);
}

void gf_site_before_write(struct gf_site_key *key, struct gf_site_write *write)
{
    const struct gf_object *object = gf_site_find_key(key, GF_SITE_DATA);

    write->is_prepared = true;
    write->kind = gf_site_kind_of(object);
    write->deadline_ms = object ? gf_object_expire_ms(object) : 0;
    write->number = 0;
    write->length = write->appended_size = 0;
    write->marks = GF_SITE_NONE;
    write->cells.size = 0;
    write->effect = write->row ? gf_site_effect_of(key, write, &write->cells) : GF_SITE_REPLACES;
    write->restates = write_restates(key, write) || write_may_miss(key, write);
    write->sets_deadline = gf_site_sets_deadline(write);
    if (write->effect == GF_SITE_EDITS)
        gf_site_tail_prepare(key, write);
    if (write->effect == GF_SITE_INCREMENTS)
        write->has_number = counter_get(key, first_id(write), &write->number);
    else if (write->effect == GF_SITE_ADDS_REAL)
        write->real = real_get(key, first_id(write), &write->has_number);
    else if (write->effect == GF_SITE_EDITS && key->version > 1)
        gf_site_marks_prepare(key, write);
    else if (write->effect == GF_SITE_MAY_WRITE)
        scores_note(key, &write->cells);
    else if (write->effect == GF_SITE_TAKES)
        write->members = gf_site_count(gf_site_find(key, GF_SITE_DATA));
}

void gf_site_write_deinit(struct gf_site_write *write)
{
    gf_buf_deinit(&write->cells);
}

/* The process may have started from older data. See sum_renew. */
static void sum_find(struct gf_site_hint *hint, const struct gf_site_write *write,
                     struct gf_site_cell *ret_cell)
{
    const struct gf_site_sum *sum = &ret_cell->sums[hint->key->site];
    uint64_t started_ms = hint->key->started_ms;

    gf_site_hint_find(hint, first_id(write), write->has_number, ret_cell);
    if (sum->stamp == GF_STAMP_NEVER)
        ret_cell->start = (struct gf_site_start){0};
    else if (hint->head.since_ms != 0 && ret_cell->start.time_ms < started_ms &&
             sum->stamp < gf_stamp_at(started_ms))
        ret_cell->start = (struct gf_site_start){started_ms, sum->total, sum->real};
}

static void sum_store(struct gf_site_hint *hint, struct gf_site_cell *cell, uint64_t stamp)
{
    struct gf_site_sum *sum = &cell->sums[hint->key->site];

    if (sum->stamp == GF_STAMP_NEVER)
        sum->born = stamp;
    sum->stamp = stamp;
    gf_site_hint_store(hint, cell, true);
}

/* Returns false if the increment is no part of a sum: INCREX may delete, or jump to a bound. */
static bool sum_stamp(struct gf_site_hint *hint, const struct gf_site_write *write, uint64_t stamp)
{
    struct gf_site_cell cell;
    struct gf_site_sum *sum = &cell.sums[hint->key->site];
    int64_t number, amount;

    sum_find(hint, write, &cell);
    if (!counter_get(hint->key, cell.id, &number) ||
        __builtin_sub_overflow(number, write->number, &amount) ||
        __builtin_add_overflow(sum->total, amount, &sum->total) || !gf_site_sum_fits(sum->total))
        return false;
    sum_store(hint, &cell, stamp);
    return true;
}

/* What no sum can tell is a write of the cell. For a string, that is a replacement. */
static bool real_stamp(struct gf_site_hint *hint, const struct gf_site_write *write, uint64_t stamp)
{
    struct gf_site_cell cell;
    struct gf_site_sum *sum = &cell.sums[hint->key->site];
    struct gf_site_real before = {.high = write->real}, after = {0};
    bool is_present;

    sum_find(hint, write, &cell);
    after.high = real_get(hint->key, cell.id, &is_present);
    sum->real = gf_site_real_add(sum->real, gf_site_real_subtract(after, before));
    sum->has_real = true;
    if (hint->key->version > 1 && is_present && isfinite(sum->real.high))
        sum_store(hint, &cell, stamp);
    else if (gf_site_id_kind(cell.id) != GF_SITE_STRING)
        gf_site_hint_stamp_cell(hint, cell.id, stamp);
    else
        return false;
    return true;
}

/* Returns false if the command has taken members that were not listed. */
static bool listed_stamp(struct gf_site_hint *hint, const struct gf_site_write *write,
                         uint64_t stamp)
{
    const struct gf_object *object = gf_site_find(hint->key, GF_SITE_DATA);
    struct gf_loader cells = gf_site_loader(gf_site_bytes(&write->cells));
    uint64_t count = 0;

    while (gf_loader_left(&cells) > 0) {
        struct gf_bytes id = gf_load_bytes(&cells), value;
        char text[GF_SITE_TEXT_MAX];

        if (write->effect == GF_SITE_TAKES && gf_site_get(hint->key, object, id, text, &value))
            continue;
        if (write->effect == GF_SITE_MAY_WRITE) {
            (void)gf_site_get(hint->key, object, id, text, &value);
            if (gf_bytes_equal(value, gf_load_bytes(&cells)))
                continue;
        }
        gf_site_hint_stamp_cell(hint, id, stamp);
        count++;
    }
    return write->effect != GF_SITE_TAKES || gf_site_count(object) + count == write->members;
}

/* A value that can have marks gets a new ground only with a floor, which erases the older ones. The
 * end of a document needs one, too: the other site may have such a value. */
static bool edit_stamp(struct gf_site_hint *hint, const struct gf_site_write *write, uint64_t stamp)
{
    const char id = GF_SITE_WHOLE;

    if (write->marks != GF_SITE_NONE)
        return gf_site_marks_stamp(hint, write, stamp);
    if (!gf_site_find_key(hint->key, GF_SITE_DATA) ||
        (!gf_site_write_is_in(write, "json") && !gf_site_write_is_in(write, "search")))
        return false;
    gf_site_hint_stamp_cell(hint, (struct gf_bytes){&id, 1}, stamp);
    return true;
}

/* Cells of a new type must not reach the other site before the old type's removals. Lists, filters
 * and documents are of one kind, and differ in their marks. */
static bool old_value_may_be_there(struct gf_site_hint *hint, const struct gf_site_write *write,
                                   enum gf_site_kind kind)
{
    bool has_marks = write->marks != GF_SITE_NONE;

    if ((kind != hint->head.kind || (has_marks && write->marks != hint->head.marks)) &&
        gf_site_hint_has_records(hint, GF_SITE_UNCONFIRMED))
        return true;
    return gf_site_dropped_has_other_kind(hint, has_marks ? write->marks : kind);
}

/* Stamps the changed cells. Returns false if the write must count as a replacement instead.
 *
 * kind       of the value after the write
 */
static bool cells_stamp(struct gf_site_hint *hint, const struct gf_site_write *write,
                        enum gf_site_kind kind, uint64_t stamp)
{
    if (!write->is_prepared || write->effect == GF_SITE_REPLACES)
        return false;
    if (write->kind == GF_SITE_NONE && old_value_may_be_there(hint, write, kind))
        return false;
    if (write->effect == GF_SITE_EXPIRES)
        return kind != GF_SITE_NONE;
    if (write->effect == GF_SITE_INCREMENTS)
        return !gf_site_hint_marks_string(hint) && sum_stamp(hint, write, stamp);
    if (write->effect == GF_SITE_ADDS_REAL)
        return !gf_site_hint_marks_string(hint) && real_stamp(hint, write, stamp);
    if (write->effect == GF_SITE_EDITS)
        return edit_stamp(hint, write, stamp);
    return listed_stamp(hint, write, stamp);
}

/* A list gets positions of its own, so that no removal from the old one can meet its elements. */
static void value_replace(struct gf_site_hint *hint, enum gf_site_kind kind, uint64_t stamp)
{
    struct gf_site_key *key = hint->key;
    const struct gf_object *object = gf_site_find_key(key, GF_SITE_DATA);

    gf_site_hint_clear(hint);
    gf_site_hint_set_floor(hint, stamp);
    if (kind == GF_SITE_NONE)
        hint->head.cause.deleted_stamp = stamp;
    else if (key->version > 1 && gf_object_type(object) == GF_TYPE_LIST)
        gf_site_order_fill(key, gf_site_order_length(gf_site_find(key, GF_SITE_DATA)), stamp);
}

void gf_site_after_write(struct gf_site_key *key, const struct gf_site_write *write)
{
    enum gf_site_kind kind = gf_site_kind_of(gf_site_find_key(key, GF_SITE_DATA));
    struct gf_site_hint hint;
    uint64_t stamp;
    bool begins_anew;

    if (write->effect == GF_SITE_READS)
        return;
    gf_site_hint_open(&hint, key);
    begins_anew = write->kind == GF_SITE_NONE && gf_site_hint_may_be_evicted(&hint);
    if (write->kind == GF_SITE_NONE && write->marks != GF_SITE_NONE)
        gf_site_dropped_revive_expiry(&hint);
    stamp = gf_site_hint_stamp(&hint, key->now_ms);
    if (write->kind != GF_SITE_NONE)
        hint.head.kind = write->kind;
    if (write->kind != GF_SITE_NONE && kind == GF_SITE_NONE)
        hint.head.deadline_ms = write->deadline_ms; /* for the next value to remove */
    if (begins_anew || !cells_stamp(&hint, write, kind, stamp)) {
        uint64_t tail_start = gf_site_tail_start(&hint.head, write);

        value_replace(&hint, kind, stamp);
        hint.head.tail_start = tail_start;
    }
    if (hint.unconfirmed.count > 2) /* two words for each cell */
        hint.head.has_burst = true;
    if (kind != GF_SITE_NONE && begins_anew)
        gf_site_hint_stamp_deadline(&hint, stamp);
    else if (kind != GF_SITE_NONE)
        gf_site_deadline_follow(&hint, write, stamp);
    (void)gf_site_hint_close(&hint);
}

void gf_site_expired(struct gf_site_key *key, uint64_t deadline_ms)
{
    struct gf_site_hint hint;

    gf_site_hint_open(&hint, key);
    hint.head.deadline_ms = deadline_ms;
    gf_site_hint_expire(&hint);
    (void)gf_site_hint_close(&hint);
}

uint64_t gf_site_evicted(struct gf_site_key *key)
{
    struct gf_site_hint hint;
    const struct gf_site_head *head = &hint.head;

    GF_ASSERT(key->version > 1);
    gf_site_hint_open(&hint, key);
    hint.is_leaving = head->since_ms != 0 || gf_site_dropped_has_key(&hint) ||
                      head->draft_floor != GF_STAMP_NEVER;
    if (hint.is_leaving) {
        value_replace(&hint, GF_SITE_NONE, gf_site_hint_stamp(&hint, key->now_ms));
        (void)gf_site_hint_close(&hint);
    } else if (gf_site_find(key, GF_SITE_STAMPS)) {
        gf_site_run_plain(key, GF_SITE_STAMPS, "DEL");
    }
    gf_site_order_clear(key);
    return hint.is_leaving ? GF_STAMP_OLD : head->top;
}

/* Whether the other site may have written the draft's value after it asked for this one. That site
 * has rounded `asked_ms` up. No other draft may hold up the answer: its sender may have dropped the
 * rest, and the comparison that would end it waits for this key. */
static bool draft_may_be_later(const struct gf_site_head *head, uint64_t asked_ms)
{
    return head->draft_floor != GF_STAMP_NEVER && head->draft_attempt == 0 &&
           (head->draft_floor >> GF_STAMP_TIME_SHIFT) + 1 >= asked_ms;
}

void gf_site_resend(struct gf_site_key *key, uint64_t time_ms)
{
    enum gf_site_kind kind = gf_site_kind_of(gf_site_find_key(key, GF_SITE_DATA));
    struct gf_site_hint hint;
    uint64_t stamp;

    gf_site_hint_open(&hint, key);
    if (kind == GF_SITE_NONE || hint.head.since_ms == 0)
        return;
    if (time_ms == GF_SITE_RESEND_UNCUT) {
        hint.head.tail_start = 0;
        (void)gf_site_hint_close(&hint);
        return;
    }
    if (draft_may_be_later(&hint.head, time_ms))
        return;
    if (time_ms < key->now_ms || time_ms > key->now_ms + GF_SITE_AHEAD_MS)
        time_ms = key->now_ms;
    stamp = gf_site_hint_stamp(&hint, time_ms);
    value_replace(&hint, kind, stamp);
    gf_site_hint_stamp_deadline(&hint, stamp);
    (void)gf_site_hint_close(&hint);
}
