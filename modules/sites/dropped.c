/* See dropped.h. */
#include "modules/sites/dropped.h"

#include "core/hash.h"
#include "modules/sites/marks.h"
#include "modules/sites/sites.h"

/* What an item says of its key. These are stored, inside of hashes. */
enum item {
    ITEM_FLOOR = 1,
    ITEM_DEADLINE,
    ITEM_CELLS, /* some have changed; one without sums has an item of its own */
    ITEM_MARKS, /* some of those are marks */
    ITEM_CELL,
    ITEM_EXPIRY, /* in the place of its floor */
    ITEM_KIND,   /* plus the enum gf_site_kind of some cell that it has removed */
    ITEM_PUSH = 32,
};

static uint64_t item_of(const struct gf_site_key *key, uint32_t item)
{
    return gf_hash64(key->name.data, key->name.size, item);
}

static uint64_t cell_item_of(const struct gf_site_key *key, struct gf_bytes id)
{
    return gf_hash64(id.data, id.size, item_of(key, ITEM_CELL));
}

static uint64_t push_item_of(const struct gf_site_key *key, struct gf_bytes id)
{
    return gf_hash64(id.data, id.size, item_of(key, ITEM_PUSH));
}

/* Ranks and a filter's items only add, so no write beats another. */
static bool needs_item(struct gf_bytes id)
{
    return gf_site_id_kind(id) != GF_SITE_RANK && gf_site_id_kind(id) < GF_SITE_ITEM;
}

/* ---- reviving ---- */

static uint64_t stamp_of(const struct gf_site_hint *hint, uint32_t item)
{
    struct gf_site_key *key = hint->key;

    return key->is_dropped(key, item_of(key, item)) ? key->dropped_stamp : GF_STAMP_NEVER;
}

static void floor_revive(struct gf_site_hint *hint, uint64_t floor)
{
    if (floor <= hint->head.floor || floor < hint->head.draft_floor)
        return;
    gf_site_hint_set_floor(hint, floor);
    if (!gf_site_find_key(hint->key, GF_SITE_DATA))
        hint->head.cause.deleted_stamp = floor;
}

/* A head with a draft is never dropped, so the floor has none to remove. */
static void head_revive(struct gf_site_hint *hint)
{
    uint64_t floor = stamp_of(hint, ITEM_FLOOR), deadline = stamp_of(hint, ITEM_DEADLINE);

    GF_ASSERT(hint->head.draft_floor == GF_STAMP_NEVER);
    floor_revive(hint, floor);
    if (gf_site_find_key(hint->key, GF_SITE_DATA))
        deadline = gf_stamp_max(deadline, floor);
    if (deadline > hint->head.deadline_stamp)
        gf_site_hint_stamp_deadline(hint, deadline);
    hint->head.top = gf_stamp_max(hint->head.top, deadline);
}

void gf_site_dropped_revive(struct gf_site_hint *hint)
{
    bool is_due = hint->is_new || hint->head.is_dropped;

    hint->head.is_dropped = false;
    if (hint->key->dropped_stamp == GF_STAMP_NEVER)
        return;
    if (hint->is_new) /* no receipt of the dropped head may fit this one */
        hint->head.step = hint->key->now_ms;
    if (is_due)
        head_revive(hint);
    hint->dropped_cells = stamp_of(hint, ITEM_CELLS);
    hint->dropped_marks = hint->dropped_cells ? stamp_of(hint, ITEM_MARKS) : GF_STAMP_NEVER;
    hint->head.top = gf_stamp_max(hint->head.top, hint->dropped_cells);
}

bool gf_site_dropped_has_cell(const struct gf_site_hint *hint, struct gf_bytes id)
{
    return hint->dropped_cells > hint->head.floor && needs_item(id) &&
           (hint->dropped_marks != GF_STAMP_NEVER || !gf_site_kind_is_mark(gf_site_id_kind(id))) &&
           gf_site_dropped_names(hint->key, id);
}

bool gf_site_dropped_names(struct gf_site_key *key, struct gf_bytes id)
{
    return key->is_dropped(key, cell_item_of(key, id));
}

