/* Replaces a value by the other site's, in one step.
 *
 * A value of several parts grows in GF_SITE_DRAFT, while clients go on with the old one. When the
 * sender says that all parts have come, the draft takes its place. Cells that are later than the
 * floor survive either way: they are taken out of the old value, and merged into the new one.
 *
 * A long transfer can outlast their stamps. So the sender gives back all that it has merged
 * meanwhile, with the end of the value.
 */
#include "modules/sites/merge.h"

#include "modules/sites/dropped.h"
#include "modules/sites/overlay.h"

void gf_site_replace_delete(struct gf_site_merge *merge)
{
    if (merge->is_erased)
        gf_site_run_plain(merge->key, GF_SITE_DATA, "DEL");
    merge->is_erased = false;
}

/* ---- survivors ---- */

static void cell_sift(struct gf_site_merge *merge, enum gf_site_db db, struct gf_bytes id,
                      uint64_t floor)
{
    uint8_t site = merge->key->site;
    struct gf_site_cell cell;
    uint64_t own;
    bool was_live;

    gf_site_hint_load(&merge->hint, gf_site_merge_value(merge), id, &cell);
    if (!cell.has_record || cell.is_unconfirmed != (db == GF_SITE_UNCONFIRMED))
        return;
    own = gf_site_cell_own(&cell, site);
    was_live = gf_site_cell_is_live(&cell);
    (void)gf_site_cell_erase(&cell, floor);
    merge->result.lost_count +=
        cell.is_unconfirmed && was_live && gf_site_cell_own(&cell, site) < own;
    if (gf_site_cell_newest(&cell) == GF_STAMP_NEVER)
        return;
    gf_site_put_u64(&merge->survivors, cell.is_unconfirmed || merge->hint.dropped_cells != 0);
    gf_site_message_add(&merge->survivors, GF_SITE_VERSION, merge->key, &cell);
}

static void records_sift(struct gf_site_merge *merge, enum gf_site_db db, uint64_t floor,
                         bool only_marks)
{
    struct gf_site_walk walk = {.key = merge->key, .db = db};

    for (struct gf_bytes id; gf_site_walk_next(&walk, &id);) {
        if (!(only_marks && gf_site_id_kind(id) <= GF_SITE_WHOLE))
            cell_sift(merge, db, id, floor);
    }
}

static void dropped_removal_store(struct gf_site_merge *merge, struct gf_bytes id)
{
    struct gf_site_cell own;

    gf_site_hint_load(&merge->hint, gf_site_merge_value(merge), id, &own);
    if (own.is_dropped && !own.has_base)
        gf_site_hint_store(&merge->hint, &own, true);
}

/* Dropped cells survive like any others. The value tells which are there, and the message and
 * the draft which removals matter. */
static void dropped_store(struct gf_site_merge *merge, bool only_marks)
{
    struct gf_site_walk draft = {.key = merge->key, .db = GF_SITE_DRAFT};
    struct gf_loader cells = merge->message.cells;
    struct gf_site_cell theirs;

    while (gf_site_message_next(&cells, merge->message.version, &theirs))
        dropped_removal_store(merge, theirs.id);
    for (struct gf_bytes id; gf_site_walk_next(&draft, &id);)
        dropped_removal_store(merge, id);
    if (only_marks)
        gf_site_hint_flush(&merge->hint);
    else
        gf_site_dropped_store_cells(&merge->hint);
}

static void value_erase(struct gf_site_merge *merge, uint64_t floor, bool only_marks)
{
    struct gf_site_hint *hint = &merge->hint;

    gf_site_hint_flush(hint);
    if (hint->dropped_cells > floor)
        dropped_store(merge, only_marks);
    if (hint->head.top >= floor) {
        records_sift(merge, GF_SITE_UNCONFIRMED, floor, only_marks);
        records_sift(merge, GF_SITE_STAMPS, floor, only_marks);
    } else if (merge->message.cause.expired_ms == 0) {
        merge->result.lost_count += gf_site_hint_has_records(hint, GF_SITE_UNCONFIRMED);
    }
    merge->is_erased = gf_site_find_key(merge->key, GF_SITE_DATA) != NULL;
    gf_site_hint_clear(hint);
    hint->dropped_cells = GF_STAMP_NEVER; /* or a survivor would meet its own removal */
}

