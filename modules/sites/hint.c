/* Reads and writes the two hashes of a hint. */
#include "modules/sites/hint.h"

#include <math.h>

#include "core/alloc.h"
#include "modules/sites/dropped.h"
#include "modules/sites/marks.h"
#include "modules/sites/order.h"
#include "modules/sites/sites.h"

#define HEAD_NAME GF_BYTES("")
#define HEAD_VERSION 2u
#define HEAD_NUMBERS (sizeof(struct gf_site_head) / sizeof(uint64_t))
#define FIRST_HEAD_NUMBERS 17u /* those of version 1 */
#define FEW_WORDS 16u
#define SETTLE_MS 1000u /* longer than a new value usually takes to come from the other site */

/* Every forgotten stamp is older than this, and every new stamp of the other site is younger. */
#define FORGOTTEN_AGE_MS (GF_SITE_KEEP_MS / 2)

_Static_assert(GF_SITE_AHEAD_MS < FORGOTTEN_AGE_MS, "clocks differ by less than that age");
_Static_assert(2 * GF_SITE_TICKET_MS <= GF_SITE_KEEP_MS, "a stamp outlasts receipt and message");
_Static_assert(HEAD_NUMBERS == 28, "a change to a released head needs another HEAD_VERSION");

/* ---- reading ---- */

static bool field_find(struct gf_site_key *key, enum gf_site_db db, struct gf_bytes name,
                       struct gf_dict_entry *ret_entry)
{
    return gf_site_field(gf_site_find(key, db), name, ret_entry) &&
           (ret_entry->expire_ms == 0 || ret_entry->expire_ms > key->now_ms);
}

static void head_parse(const struct gf_dict_entry *entry, struct gf_site_head *ret_head)
{
    char text[GF_PACKED_TEXT_MAX];
    struct gf_loader loader = gf_site_loader(gf_packed_text(&entry->value, text));
    uint64_t version = gf_load_u64(&loader); /* a later one only adds numbers at the end */
    uint64_t numbers[HEAD_NUMBERS] = {0};

    for (size_t i = 0; i < HEAD_NUMBERS && gf_loader_left(&loader) > 0; i++)
        numbers[i] = gf_load_u64(&loader);
    memcpy(ret_head, numbers, sizeof(numbers));
    /* Version 1 has no drafts, so the other site has this floor: a drop must not revive it. */
    if (version == 1 && ret_head->phase == GF_SITE_SEND_VALUE)
        ret_head->attempt = GF_STAMP_OLD;
}

static struct gf_site_head head_of(const struct gf_object *hint)
{
    struct gf_site_head head = {0};
    struct gf_dict_entry entry;

    if (gf_site_field(hint, HEAD_NAME, &entry))
        head_parse(&entry, &head);
    return head;
}

struct gf_site_since gf_site_unconfirmed_since(const struct gf_object *hint)
{
    struct gf_site_head head = head_of(hint);

    return (struct gf_site_since){.time_ms = head.since_ms, .sequence = head.since_sequence};
}

bool gf_site_unconfirmed_has_marks(const struct gf_object *hint)
{
    return head_of(hint).marks != GF_SITE_NONE;
}

/* The sender of such a value gives it up, and the receiver its draft. A first copy has no floor. */
static bool value_is_before_epoch(const struct gf_site_key *key, uint64_t floor, uint64_t attempt)
{
    return (floor > GF_STAMP_OLD ? floor : attempt) < gf_stamp_at(key->epoch_ms);
}

/* One site has gone back to older data, or has lost to the other. */
static void head_enter_epoch(struct gf_site_hint *hint)
{
    struct gf_site_head *head = &hint->head;
    uint64_t epoch = gf_stamp_at(hint->key->epoch_ms);

    if (head->phase != GF_SITE_SEND_RECORDS &&
        value_is_before_epoch(hint->key, head->floor, head->attempt))
        gf_site_hint_restart(hint, GF_SITE_SEND_RECORDS);
    if (head->floor < epoch) {
        head->floor = GF_STAMP_NEVER;
        head->cause = (struct gf_site_cause){0};
    }
    /* A deadline without a stamp is as old as its head. */
    if ((head->deadline_stamp > GF_STAMP_OLD ? head->deadline_stamp : head->top) < epoch) {
        head->deadline_ms = head->deadline_stamp = 0;
        head->sends_deadline = false;
    }
    head->top = gf_stamp_max(head->top, epoch + 2); /* above the floor that a comparison sets */
}