bool gf_site_dropped_has_push(struct gf_site_key *key, struct gf_bytes id)
{
    return key->is_dropped(key, push_item_of(key, id));
}

bool gf_site_dropped_has_floor(const struct gf_site_hint *hint, uint64_t stamp)
{
    return hint->key->dropped_stamp > stamp && stamp_of(hint, ITEM_FLOOR) != GF_STAMP_NEVER;
}

bool gf_site_dropped_has_key(const struct gf_site_hint *hint)
{
    return hint->dropped_cells != GF_STAMP_NEVER ||
           (hint->key->dropped_stamp != GF_STAMP_NEVER &&
            (stamp_of(hint, ITEM_FLOOR) || stamp_of(hint, ITEM_DEADLINE)));
}

/* Dropped cells do not show that the key was made anew since: the filter may err about those. */
bool gf_site_dropped_has_expiry(const struct gf_site_hint *hint)
{
    return hint->key->dropped_stamp != GF_STAMP_NEVER && hint->head.floor == GF_STAMP_NEVER &&
           stamp_of(hint, ITEM_EXPIRY) != GF_STAMP_NEVER;
}

/* The filter does not tell when the key expired, only that it was before the last drop. */
static void floor_blame_expiry(struct gf_site_hint *hint)
{
    const struct gf_site_key *key = hint->key;
    uint64_t dropped_ms = key->dropped_stamp >> GF_STAMP_TIME_SHIFT;

    hint->head.cause =
        (struct gf_site_cause){.expired_ms = dropped_ms < key->now_ms ? dropped_ms : key->now_ms};
}

/* With dropped marks, the comparison sets the floor: one set here would count as a DEL at the next
 * drop. With unsent removals, the key has had a value since its expiry. */
void gf_site_dropped_revive_expiry(struct gf_site_hint *hint)
{
    if (!gf_site_dropped_has_expiry(hint) || hint->dropped_marks != GF_STAMP_NEVER ||
        gf_site_hint_has_records(hint, GF_SITE_UNCONFIRMED))
        return;
    hint->head.top = gf_stamp_max(hint->head.top, hint->key->dropped_stamp);
    gf_site_hint_set_floor(hint, gf_site_hint_stamp(hint, 0));
    floor_blame_expiry(hint);
}

bool gf_site_dropped_has_other_kind(const struct gf_site_hint *hint, enum gf_site_kind kind)
{
    for (uint32_t it = GF_SITE_WHOLE; hint->dropped_cells != 0 && it <= GF_SITE_ELEMENT; it++) {
        if (it != kind && stamp_of(hint, ITEM_KIND + it) != GF_STAMP_NEVER)
            return true;
    }
    return false;
}

void gf_site_dropped_store_cells(struct gf_site_hint *hint)
{
    struct gf_site_walk walk = {.key = hint->key, .db = GF_SITE_DATA};
    struct gf_site_cell cell;

    for (struct gf_bytes id; gf_site_walk_next(&walk, &id);) {
        gf_site_hint_find(hint, id, true, &cell);
        if (cell.is_dropped)
            gf_site_hint_store(hint, &cell, true);
    }
    gf_site_hint_flush(hint);
}

void gf_site_dropped_cover(struct gf_site_hint *hint, uint64_t floor, uint64_t seen)
{
    uint64_t before = hint->head.floor;

    floor_revive(hint, floor);
    if (hint->head.floor != before)
        hint->head.seen = seen;
}

uint64_t gf_site_dropped_seen(const struct gf_site_head *head)
{
    if (head->seen != GF_STAMP_NEVER || gf_site_replacement_is_unconfirmed(head))
        return head->seen;
    return gf_stamp_max(head->floor, GF_STAMP_OLD);
}

/* All that this site has changed would outlast a value that comes back above the dropped marks:
 * they are laid over it, and what is unsent is later. */