void gf_site_replace_ground(struct gf_site_merge *merge)
{
    value_erase(merge, merge->hint.head.floor, true);
}

/* ---- the draft ---- */

/* The parts of an earlier attempt go: they may have cells that were removed since. */
static void draft_begin(struct gf_site_merge *merge, uint64_t floor)
{
    struct gf_site_head *head = &merge->hint.head;

    if (head->draft_floor == floor && head->draft_attempt >= merge->message.attempt)
        return;
    if (gf_site_find(merge->key, GF_SITE_DRAFT))
        gf_site_run_plain(merge->key, GF_SITE_DRAFT, "DEL");
    head->draft_floor = floor;
    head->draft_attempt = merge->message.attempt;
}

/* It takes only the bases. Whatever has a stamp above the floor comes again, as a change. */
static void draft_fill(struct gf_site_merge *merge)
{
    struct gf_site_message *message = &merge->message;
    struct gf_site_cell cell;

    while (!merge->result.refusal &&
           gf_site_message_next(&message->cells, message->version, &cell)) {
        const struct gf_object *draft = gf_site_find(merge->key, GF_SITE_DRAFT);

        if (cell.has_base && gf_site_kind_is_collection(gf_site_id_kind(cell.id)) &&
            (!draft || gf_site_fits(draft, cell.id)) &&
            !gf_site_set_in(merge->key, GF_SITE_DRAFT, cell.id, cell.base))
            merge->result.refusal = GF_SITE_NO_ROOM;
    }
}

/* With the draft, if that is of this floor. If the log has no memory for it, the draft stays for
 * the next attempt. */
static void value_swap(struct gf_site_merge *merge, uint64_t floor)
{
    struct gf_site_head *head = &merge->hint.head;

    value_erase(merge, floor, false);
    if (head->draft_floor == floor && gf_site_find(merge->key, GF_SITE_DRAFT)) {
        gf_site_replace_delete(merge);
        if (!gf_site_reply_is_ok(GF_SITE_RUN(merge->key, GF_SITE_DRAFT, "MOVE", GF_BYTES("0")))) {
            merge->result.refusal = GF_SITE_NO_ROOM;
            return;
        }
    }
    if (floor > GF_STAMP_OLD)
        gf_site_hint_set_floor(&merge->hint, floor);
    head->draft_floor = GF_STAMP_NEVER;
}

/* ---- the floor ---- */

/* The key has expired at the other site, which did not know of this site's later deadline. */
static bool value_is_renewed(struct gf_site_merge *merge)
{
    const struct gf_site_cause *cause = &merge->message.cause;
    const struct gf_site_head *head = &merge->hint.head;

    if (head->deadline_stamp <= GF_STAMP_OLD && gf_site_merge_is_outdated(merge))
        return false;
    return cause->expired_ms != 0 && head->draft_floor <= GF_STAMP_OLD &&
           gf_site_merge_value(merge) &&
           (head->deadline_ms == 0 || head->deadline_ms > cause->expired_ms) &&
           head->deadline_stamp >= cause->expired_stamp && head->floor >= cause->deleted_stamp;
}

/* Just above the expiry, so that the other site's later writes stay. If that floor has only carried
 * marks, so does this one, and the other site lays them over the value. */
static void value_renew(struct gf_site_merge *merge)
{
    const struct gf_site_message *message = &merge->message;
    struct gf_site_head *head = &merge->hint.head;
    uint64_t seen = message->seen < message->floor ? gf_site_dropped_seen(head) : GF_STAMP_NEVER;

    gf_site_hint_set_floor(&merge->hint, gf_stamp_after(message->floor, merge->key->site));
    head->seen = seen;
    head->renewed_step = head->step;
}

