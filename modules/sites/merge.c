/* The receiver's side: a message's floor, then its deadline, then its cells. */
#include "modules/sites/merge.h"

#include "modules/sites/deadline.h"
#include "modules/sites/dropped.h"
#include "modules/sites/marks.h"
#include "modules/sites/order.h"
#include "modules/sites/overlay.h"
#include "modules/sites/tail.h"

/* Two versions of a cell, and what they become. */
struct meeting {
    struct gf_site_cell old, cell;
    const struct gf_site_cell *theirs;
    bool is_survivor; /* `theirs` is of this site's erased value, and may be unconfirmed */
};

/* ---- the value ---- */

/* An increment tells feeds and events more than its result. */
static bool value_increment(struct gf_site_merge *merge, const struct meeting *it)
{
    int64_t number;

    if (it->cell.stamp != it->old.stamp || merge->is_erased || gf_site_cell_is_real(&it->cell))
        return false;
    if (it->cell.has_base && !gf_bytes_parse_i64(it->cell.base, &number))
        return true;
    return gf_site_increment(merge->key, it->cell.id,
                             gf_site_cell_total(&it->cell) - gf_site_cell_total(&it->old));
}

static bool ground_set(struct gf_site_merge *merge, const struct gf_site_cell *cell,
                       struct gf_bytes value, struct gf_bytes order)
{
    if (!gf_site_tail_append(merge, value) &&
        !gf_site_set(merge->key, cell->id, value, merge->hint.head.deadline_ms))
        return false;
    if (order.size > 0)
        gf_site_order_restore(merge->key, order);
    merge->is_erased = false;
    merge->has_new_ground = true;
    return true;
}

/* Positions, and the sums of a filter's layers, outlast the head. */
static bool ground_has_marks(struct gf_site_merge *merge)
{
    return merge->hint.head.marks != GF_SITE_NONE || gf_site_find(merge->key, GF_SITE_ORDER) ||
           gf_site_filter_of(gf_site_merge_value(merge));
}

/* Changes the value from `old` to `cell`. Returns false if that failed. */
static bool value_update(struct gf_site_merge *merge, const struct meeting *it)
{
    const struct gf_site_cell *cell = &it->cell;
    enum gf_site_kind kind = gf_site_id_kind(cell->id);
    bool is_ground = kind <= GF_SITE_WHOLE;
    char text[GF_DOUBLE_TEXT_MAX];
    struct gf_bytes value;

    if (is_ground && cell->stamp != it->old.stamp && ground_has_marks(merge))
        gf_site_replace_ground(merge);
    if (!gf_site_cell_is_live(cell)) {
        if (gf_site_cell_is_live(&it->old) && !merge->is_erased)
            gf_site_remove(merge->key, cell->id);
        return true;
    }
    if (!is_ground)
        gf_site_replace_delete(merge);
    if (value_increment(merge, it))
        return true;
    value = gf_site_cell_value(cell, text);
    /* A base that is no number takes no sums. A command must not get a view of its own value. */
    if (gf_site_cell_is_live(&it->old) && !merge->is_erased && value.size > GF_SITE_TEXT_MAX &&
        (value.data == it->old.base.data || value.data == it->old.value.data))
        return true;
    if (is_ground)
        return ground_set(merge, cell, value, it->theirs->order);
    return gf_site_set(merge->key, cell->id, value, 0);
}

/* ---- one cell ---- */

static bool cells_agree(const struct gf_site_cell *a, const struct gf_site_cell *b)
{
    return a->has_base == b->has_base && gf_site_cell_total(a) == gf_site_cell_total(b) &&
           gf_site_cell_real_total(a).high == gf_site_cell_real_total(b).high &&
           (!a->has_base || gf_site_bases_agree(a, b));
}

/* `other` has the text of a float that `cell` can take as it is. */
static bool has_text_for(const struct gf_site_cell *other, const struct gf_site_cell *cell)
{
    return other->value.data && gf_site_cell_has_sums_of(cell, other) &&
           gf_site_bases_agree(cell, other);
}