static bool changes_can_be_laid(struct gf_site_hint *hint)
{
    const struct gf_object *object = gf_site_find_key(hint->key, GF_SITE_DATA);

    if (hint->head.since_ms != 0 && gf_stamp_at(hint->head.since_ms) <= hint->dropped_marks)
        return false;
    if (!object)
        return !gf_site_dropped_has_other_kind(hint, GF_SITE_ELEMENT);
    if (gf_site_kind_of(object) == GF_SITE_STRING)
        return gf_site_hint_marks_string(hint) || gf_site_hint_takes_marks(hint, GF_SITE_BIT);
    return gf_site_whole_takes_marks(object);
}

/* After an expiry, the other site may have a ground that this one lacks. A plain floor would erase
 * it, and that of an expiry has it sent back. */
void gf_site_dropped_cover_marks(struct gf_site_hint *hint)
{
    bool wants_ground = gf_site_dropped_has_expiry(hint) && changes_can_be_laid(hint);

    gf_site_dropped_cover(hint, hint->dropped_marks, gf_site_dropped_seen(&hint->head));
    if (wants_ground && hint->head.floor != GF_STAMP_NEVER)
        floor_blame_expiry(hint);
}

/* ---- dropping ---- */

struct drop {
    struct gf_site_hint hint;
    struct gf_buf *items;
    bool has_floor, has_cells, has_marks;
    uint32_t removed_kinds; /* a bit for each */
};

static void item_add(struct drop *drop, uint64_t item)
{
    gf_buf_add(drop->items, (struct gf_bytes){(const char *)&item, sizeof(item)});
}

/* An expiry needs no floor if the other site knows the deadline: its own copy expires, or comes
 * back because it was renewed. */
static bool floor_is_unconfirmed(const struct gf_site_hint *hint)
{
    const struct gf_site_head *head = &hint->head;
    const struct gf_site_cause *cause = &head->cause;

    if (head->seen != GF_STAMP_NEVER || head->attempt != 0)
        return false;
    if (head->phase == GF_SITE_SEND_FLOOR)
        return cause->expired_ms == 0 || cause->expired_stamp != GF_STAMP_NEVER ||
               cause->deleted_stamp != GF_STAMP_NEVER || hint->dropped_cells != GF_STAMP_NEVER;
    return gf_stamp_is_of(head->floor, hint->key->site) &&
           (head->phase == GF_SITE_SEND_END ||
            (head->phase == GF_SITE_SEND_VALUE && head->cursor != 0));
}

/* A repeated deadline must not become a new write. A comparison finds it if it differs. */
static bool deadline_is_unconfirmed(const struct gf_site_head *head)
{
    return head->sends_deadline && head->sends_deadline != GF_SITE_DEADLINE_REPEATED;
}

static void record_drop(struct drop *drop, struct gf_bytes id)
{
    struct gf_site_hint *hint = &drop->hint;
    struct gf_site_cell cell;

    drop->has_cells = true;
    drop->has_marks |= gf_site_kind_is_mark(gf_site_id_kind(id));
    gf_site_hint_load(hint, gf_site_find(hint->key, GF_SITE_DATA), id, &cell);
    /* An echo is no write of this site, and must not become one. */
    if (gf_site_cell_has_sums(&cell) ||
        gf_site_cell_own(&cell, hint->key->site) == GF_STAMP_NEVER) {
        gf_site_hint_store(hint, &cell, false);
        return;
    }
    /* A later stamp for a push would undo the other site's pop of that element. */
    if (cell.has_base && gf_site_id_kind(id) == GF_SITE_ELEMENT)
        item_add(drop, push_item_of(hint->key, id));
    else if (needs_item(id))
        item_add(drop, cell_item_of(hint->key, id));
    drop->removed_kinds |= (uint32_t)!cell.has_base << gf_site_id_kind(id);
    if (gf_site_find(hint->key, GF_SITE_STAMPS))
        (void)GF_SITE_RUN(hint->key, GF_SITE_STAMPS, "HDEL", id);
}