void gf_site_hint_open(struct gf_site_hint *hint, struct gf_site_key *key)
{
    struct gf_site_head *head = &hint->head;
    const struct gf_object *object;
    struct gf_dict_entry entry;

    GF_ASSERT(key->site <= 1);
    *hint = (struct gf_site_hint){.key = key, .head.top = GF_STAMP_OLD};
    hint->is_new = !field_find(key, GF_SITE_UNCONFIRMED, HEAD_NAME, &entry) &&
                   !field_find(key, GF_SITE_STAMPS, HEAD_NAME, &entry);
    if (!hint->is_new)
        head_parse(&entry, head);
    else if (key->now_ms > FORGOTTEN_AGE_MS)
        head->top = gf_stamp_max(gf_stamp_at(key->now_ms - FORGOTTEN_AGE_MS), key->evicted_stamp);
    if (key->epoch_ms != 0)
        head_enter_epoch(hint);
    hint->known_deadline_ms = head->deadline_ms;
    object = gf_site_find_key(key, GF_SITE_DATA);
    if (object) {
        head->deadline_ms = gf_object_expire_ms(object);
        head->deadline_stamp = gf_stamp_max(head->deadline_stamp, GF_STAMP_OLD);
    }
    gf_site_dropped_revive(hint);
    hint->known_top = head->top;
}

bool gf_site_hint_may_be_evicted(const struct gf_site_hint *hint)
{
    return hint->key->evicted_stamp != GF_STAMP_NEVER && hint->is_new &&
           hint->head.phase != GF_SITE_SEND_FLOOR && hint->dropped_cells == GF_STAMP_NEVER;
}

bool gf_site_is_settled(struct gf_site_key *key)
{
    struct gf_dict_entry head;

    return !gf_site_find(key, GF_SITE_UNCONFIRMED) &&
           (!field_find(key, GF_SITE_STAMPS, HEAD_NAME, &head) ||
            (head.expire_ms != 0 && head.expire_ms + SETTLE_MS <= key->now_ms + GF_SITE_KEEP_MS));
}

uint64_t gf_site_hint_version(const struct gf_site_hint *hint)
{
    if (hint->key->version == 1 && gf_site_find(hint->key, GF_SITE_ORDER))
        return GF_SITE_VERSION;
    return gf_stamp_max(hint->key->version, hint->head.version);
}

static void record_load(const struct gf_dict_entry *entry, struct gf_site_cell *cell)
{
    struct gf_loader loader = gf_site_loader(gf_packed_text(&entry->value, cell->text));

    gf_site_load_stamps(&loader, cell);
    if (gf_loader_left(&loader) > 0) {
        gf_site_load_reals(&loader, cell);
        cell->echo = gf_load_u64(&loader);
    }
    if (gf_loader_left(&loader) > 0)
        gf_site_load_numbers(&loader, &cell->start, sizeof(cell->start));
}

/* What the sum was before this site went back to older data. If nothing was unconfirmed at the
 * epoch's start, the confirmed record tells; otherwise, its first increment since has noted it. */
static bool sum_before_epoch(const struct gf_site_hint *hint, const struct gf_site_cell *cell,
                             struct gf_site_start *ret_start)
{
    struct gf_site_key *key = hint->key;
    struct gf_site_cell confirmed = {0};
    const struct gf_site_sum *sum = &cell->sums[key->site], *old = &confirmed.sums[key->site];
    struct gf_dict_entry entry;

    *ret_start = cell->start;
    if (hint->head.since_ms < key->epoch_ms || !field_find(key, GF_SITE_STAMPS, cell->id, &entry))
        return cell->start.time_ms >= key->epoch_ms;
    record_load(&entry, &confirmed);
    *ret_start = (struct gf_site_start){.total = old->total, .real = old->real};
    return old->born == sum->born && old->stamp != sum->stamp;
}