static bool texts_differ(const struct gf_site_cell *cell, const struct gf_site_cell *theirs)
{
    char text[GF_DOUBLE_TEXT_MAX];

    return gf_site_cell_is_real(cell) &&
           !(theirs->value.data && gf_bytes_equal(gf_site_cell_value(cell, text), theirs->value));
}

/* The other site has sent back a write whose stamp this site has forgotten. A drop would take its
 * echo for a new write. */
static bool is_own_again(const struct gf_site_merge *merge, const struct meeting *it)
{
    return !it->is_survivor && !gf_site_cell_has_sums(&it->cell) &&
           gf_stamp_is_of(it->cell.stamp, merge->key->site);
}

/* A site that has evicted a key confirms removals without storing them. With a slower clock, it may
 * then write that cell under an older stamp. */
static bool removal_is_unknown(const struct gf_site_merge *merge, const struct meeting *it)
{
    return it->is_survivor && gf_site_cell_is_live(&it->old) && !gf_site_cell_is_live(&it->cell) &&
           gf_stamp_is_of(it->cell.stamp, merge->key->site);
}

/* The other site is to get this cell, though it may know all of its stamps. Sums of floats round
 * differently in another order; and see replace.c. */
static bool needs_echo(const struct gf_site_merge *merge, const struct meeting *it)
{
    const struct gf_site_hint *hint = &merge->hint;

    return texts_differ(&it->cell, it->theirs) || removal_is_unknown(merge, it) ||
           (hint->head.phase != GF_SITE_SEND_RECORDS && gf_site_hint_version(hint) > 1 &&
            !is_own_again(merge, it));
}

static void cell_echo(struct gf_site_merge *merge, struct gf_site_cell *cell)
{
    cell->echo = gf_site_hint_stamp(&merge->hint, 0);
    gf_site_hint_store(&merge->hint, cell, true);
}

/* Some node may be unable to load it. The sender tries again, and the version rises. */
static bool is_of_later_type(const struct gf_site_merge *merge, const struct gf_site_cell *cell)
{
    return merge->key->version == 1 && gf_site_id_kind(cell->id) == GF_SITE_WHOLE &&
           cell->has_base && cell->base.size > 0 && (uint8_t)cell->base.data[0] >= GF_TYPE_SERIES;
}

/* Replaces `old` in the value and in the hint. */
static void cell_update(struct gf_site_merge *merge, struct meeting *it)
{
    struct gf_site_cell *cell = &it->cell;
    uint8_t site = merge->key->site;
    bool is_beaten = gf_site_cell_own(cell, site) < gf_site_cell_own(&it->old, site);
    bool is_unconfirmed =
        (it->old.is_unconfirmed && (!is_beaten || cell->echo != 0)) || it->theirs->is_unconfirmed;
    bool echoes;

    merge->result.lost_count += it->old.is_unconfirmed && is_beaten && !cells_agree(&it->old, cell);
    if (gf_site_cell_overflows(cell)) { /* as if the increments had come before the base */
        *cell = (struct gf_site_cell){.id = cell->id,
                                      .stamp = gf_site_hint_stamp(&merge->hint, 0),
                                      .has_base = true,
                                      .base = cell->base};
        is_unconfirmed = true;
        merge->result.lost_count++;
    } else if (has_text_for(it->theirs, cell)) {
        cell->value = it->theirs->value;
    } else if (has_text_for(&it->old, cell)) {
        cell->value = it->old.value;
    }
    echoes = needs_echo(merge, it); /* a long base is a view of the value that is about to go */
    if (is_of_later_type(merge, cell))
        merge->result.refusal = GF_SITE_LATER_TYPE;
    else if (!value_update(merge, it))
        merge->result.refusal = GF_SITE_NO_ROOM;
    else if (echoes)
        cell_echo(merge, cell);
    else
        gf_site_hint_store(&merge->hint, cell, is_unconfirmed);
}