/* What this site has dropped meets a floor. One that only carries marks erases none of it. */
static void dropped_defend(struct gf_site_merge *merge)
{
    const struct gf_site_message *message = &merge->message;
    struct gf_site_hint *hint = &merge->hint;
    bool has_marks = hint->dropped_marks > (hint->head.seen ? GF_STAMP_NEVER : hint->head.floor);

    if (message->seen < message->floor && gf_site_dropped_has_floor(hint, message->seen))
        gf_site_dropped_cover(hint, gf_stamp_after(message->floor, merge->key->site), 0);
    else if (has_marks && !value_is_renewed(merge) && !gf_site_overlay_prepare(merge) &&
             message->floor < hint->dropped_marks)
        gf_site_dropped_cover_marks(hint);
}

/* The key is gone, and has had stamps above this floor. So the message may be a repeated one, with
 * an outdated value. Only the floor of the key's expiry would stop it, and a drop takes that. */
static bool floor_may_be_late(struct gf_site_merge *merge)
{
    const struct gf_site_hint *hint = &merge->hint;

    return !hint->is_new && merge->message.floor < hint->head.top &&
           hint->dropped_cells == GF_STAMP_NEVER && hint->head.draft_floor == GF_STAMP_NEVER &&
           !gf_site_merge_value(merge);
}

static void floor_merge(struct gf_site_merge *merge)
{
    struct gf_site_head *head = &merge->hint.head;
    uint64_t floor = merge->message.floor;
    bool is_conflict = gf_site_replacement_is_unconfirmed(head) &&
                       merge->message.cause.expired_ms == 0 &&
                       (head->seen == GF_STAMP_NEVER || floor > head->floor);

    if (floor > head->floor && floor >= head->draft_floor)
        dropped_defend(merge);
    if (floor > head->cause.deleted_stamp)
        head->cause.deleted_stamp = GF_STAMP_NEVER;
    if (floor > head->floor && floor >= head->draft_floor && value_is_renewed(merge)) {
        value_renew(merge);
        return;
    }
    merge->result.lost_count += is_conflict && merge->overlay.kind == GF_SITE_NONE;
    if (floor <= head->floor || floor < head->draft_floor)
        return;
    if (merge->message.part == GF_SITE_PART_FIRST)
        draft_begin(merge, floor);
    else
        value_swap(merge, floor);
}

/* A first copy erases nothing, so it has a draft only if the key is new here. */
bool gf_site_replace(struct gf_site_merge *merge)
{
    const struct gf_site_message *message = &merge->message;
    const struct gf_site_head *head = &merge->hint.head;

    if (head->draft_floor != GF_STAMP_NEVER && head->draft_floor == message->part_floor)
        draft_begin(merge, head->draft_floor);
    if (message->floor != GF_STAMP_NEVER && floor_may_be_late(merge))
        gf_site_dropped_revive_expiry(&merge->hint);
    if (message->floor != GF_STAMP_NEVER)
        floor_merge(merge);
    else if (message->part == GF_SITE_PART_FIRST && message->part_floor == GF_STAMP_OLD &&
             merge->hint.is_new && head->floor == GF_STAMP_NEVER &&
             merge->hint.dropped_cells == GF_STAMP_NEVER && !gf_site_merge_value(merge))
        draft_begin(merge, GF_STAMP_OLD);
    if (merge->result.refusal || message->part == GF_SITE_PART_NONE ||
        head->draft_floor == GF_STAMP_NEVER || head->draft_floor != message->part_floor)
        return false;
    if (message->part == GF_SITE_PART_ALL || message->part == GF_SITE_PART_END) {
        value_swap(merge, head->draft_floor);
        return false;
    }
    draft_fill(merge);
    return true;
}