/* A site with older data has gone on counting before it has heard of the epoch. What it has added
 * is a new sum. */
static void sum_renew(const struct gf_site_hint *hint, struct gf_site_cell *cell)
{
    struct gf_site_sum *sum = &cell->sums[hint->key->site];
    uint64_t epoch = gf_stamp_at(hint->key->epoch_ms);
    struct gf_site_start old;

    if (sum->born >= epoch || sum->stamp < epoch || !sum_before_epoch(hint, cell, &old) ||
        !gf_site_sum_fits(sum->total - old.total) ||
        !isfinite(gf_site_real_subtract(sum->real, old.real).high))
        return;
    sum->born = sum->stamp;
    sum->total -= old.total;
    sum->real = gf_site_real_subtract(sum->real, old.real);
    cell->start = (struct gf_site_start){0};
}

static void record_parse(const struct gf_site_hint *hint, const struct gf_dict_entry *entry,
                         bool is_present, struct gf_site_cell *cell)
{
    uint64_t epoch = gf_stamp_at(hint->key->epoch_ms);

    record_load(entry, cell);
    if (epoch == 0)
        return;
    if (hint->key->has_gone_back && cell->is_unconfirmed &&
        gf_site_id_kind(cell->id) != GF_SITE_LAYER)
        sum_renew(hint, cell);
    if ((gf_site_cell_erase(cell, epoch) || !gf_site_cell_has_sums(cell)) && is_present)
        cell->stamp = gf_stamp_max(cell->stamp, GF_STAMP_OLD);
    cell->is_void = gf_stamp_max(gf_site_cell_newest(cell), cell->echo) < epoch;
}

/* No write removes a bit or a whole value, or changes a list or a filter as a whole, without a
 * floor. If such a cell seems dropped, that was an earlier value's, or an error of the filter. */
static bool cell_may_be_written(struct gf_site_key *key, enum gf_site_kind kind, bool is_present)
{
    const struct gf_object *object;

    if (kind != GF_SITE_WHOLE)
        return is_present || kind != GF_SITE_BIT;
    object = is_present ? gf_site_find_key(key, GF_SITE_DATA) : NULL;
    return object && !gf_site_whole_takes_marks(object);
}

void gf_site_hint_find(struct gf_site_hint *hint, struct gf_bytes id, bool is_present,
                       struct gf_site_cell *ret_cell)
{
    struct gf_site_cell *cell = ret_cell;
    struct gf_dict_entry entry;

    *cell = (struct gf_site_cell){.id = id, .stamp = is_present ? GF_STAMP_OLD : GF_STAMP_NEVER};
    cell->is_unconfirmed = field_find(hint->key, GF_SITE_UNCONFIRMED, id, &entry);
    cell->has_record = cell->is_unconfirmed || field_find(hint->key, GF_SITE_STAMPS, id, &entry);
    if (cell->has_record)
        record_parse(hint, &entry, is_present, cell);
    if ((!cell->has_record || cell->is_void) && gf_site_dropped_has_cell(hint, id) &&
        cell_may_be_written(hint->key, gf_site_id_kind(id), is_present)) {
        cell->stamp = hint->dropped_cells;
        cell->is_dropped = cell->is_unconfirmed = cell->has_record = true;
        cell->is_void = false;
    }
    if (gf_site_cell_erase(cell, hint->head.floor) && is_present)
        cell->stamp = hint->head.floor;
    cell->has_base = is_present && cell->stamp != GF_STAMP_NEVER;
}

void gf_site_hint_load(struct gf_site_hint *hint, const struct gf_object *object,
                       struct gf_bytes id, struct gf_site_cell *ret_cell)
{
    char text[GF_SITE_TEXT_MAX];
    struct gf_bytes value;

    gf_site_hint_find(hint, id, gf_site_get(hint->key, object, id, text, &value), ret_cell);
    if (value.size <= sizeof(text))
        value.data = memcpy(ret_cell->text, value.data, value.size);
    gf_site_cell_take_value(ret_cell, value);
}