/* No client of this site has a write at stake. */
static bool value_may_give_way(struct gf_site_merge *merge)
{
    const struct gf_site_hint *hint = &merge->hint;

    return gf_site_merge_is_outdated(merge) ||
           (merge->message.version > 1 && merge->key->version > 1 && hint->head.since_ms == 0 &&
            hint->head.phase == GF_SITE_SEND_RECORDS && !gf_site_dropped_has_key(hint));
}

/* Two types meet: this site writes its own value anew, above both; or has the other do that. */
static void clash_resolve(struct gf_site_merge *merge, bool is_survivor)
{
    uint64_t stamp;

    merge->result.wants_value |= !is_survivor && value_may_give_way(merge);
    if (merge->result.wants_value)
        return;
    stamp = gf_site_hint_stamp(&merge->hint, merge->key->now_ms);
    gf_site_hint_set_floor(&merge->hint, stamp);
    gf_site_hint_stamp_deadline(&merge->hint, stamp);
    merge->hint.head.marks = GF_SITE_NONE;
    merge->result.lost_count++;
}

static bool cell_clashes(struct gf_site_merge *merge, const struct gf_site_cell *cell)
{
    const struct gf_object *object = gf_site_merge_value(merge);
    enum gf_site_kind kind = gf_site_id_kind(cell->id);

    if (!object || !gf_site_cell_is_live(cell))
        return false;
    if (kind == GF_SITE_STRING && gf_site_hint_marks_string(&merge->hint) &&
        gf_site_cell_newest(cell) > gf_stamp_max(merge->hint.head.floor, GF_STAMP_OLD))
        return true;
    return !gf_site_fits(object, cell->id) || !gf_site_hint_takes_marks(&merge->hint, kind);
}

/* Without stamps, the sites differ only in what they had before they were linked. */
static bool old_yields(const struct gf_site_merge *merge, const struct meeting *it)
{
    return merge->key->yields && !it->is_survivor && merge->hint.dropped_marks == GF_STAMP_NEVER &&
           it->old.stamp == GF_STAMP_OLD && it->theirs->stamp == GF_STAMP_OLD &&
           !gf_site_bases_agree(&it->old, it->theirs);
}

/* The head must know what the record is of, or a new value would count as one of another type. */
static void cell_revive(struct gf_site_merge *merge, const struct gf_site_cell *cell)
{
    enum gf_site_kind kind = gf_site_id_kind(cell->id);

    gf_site_hint_store(&merge->hint, cell, true);
    if (gf_site_merge_value(merge) || kind == GF_SITE_BIT)
        return;
    merge->hint.head.kind = kind == GF_SITE_ELEMENT ? GF_SITE_WHOLE : kind;
    if (kind == GF_SITE_ELEMENT)
        merge->hint.head.marks = kind;
}

/* `theirs` brings nothing new. For the same sums of floats, the first site's text holds. */
static void cell_keep(struct gf_site_merge *merge, struct meeting *it, uint64_t written)
{
    const struct gf_site_head *head = &merge->hint.head;
    const struct gf_site_cell *theirs = it->theirs;
    bool is_concurrent =
        written < head->floor
            ? gf_site_replacement_is_unconfirmed(head) && merge->message.floor == GF_STAMP_NEVER
            : it->old.is_unconfirmed && !cells_agree(&it->old, theirs);

    if (it->is_survivor)
        return;
    if (it->old.is_dropped)
        cell_revive(merge, &it->old);
    merge->result.lost_count +=
        is_concurrent && written > gf_site_cell_own(&it->old, merge->key->site ^ 1);
    if (!theirs->value.data || !gf_site_cell_has_sums_of(&it->cell, theirs) ||
        !texts_differ(&it->cell, theirs))
        return;
    if (merge->key->site == 0) {
        cell_echo(merge, &it->cell);
    } else if (theirs->stamp == it->cell.stamp || gf_site_bases_agree(&it->cell, theirs)) {
        it->cell.base = theirs->base;
        cell_update(merge, it);
    }
}