static void records_drop(struct drop *drop)
{
    struct gf_site_walk walk = {.key = drop->hint.key, .db = GF_SITE_UNCONFIRMED};

    for (struct gf_bytes id; gf_site_walk_next(&walk, &id);)
        record_drop(drop, id);
}

/* Late messages must still meet the stamps that no item stands for. */
static bool head_is_needed(const struct drop *drop)
{
    const struct gf_site_head *head = &drop->hint.head;

    return !drop->has_floor &&
           (head->floor != GF_STAMP_NEVER || gf_site_hint_marks_string(&drop->hint) ||
            (head->deadline_stamp > GF_STAMP_OLD && !deadline_is_unconfirmed(head)) ||
            gf_site_find(drop->hint.key, GF_SITE_STAMPS));
}

static void head_drop(struct drop *drop)
{
    struct gf_site_hint *hint = &drop->hint;
    struct gf_site_head *head = &hint->head;
    bool is_needed = head_is_needed(drop);

    gf_site_hint_flush(hint);
    gf_site_run_plain(hint->key, GF_SITE_UNCONFIRMED, "DEL");
    if (drop->has_floor && gf_site_find(hint->key, GF_SITE_STAMPS))
        gf_site_run_plain(hint->key, GF_SITE_STAMPS, "DEL");
    if (!is_needed)
        return;
    if (head->phase == GF_SITE_SEND_FLOOR) /* the other site is to hear of no such floor */
        head->floor = GF_STAMP_NEVER;
    head->sends_deadline = false;
    head->cause = (struct gf_site_cause){0};
    head->is_dropped = true;
    gf_site_hint_restart(hint, GF_SITE_SEND_RECORDS);
    (void)gf_site_hint_close(hint);
}

/* The other site will go on with its parts, and they must find their draft. So the head stays.
 * Returns false if it had no record. */
static bool records_drop_beside_draft(struct drop *drop)
{
    struct gf_site_hint *hint = &drop->hint;

    records_drop(drop);
    if (!drop->has_cells)
        return false;
    gf_site_hint_flush(hint);
    gf_site_run_plain(hint->key, GF_SITE_UNCONFIRMED, "DEL");
    (void)gf_site_hint_close(hint);
    return true;
}

static void all_drop(struct drop *drop)
{
    struct gf_site_key *key = drop->hint.key;
    const struct gf_site_head *head = &drop->hint.head;

    drop->has_floor = floor_is_unconfirmed(&drop->hint);
    drop->has_cells = drop->has_marks = head->seen != 0 && head->phase == GF_SITE_SEND_FLOOR;
    if (drop->has_floor)
        item_add(drop, item_of(key, ITEM_FLOOR));
    else
        records_drop(drop);
    if (deadline_is_unconfirmed(head) && !(drop->has_floor && gf_site_find_key(key, GF_SITE_DATA)))
        item_add(drop, item_of(key, ITEM_DEADLINE));
    if (!drop->has_floor && head->cause.expired_ms != 0)
        item_add(drop, item_of(key, ITEM_EXPIRY));
    head_drop(drop);
}

uint64_t gf_site_drop(struct gf_site_key *key, struct gf_buf *items)
{
    struct drop drop = {.items = items};
    const struct gf_site_head *head = &drop.hint.head;

    GF_ASSERT(key->version > 1);
    gf_site_hint_open(&drop.hint, key);
    if (head->since_ms == 0)
        return GF_STAMP_NEVER;
    if (head->draft_floor == GF_STAMP_NEVER)
        all_drop(&drop);
    else if (!records_drop_beside_draft(&drop))
        return GF_STAMP_NEVER;
    if (drop.has_cells)
        item_add(&drop, item_of(key, ITEM_CELLS));
    if (drop.has_marks)
        item_add(&drop, item_of(key, ITEM_MARKS));
    for (uint32_t rest = drop.removed_kinds; rest != 0; rest &= rest - 1)
        item_add(&drop, item_of(key, ITEM_KIND + (uint32_t)__builtin_ctz(rest)));
    return gf_stamp_after(gf_stamp_max(head->top, gf_stamp_at(key->now_ms)), key->site);
}