bool gf_site_hint_has_records(struct gf_site_hint *hint, enum gf_site_db db)
{
    const struct gf_object *hash = gf_site_find(hint->key, db);
    struct gf_dict_entry entry;

    return hash && (gf_site_count(hash) > 1 || !gf_site_field(hash, HEAD_NAME, &entry));
}

bool gf_site_hint_takes_marks(struct gf_site_hint *hint, enum gf_site_kind kind)
{
    const char id = GF_SITE_STRING;
    struct gf_site_cell string;

    if (kind != GF_SITE_BIT && kind != GF_SITE_RANK)
        return true;
    if (gf_site_hint_marks_string(hint))
        return hint->head.marks == kind;
    gf_site_hint_find(hint, (struct gf_bytes){&id, 1}, false, &string);
    return gf_site_cell_newest(&string) <= gf_stamp_max(hint->head.floor, GF_STAMP_OLD);
}

/* ---- writing ---- */

static void batch_add(struct gf_site_batch *batch, struct gf_bytes word)
{
    gf_site_put_bytes(&batch->words, word);
    batch->count++;
}

/* Begins a word whose size is not known yet, with two bytes for that. Returns its offset. */
static size_t batch_begin_word(struct gf_site_batch *batch)
{
    gf_buf_add(&batch->words, GF_BYTES("\0\0"));
    batch->count++;
    return batch->words.size;
}

static void batch_end_word(struct gf_site_batch *batch, size_t offset)
{
    size_t size = batch->words.size - offset;

    GF_ASSERT(size < 1u << 14);
    batch->words.data[offset - 2] = (char)(size | 0x80);
    batch->words.data[offset - 1] = (char)(size >> 7);
}

static void batch_add_head(struct gf_site_batch *batch, const struct gf_site_head *head)
{
    uint64_t numbers[HEAD_NUMBERS];
    size_t offset, count = HEAD_NUMBERS;

    memcpy(numbers, head, sizeof(numbers));
    batch_add(batch, HEAD_NAME);
    offset = batch_begin_word(batch);
    gf_site_put_u64(&batch->words, HEAD_VERSION);
    while (count > FIRST_HEAD_NUMBERS && numbers[count - 1] == 0)
        count--;
    gf_site_put_numbers(&batch->words, numbers, count * sizeof(*numbers));
    batch_end_word(batch, offset);
}

static void batch_run(struct gf_site_hint *hint, struct gf_site_batch *batch, enum gf_site_db db,
                      const char *verb)
{
    const uint32_t front_max = 6; /* words before the fields of HSETEX */
    struct gf_loader loader = gf_site_loader(gf_site_bytes(&batch->words));
    struct gf_bytes few[FEW_WORDS], *words = few;
    char texts[2][GF_I64_TEXT_MAX];
    uint32_t count = 0;

    if (batch->count == 0)
        return;
    if (front_max + batch->count > FEW_WORDS)
        words = gf_alloc(GF_MEMORY_OTHER, (front_max + batch->count) * sizeof(*words));
    words[count++] = gf_bytes_of(verb);
    words[count++] = hint->key->name;
    if (batch == &hint->expiring) {
        words[count++] = GF_BYTES("PXAT");
        words[count++] = gf_bytes_of_u64(texts[0], hint->key->now_ms + GF_SITE_KEEP_MS);
        words[count++] = GF_BYTES("FIELDS");
        words[count++] = gf_bytes_of_u64(texts[1], batch->count / 2);
    }
    for (; batch->count > 0; batch->count--)
        words[count++] = gf_load_bytes(&loader);
    (void)hint->key->run(hint->key, db, words, count); /* `run` deals with a lack of memory */
    if (words != few)
        gf_free(GF_MEMORY_OTHER, words);
    gf_buf_deinit(&batch->words);
}

void gf_site_hint_flush(struct gf_site_hint *hint)
{
    batch_run(hint, &hint->confirmed, GF_SITE_UNCONFIRMED, "HDEL");
    batch_run(hint, &hint->unconfirmed, GF_SITE_UNCONFIRMED, "HSET");
    batch_run(hint, &hint->lasting, GF_SITE_STAMPS, "HSET");
    batch_run(hint, &hint->expiring, GF_SITE_STAMPS, "HSETEX");
}

