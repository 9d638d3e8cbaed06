/* The receiver's side: a message's floor, then its deadline, then its cells. */
#include "modules/sites/sites.h"

#include "modules/sites/message.h"

#define ERASE_CELLS 256u /* looked at in one step */

struct merge {
    struct gf_site_key *key;
    struct gf_site_hint hint;
    struct gf_site_message message;
    /* The whole value is erased, but its DEL is put off: a SET over a SET is one event. */
    bool is_erased;
    uint64_t last_write; /* the latest stamp of what arrives, or is unconfirmed here */
    struct gf_site_merged result;
};

static const struct gf_object *value_find(struct merge *merge)
{
    return merge->is_erased ? NULL : gf_site_find(merge->key, GF_SITE_DATA);
}

static void erased_delete(struct merge *merge)
{
    if (merge->is_erased)
        gf_site_run_plain(merge->key, GF_SITE_DATA, "DEL");
    merge->is_erased = false;
}

/* Changes the value from `old` to `cell`. Returns false if that failed. */
static bool value_update(struct merge *merge, const struct gf_site_cell *old,
                         const struct gf_site_cell *cell)
{
    struct gf_bytes base = cell->has_base ? cell->base : GF_BYTES("0");
    int64_t total = gf_site_cell_total(cell), number;
    char text[GF_I64_TEXT_MAX];

    if (!gf_site_cell_is_live(cell)) {
        if (gf_site_cell_is_live(old))
            gf_site_remove(merge->key, cell->id);
        return true;
    }
    if (gf_site_kind_is_collection(gf_site_id_kind(cell->id)))
        erased_delete(merge);
    if (cell->stamp == old->stamp && !merge->is_erased &&
        (!gf_bytes_parse_i64(base, &number) ||
         gf_site_increment(merge->key, cell->id, total - gf_site_cell_total(old))))
        return true;
    if (!gf_site_set(merge->key, cell->id, gf_site_text_add(base, total, text),
                     merge->hint.head.deadline_ms)) {
        merge->result.refusal = "this site cannot store the value";
        return false;
    }
    merge->is_erased = false;
    return true;
}

static bool cells_agree(const struct gf_site_cell *a, const struct gf_site_cell *b)
{
    return a->has_base == b->has_base && gf_site_cell_total(a) == gf_site_cell_total(b) &&
           (!a->has_base || gf_bytes_equal(a->base, b->base));
}

/* Replaces `old` in the value and in the hint. */
static void cell_update(struct merge *merge, const struct gf_site_cell *old,
                        const struct gf_site_cell *cell)
{
    uint8_t site = merge->key->site;
    bool is_beaten = gf_site_cell_own(cell, site) < gf_site_cell_own(old, site);

    merge->result.lost_count += old->is_unconfirmed && is_beaten && !cells_agree(old, cell);
    if (value_update(merge, old, cell))
        gf_site_hint_store(&merge->hint, cell, old->is_unconfirmed && !is_beaten);
}

/* ---- the floor ---- */

/* A client of this site has replaced the value, and the other site has not confirmed that. */
static bool replacement_is_unconfirmed(const struct gf_site_head *head)
{
    return head->phase == GF_SITE_SEND_FLOOR && head->cause.expired_ms == 0;
}

/* The key has expired at the other site, which did not know of this site's later deadline. */
static bool value_is_renewed(struct merge *merge)
{
    const struct gf_site_cause *cause = &merge->message.cause;
    const struct gf_site_head *head = &merge->hint.head;

    return cause->expired_ms != 0 && head->erasing == GF_STAMP_NEVER && value_find(merge) &&
           (head->deadline_ms == 0 || head->deadline_ms > cause->expired_ms) &&
           head->deadline_stamp >= cause->expired_stamp && head->floor >= cause->deleted_stamp;
}