static void cell_merge(struct gf_site_merge *merge, struct gf_site_cell *theirs, bool is_survivor)
{
    struct gf_site_head *head = &merge->hint.head;
    enum gf_site_kind kind = gf_site_id_kind(theirs->id);
    uint64_t written = gf_site_cell_own(theirs, merge->key->site ^ 1);
    struct meeting it = {.theirs = theirs, .is_survivor = is_survivor};
    struct gf_site_cell sent = *theirs;

    if (gf_site_cell_is_live(theirs) && !is_survivor)
        merge->last_write = gf_stamp_max(merge->last_write, written);
    /* The counts of a filter that has just come include their sums. */
    if (kind == GF_SITE_LAYER && merge->has_new_ground && gf_site_cell_is_live(theirs) &&
        !is_survivor)
        (void)gf_site_set(merge->key, theirs->id, theirs->has_base ? theirs->base : GF_BYTES("0"),
                          0);
    (void)gf_site_cell_erase(theirs, gf_stamp_max(head->floor, head->draft_floor));
    gf_site_hint_load(&merge->hint, gf_site_merge_value(merge), theirs->id, &it.old);
    if (old_yields(merge, &it))
        it.old.stamp = GF_STAMP_NEVER;
    it.cell = it.old;
    if (theirs->stamp == GF_STAMP_NEVER && gf_site_cell_has_sums(theirs) &&
        it.old.stamp == GF_STAMP_OLD && gf_site_merge_is_outdated(merge)) {
        merge->result.wants_value = true; /* the counter has begun anew there */
    } else if (!gf_site_cell_join(&it.cell, theirs)) {
        cell_keep(merge, &it, written);
    } else if (cell_clashes(merge, &it.cell)) {
        clash_resolve(merge, is_survivor);
    } else {
        if (has_text_for(&sent, &it.cell)) /* even if a floor has erased its base */
            it.theirs = &sent;
        cell_update(merge, &it);
        if (gf_site_kind_is_mark(kind))
            head->marks = kind == GF_SITE_LAYER ? GF_SITE_ITEM : kind;
    }
    if (kind <= GF_SITE_WHOLE)
        gf_site_hint_flush(&merge->hint); /* marks look at its record */
}

/* ---- the message ---- */

/* A comparison sends a value again, under a floor that this site has had and may have forgotten.
 * That is no news, and must not replace a ground with marks. */
static bool ground_is_known(const struct gf_site_message *message, const struct gf_site_cell *cell)
{
    return message->part == GF_SITE_PART_ALL && message->floor == GF_STAMP_NEVER &&
           cell->stamp == message->part_floor && gf_site_id_kind(cell->id) <= GF_SITE_WHOLE &&
           !gf_site_cell_has_sums(cell);
}

static void cells_merge(struct gf_site_merge *merge)
{
    struct gf_site_message *message = &merge->message;
    struct gf_site_cell cell;

    while (!merge->result.refusal &&
           gf_site_message_next(&message->cells, message->version, &cell)) {
        if (ground_is_known(message, &cell))
            cell.stamp = GF_STAMP_OLD;
        gf_site_tail_join(merge, &cell);
        cell_merge(merge, &cell, false);
    }
}

/* Also after a refusal: they are this site's. A surviving ground can set further ones aside. */
static void survivors_merge(struct gf_site_merge *merge)
{
    while (merge->survivors.size > 0) {
        struct gf_buf all = merge->survivors;
        struct gf_loader rest = gf_site_loader(gf_site_bytes(&all));
        struct gf_site_cell cell;

        merge->survivors = (struct gf_buf){0};
        gf_site_hint_flush(&merge->hint);
        while (gf_loader_left(&rest) > 0) {
            bool is_unconfirmed = gf_load_u64(&rest);

            (void)gf_site_message_next(&rest, GF_SITE_VERSION, &cell); /* it was written here */
            cell.is_unconfirmed = is_unconfirmed;
            cell_merge(merge, &cell, true);
        }
        gf_buf_deinit(&all);
    }
}