void gf_site_hint_store(struct gf_site_hint *hint, const struct gf_site_cell *cell,
                        bool is_unconfirmed)
{
    uint64_t implied =
        cell->has_base ? gf_stamp_max(hint->head.floor, GF_STAMP_OLD) : GF_STAMP_NEVER;
    bool has_start = is_unconfirmed && cell->start.time_ms != 0;
    struct gf_site_batch *batch = &hint->expiring;
    size_t offset;

    if (is_unconfirmed)
        batch = &hint->unconfirmed;
    else if (gf_site_cell_has_sums(cell))
        batch = &hint->lasting;
    else if (!cell->has_record && cell->stamp == implied)
        return;
    if (cell->is_unconfirmed && !is_unconfirmed)
        batch_add(&hint->confirmed, cell->id);
    batch_add(batch, cell->id);
    offset = batch_begin_word(batch);
    gf_site_put_stamps(&batch->words, cell);
    if (gf_site_cell_is_real(cell) || has_start || (is_unconfirmed && cell->echo != 0)) {
        gf_site_put_reals(&batch->words, cell);
        gf_site_put_u64(&batch->words, is_unconfirmed ? cell->echo : 0);
    }
    if (has_start)
        gf_site_put_numbers(&batch->words, &cell->start, sizeof(cell->start));
    batch_end_word(batch, offset);
}

void gf_site_hint_stamp_cell(struct gf_site_hint *hint, struct gf_bytes id, uint64_t stamp)
{
    gf_site_hint_store(hint, &(struct gf_site_cell){.id = id, .stamp = stamp}, true);
}

/* As after a first copy. A head for each copied key could take more memory than the data. */
static bool hint_has_no_stamps(struct gf_site_hint *hint)
{
    const struct gf_site_head *head = &hint->head;

    return head->floor == GF_STAMP_NEVER && head->draft_floor == GF_STAMP_NEVER && head->exists &&
           head->deadline_stamp == GF_STAMP_OLD && !head->is_dropped &&
           hint->lasting.count + hint->expiring.count == 0 &&
           !gf_site_find(hint->key, GF_SITE_STAMPS);
}

/* A draft takes no sums, so they follow it as changes. Their confirmation also ends those that a
 * floor has erased. */
static void sums_resend(struct gf_site_hint *hint)
{
    struct gf_site_walk walk = {.key = hint->key, .db = GF_SITE_STAMPS};
    struct gf_dict_entry entry;
    struct gf_site_cell cell;

    gf_site_hint_flush(hint);
    for (struct gf_bytes id; gf_site_walk_next(&walk, &id);) {
        if (!field_find(hint->key, GF_SITE_STAMPS, id, &entry) || entry.expire_ms != 0)
            continue;
        gf_site_hint_find(hint, id, true, &cell);
        if (!cell.is_unconfirmed)
            gf_site_hint_store(hint, &cell, true);
    }
}

bool gf_site_hint_has_void_draft(const struct gf_site_hint *hint)
{
    return hint->head.draft_floor != GF_STAMP_NEVER &&
           value_is_before_epoch(hint->key, hint->head.draft_floor, hint->head.draft_attempt);
}

static void draft_remove(struct gf_site_hint *hint)
{
    if (hint->head.draft_floor != GF_STAMP_NEVER && gf_site_find(hint->key, GF_SITE_DRAFT))
        gf_site_run_plain(hint->key, GF_SITE_DRAFT, "DEL");
    hint->head.draft_floor = GF_STAMP_NEVER;
}