/* Erases some cells below the message's floor. Returns true when none is left. */
static bool erase_step(struct merge *merge)
{
    struct gf_site_head *head = &merge->hint.head;
    struct gf_buf ids = {0};
    struct gf_loader loader;
    uint64_t cursor;

    if (head->erasing != merge->message.floor)
        head->erase_cursor = 0;
    head->erasing = merge->message.floor;
    cursor = gf_site_scan(value_find(merge), head->erase_cursor, ERASE_CELLS, &ids);
    loader = gf_site_loader(gf_site_bytes(&ids));
    while (gf_loader_left(&loader) > 0) {
        struct gf_site_cell old, cell;

        gf_site_hint_load(&merge->hint, value_find(merge), gf_load_bytes(&loader), &old);
        cell = old;
        if (gf_site_cell_erase(&cell, head->erasing))
            cell_update(merge, &old, &cell);
    }
    gf_buf_deinit(&ids);
    gf_site_hint_flush(&merge->hint);
    if (merge->result.refusal)
        return false;
    head->erase_cursor = cursor;
    merge->result.is_unfinished = cursor != 0;
    if (cursor != 0)
        merge->result.refusal = "the old value is still being erased";
    return cursor == 0;
}

static bool erase(struct merge *merge)
{
    struct gf_site_hint *hint = &merge->hint;
    bool has_unconfirmed = gf_site_hint_has_records(hint, GF_SITE_UNCONFIRMED);

    if (hint->head.top >= merge->message.floor &&
        (has_unconfirmed || gf_site_hint_has_records(hint, GF_SITE_STAMPS)))
        return erase_step(merge);
    merge->result.lost_count += has_unconfirmed && merge->message.cause.expired_ms == 0;
    merge->is_erased = gf_site_find_key(merge->key, GF_SITE_DATA) != NULL;
    gf_site_hint_clear(hint);
    return true;
}

static void floor_merge(struct merge *merge)
{
    struct gf_site_head *head = &merge->hint.head;
    uint64_t floor = merge->message.floor;
    bool is_conflict = replacement_is_unconfirmed(head) && merge->message.cause.expired_ms == 0;

    if (floor > head->cause.deleted_stamp)
        head->cause.deleted_stamp = GF_STAMP_NEVER;
    if (floor <= head->floor || floor < head->erasing) {
        merge->result.lost_count += is_conflict;
    } else if (value_is_renewed(merge)) {
        /* Just above the expiry, so that the other site's later writes stay. */
        gf_site_hint_set_floor(&merge->hint, gf_stamp_after(floor, merge->key->site));
    } else if (erase(merge)) {
        merge->result.lost_count += is_conflict;
        gf_site_hint_set_floor(&merge->hint, floor);
    }
}

/* ---- cells ---- */

/* Two types meet: this site writes its own value anew, above both. */
static void clash_resolve(struct merge *merge)
{
    uint64_t stamp = gf_site_hint_stamp(&merge->hint, merge->key->now_ms);

    gf_site_hint_set_floor(&merge->hint, stamp);
    gf_site_hint_stamp_deadline(&merge->hint, stamp);
    merge->result.lost_count++;
}

/* Without stamps, the sites differ only in what the second took during its SITE.LINK. It yields. */
static bool old_yields(const struct merge *merge, uint64_t stamp, uint64_t their_stamp)
{
    return merge->key->site == 1 && stamp == GF_STAMP_OLD && their_stamp == GF_STAMP_OLD;
}