/* The key has expired here, and the sender has a later deadline. So its value is still to come. */
static bool renewal_is_early(const struct gf_site_merge *merge)
{
    const struct gf_site_message *message = &merge->message;
    const struct gf_site_head *head = &merge->hint.head;
    const struct gf_site_cause *cause = &head->cause;

    return head->phase == GF_SITE_SEND_FLOOR && cause->expired_ms != 0 &&
           message->cause.expired_ms == 0 && message->deadline_stamp != GF_STAMP_NEVER &&
           (message->deadline_ms == 0 || message->deadline_ms > cause->expired_ms) &&
           message->deadline_stamp >= cause->expired_stamp && message->top > cause->deleted_stamp;
}

/* A site that did not know of the deadline has written the key after it. If the deadline's own
 * stamp is after it too, a faster clock has raised the stamps, and they tell nothing. */
static bool write_is_too_late(const struct gf_site_merge *merge)
{
    const struct gf_site_head *head = &merge->hint.head;
    uint64_t end = gf_stamp_at(head->deadline_ms + 1);

    return head->deadline_ms != 0 && head->deadline_ms <= merge->key->now_ms &&
           head->deadline_stamp < end && merge->last_write >= end;
}

/* Changes alone would make a part of a value. A floor may be older than what was evicted. */
static bool key_is_lacking(const struct gf_site_merge *merge)
{
    const struct gf_site_message *message = &merge->message;

    if (message->has_marks && message->part == GF_SITE_PART_NONE &&
        gf_site_dropped_has_expiry(&merge->hint))
        return true;
    return gf_site_hint_may_be_evicted(&merge->hint) && message->floor <= merge->key->evicted_stamp;
}

struct gf_site_merged gf_site_merge(struct gf_site_key *key, struct gf_bytes message)
{
    struct gf_site_merge merge = {.key = key};
    struct gf_site_head *head = &merge.hint.head;
    bool had_value = gf_site_find_key(key, GF_SITE_DATA) != NULL, is_drafted, is_early;

    merge.result.refusal = gf_site_message_parse(key, message, &merge.message);
    if (merge.result.refusal)
        return merge.result;
    gf_site_hint_open(&merge.hint, key);
    if (!had_value && key_is_lacking(&merge))
        return (struct gf_site_merged){
            .wants_value = merge.message.live_top != GF_STAMP_NEVER,
            .resend_ms =
                gf_stamp_max(key->now_ms, (key->evicted_stamp >> GF_STAMP_TIME_SHIFT) + 1)};
    if (!gf_site_tail_fits(&merge))
        return (struct gf_site_merged){.wants_value = true, .resend_ms = GF_SITE_RESEND_UNCUT};
    if (merge.message.version > key->version)
        head->version = merge.message.version;
    if (head->exists && head->since_ms != 0)
        merge.last_write = head->top;
    is_drafted = gf_site_replace(&merge);
    is_early = renewal_is_early(&merge);
    head->top = gf_stamp_max(head->top, merge.message.top);
    gf_site_deadline_merge(&merge.hint, &merge.message, had_value);
    if (!is_drafted)
        cells_merge(&merge);
    gf_buf_deinit(&merge.joined);
    survivors_merge(&merge);
    gf_site_replace_delete(&merge);
    gf_site_overlay_apply(&merge);
    gf_site_deadline_apply(&merge.hint, &merge.message);
    if (merge.result.lost_count == 0 && write_is_too_late(&merge))
        merge.result.lost_count = 1;
    (void)gf_site_hint_close(&merge.hint);
    merge.result.is_early = is_early && !merge.result.refusal;
    if (merge.result.is_early)
        merge.result.refusal = "the key has expired here, and the other site has yet to hear of it";
    return merge.result;
}