bool gf_site_hint_close(struct gf_site_hint *hint)
{
    enum gf_site_kind kind = gf_site_kind_of(gf_site_find_key(hint->key, GF_SITE_DATA));
    struct gf_site_head *head = &hint->head;
    bool has_work;

    if (gf_site_hint_has_void_draft(hint))
        draft_remove(hint);
    if (hint->sends_value && gf_site_kind_is_collection(kind))
        sums_resend(hint);
    head->exists = kind != GF_SITE_NONE && !hint->is_leaving;
    if (head->exists)
        head->kind = kind;
    batch_run(hint, &hint->confirmed, GF_SITE_UNCONFIRMED, "HDEL");
    has_work = head->phase != GF_SITE_SEND_RECORDS || head->sends_deadline ||
               hint->unconfirmed.count > 0 || gf_site_hint_has_records(hint, GF_SITE_UNCONFIRMED);
    if (has_work && head->since_ms == 0) {
        head->since_ms = hint->key->now_ms;
        head->since_sequence = hint->key->sequence;
    }
    if (!has_work && head->since_ms != 0) {
        head->since_ms = head->since_sequence = 0;
        gf_site_hint_restart(hint, GF_SITE_SEND_RECORDS);
        gf_site_run_plain(hint->key, GF_SITE_UNCONFIRMED, "DEL");
    }
    if (has_work)
        batch_add_head(&hint->unconfirmed, head);
    else if (!hint_has_no_stamps(hint))
        batch_add_head(head->draft_floor != GF_STAMP_NEVER ? &hint->lasting : &hint->expiring,
                       head);
    gf_site_hint_flush(hint);
    return has_work;
}

void gf_site_hint_clear(struct gf_site_hint *hint)
{
    gf_site_hint_flush(hint);
    if (gf_site_hint_has_records(hint, GF_SITE_UNCONFIRMED))
        gf_site_run_plain(hint->key, GF_SITE_UNCONFIRMED, "DEL");
    if (gf_site_hint_has_records(hint, GF_SITE_STAMPS))
        gf_site_run_plain(hint->key, GF_SITE_STAMPS, "DEL");
    gf_site_order_clear(hint->key);
    hint->head.marks = GF_SITE_NONE;
}

/* ---- the head ---- */

uint64_t gf_site_hint_stamp(struct gf_site_hint *hint, uint64_t time_ms)
{
    uint8_t site = hint->key->site;
    uint64_t next = gf_stamp_after(hint->head.top, site);

    hint->head.top = gf_stamp_max(gf_stamp_at(time_ms) | site, next);
    return hint->head.top;
}

void gf_site_hint_restart(struct gf_site_hint *hint, enum gf_site_phase phase)
{
    hint->sends_value = phase != GF_SITE_SEND_RECORDS;
    hint->head.phase = phase;
    hint->head.attempt = 0;
    hint->head.cursor = 0;
    hint->head.round_ms = hint->head.round_sequence = 0;
    hint->head.step++;
}

void gf_site_hint_set_floor(struct gf_site_hint *hint, uint64_t floor)
{
    struct gf_site_head *head = &hint->head;
    bool is_own = gf_stamp_is_of(floor, hint->key->site);

    GF_ASSERT(floor > head->floor);
    head->floor = floor;
    head->seen = GF_STAMP_NEVER;
    head->tail_start = 0;
    head->top = gf_stamp_max(head->top, floor);
    head->cause = (struct gf_site_cause){.deleted_stamp = head->cause.deleted_stamp};
    draft_remove(hint);
    gf_site_hint_restart(hint, is_own ? GF_SITE_SEND_FLOOR : GF_SITE_SEND_RECORDS);
}

void gf_site_hint_stamp_deadline(struct gf_site_hint *hint, uint64_t stamp)
{
    hint->head.deadline_stamp = stamp;
    hint->head.sends_deadline = true;
}

void gf_site_hint_echo_deadline(struct gf_site_hint *hint)
{
    hint->head.sends_deadline = hint->head.sends_deadline ?: GF_SITE_DEADLINE_REPEATED;
    hint->head.deadline_echo = gf_site_hint_stamp(hint, 0);
}

void gf_site_hint_expire(struct gf_site_hint *hint)
{
    struct gf_site_head *head = &hint->head;

    GF_ASSERT(head->deadline_ms != 0);
    GF_ASSERT(head->deadline_ms <= hint->key->now_ms);
    gf_site_hint_clear(hint);
    /* A floor at the deadline spares what the other site has written since its own expiry. */
    gf_site_hint_set_floor(hint, gf_site_hint_stamp(hint, head->deadline_ms));
    head->cause.expired_ms = head->deadline_ms;
    head->cause.expired_stamp = head->sends_deadline ? head->deadline_stamp : GF_STAMP_NEVER;
}