static void cell_merge(struct merge *merge, struct gf_site_cell *theirs)
{
    const struct gf_site_head *head = &merge->hint.head;
    const struct gf_object *object = value_find(merge);
    uint8_t sender = merge->key->site ^ 1;
    uint64_t written = gf_site_cell_own(theirs, sender);
    struct gf_site_cell old, cell;

    if (gf_site_cell_is_live(theirs))
        merge->last_write = gf_stamp_max(merge->last_write, written);
    (void)gf_site_cell_erase(theirs, gf_stamp_max(head->floor, head->erasing));
    gf_site_hint_load(&merge->hint, object, theirs->id, &old);
    if (old_yields(merge, old.stamp, theirs->stamp) && !gf_bytes_equal(old.base, theirs->base))
        old.stamp = GF_STAMP_NEVER;
    cell = old;
    if (!gf_site_cell_join(&cell, theirs)) {
        bool is_concurrent = written < head->floor
                                 ? replacement_is_unconfirmed(head) && merge->message.floor == 0
                                 : old.is_unconfirmed && !cells_agree(&old, theirs);

        merge->result.lost_count += is_concurrent && written > gf_site_cell_own(&old, sender);
    } else if (object && gf_site_cell_is_live(&cell) &&
               gf_site_kind_of(object) != gf_site_id_kind(cell.id)) {
        clash_resolve(merge);
    } else {
        cell_update(merge, &old, &cell);
    }
}

/* ---- the deadline ---- */

static void deadline_merge(struct merge *merge)
{
    const struct gf_site_message *message = &merge->message;
    struct gf_site_head *head = &merge->hint.head;

    /* The other site may forget this stamp before it hears of the expiry. */
    if (message->deadline_stamp >= head->cause.expired_stamp)
        head->cause.expired_stamp = GF_STAMP_NEVER;
    if (message->deadline_stamp > head->deadline_stamp ||
        old_yields(merge, head->deadline_stamp, message->deadline_stamp)) {
        head->deadline_ms = message->deadline_ms;
        head->deadline_stamp = message->deadline_stamp;
        head->sends_deadline = false;
    }
}

static void deadline_apply(struct merge *merge)
{
    const struct gf_object *object = gf_site_find_key(merge->key, GF_SITE_DATA);
    uint64_t deadline_ms = merge->hint.head.deadline_ms;
    char text[GF_I64_TEXT_MAX];
    struct gf_bytes deadline = gf_bytes_of_u64(text, deadline_ms);

    if (!object || gf_object_expire_ms(object) == deadline_ms)
        return;
    if (deadline_ms == 0) {
        gf_site_run_plain(merge->key, GF_SITE_DATA, "PERSIST");
    } else if (deadline_ms > merge->key->now_ms) {
        (void)GF_SITE_RUN(merge->key, GF_SITE_DATA, "PEXPIREAT", deadline);
    } else {
        gf_site_run_plain(merge->key, GF_SITE_DATA, "DEL");
        gf_site_hint_expire(&merge->hint);
    }
}

/* A site that did not know of the deadline has written the key after it. If the deadline's own
 * stamp is after it too, a faster clock has raised the stamps, and they tell nothing. */
static bool write_is_too_late(const struct merge *merge)
{
    const struct gf_site_head *head = &merge->hint.head;
    uint64_t end = gf_stamp_at(head->deadline_ms + 1);

    return head->deadline_ms != 0 && head->deadline_ms <= merge->key->now_ms &&
           head->deadline_stamp < end && merge->last_write >= end;
}

struct gf_site_merged gf_site_merge(struct gf_site_key *key, struct gf_bytes message)
{
    struct merge merge = {.key = key};
    struct gf_site_head *head = &merge.hint.head;
    struct gf_site_cell cell;

    merge.result.refusal = gf_site_message_parse(key, message, &merge.message);
    if (merge.result.refusal)
        return merge.result;
    gf_site_hint_open(&merge.hint, key);
    if (head->exists && head->since_ms != 0)
        merge.last_write = head->top;
    if (merge.message.floor != GF_STAMP_NEVER)
        floor_merge(&merge);
    head->top = gf_stamp_max(head->top, merge.message.top);
    deadline_merge(&merge);
    while (!merge.result.refusal && gf_site_message_next(&merge.message.cells, &cell))
        cell_merge(&merge, &cell);
    erased_delete(&merge);
    deadline_apply(&merge);
    if (merge.result.lost_count == 0 && write_is_too_late(&merge))
        merge.result.lost_count = 1;
    (void)gf_site_hint_close(&merge.hint);
    return merge.result;
}
