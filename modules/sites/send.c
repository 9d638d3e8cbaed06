/* The sender's side: the next message, and its confirmation.
 *
 * A receipt is the numbers of struct receipt, then the ids of the sent cells that have a record.
 */
#include "modules/sites/sites.h"

#include <stdlib.h>

#include "core/hash.h"
#include "core/text.h"
#include "modules/keyspace/stub.h"
#include "modules/sites/marks.h"
#include "modules/sites/order.h"
#include "modules/sites/tail.h"

#define PART_SIZE (64u << 10)
#define SCAN_CELLS 4u           /* between two looks at the size */
#define BURST_SIZE (900u << 10) /* under the lowest proto-max-bulk-len */
#define LIST_CELLS 16384u /* so many changes of a list arrive at once, and so in their order */
#define CLASS_CURSOR (UINT64_C(1) << 62) /* plus a class; no cursor of a dict has this bit */
#define CLASSES 256u
#define FIELD_BITS 64
#define BIT_SIZE 32u /* more than a bit takes in a message */

struct receipt {
    uint64_t zero; /* version 1 had the time here, so it takes this receipt for too old */
    uint64_t read_ms;
    uint64_t top;   /* of the head at the read: a higher stamp is a later write */
    uint64_t step;  /* of the head at the read */
    uint64_t floor; /* the same; without a floor, the head may go and its steps begin again */
    uint64_t from;  /* the cursor at which this part began */
    uint64_t round_ms, round_sequence;
    uint64_t phase; /* of the next part */
    uint64_t cursor;
    uint64_t ends_round;
    uint64_t has_sequel;  /* the next part is of the same phase, and so of the same step */
    uint64_t string_size; /* see tail.h */
};

struct part {
    struct gf_site_hint hint;
    struct gf_buf *message;
    size_t began_size; /* of `message` */
    uint32_t work;     /* cells and scans so far */
    uint64_t version;
    bool has_value;         /* the message has all live cells but the marks */
    struct gf_buf recorded; /* ids for the receipt */
    bool has_runs;          /* it has only some of the bits that wait, so it takes them in runs */
};

/* The cells of a value that has just expired would look like removed ones. */
static bool expiry_is_due(struct gf_site_hint *hint)
{
    return hint->head.exists && hint->head.deadline_ms != 0 &&
           hint->head.deadline_ms <= hint->key->now_ms;
}

static void part_add(struct part *part, enum gf_site_db db, struct gf_bytes id)
{
    struct gf_site_key *key = part->hint.key;
    enum gf_site_kind kind = gf_site_id_kind(id);
    bool is_in_value = !gf_site_kind_is_mark(kind) || kind == GF_SITE_LAYER;
    struct gf_site_cell cell;

    if (gf_site_kind_is_mark(kind) && part->version == 1)
        return;
    part->work++;
    gf_site_hint_load(&part->hint, gf_site_find(key, GF_SITE_DATA), id, &cell);
    if (gf_site_cell_is_real(&cell))
        part->hint.head.version = GF_SITE_VERSION;
    if (part->has_value && is_in_value && gf_site_cell_is_live(&cell))
        return;
    if (kind == GF_SITE_STRING)
        cell.base = gf_text_skip(cell.base, gf_site_tail_known(&part->hint).size);
    if (!cell.is_void || db == GF_SITE_DATA)
        gf_site_message_add(part->message, part->version, key, &cell);
    if (cell.has_record)
        gf_site_put_bytes(&part->recorded, id);
}

/* ---- runs: bits side by side with one stamp: a field of BITFIELD, or some bytes ---- */

struct __attribute__((packed)) bit_id {
    uint8_t kind;
    uint32_t offset;
};

/* Of an unconfirmed bit; or GF_STAMP_NEVER. */
static uint64_t bit_stamp(struct part *part, int64_t offset)
{
    const struct bit_id id = {GF_SITE_BIT, (uint32_t)offset};
    struct gf_site_cell cell;

    gf_site_hint_find(&part->hint, (struct gf_bytes){(const char *)&id, sizeof(id)}, false, &cell);
    return offset == id.offset && cell.is_unconfirmed && !cell.is_dropped ? cell.stamp
                                                                          : GF_STAMP_NEVER;
}

static void run_add(struct part *part, struct gf_bytes member)
{
    struct bit_id id;
    int64_t byte, begin, end; /* offsets of bits */
    uint64_t stamp;

    memcpy(&id, member.data, sizeof(id));
    byte = id.offset / 8 * INT64_C(8);
    stamp = bit_stamp(part, id.offset);
    begin = id.offset;
    end = begin + 1;
    while (stamp != GF_STAMP_NEVER && begin > byte - FIELD_BITS &&
           bit_stamp(part, begin - 1) == stamp)
        begin--;
    while (stamp != GF_STAMP_NEVER && end < byte + 8 + FIELD_BITS && bit_stamp(part, end) == stamp)
        end++;
    for (int64_t offset = begin; offset < end; offset++) {
        id.offset = (uint32_t)offset;
        part_add(part, GF_SITE_UNCONFIRMED, (struct gf_bytes){(const char *)&id, sizeof(id)});
    }
}

/* ---- parts ---- */

static int id_compare(const void *first, const void *second)
{
    struct gf_bytes a = *(const struct gf_bytes *)first, b = *(const struct gf_bytes *)second;

    if (gf_site_id_kind(a) != GF_SITE_ELEMENT || gf_site_id_kind(b) != GF_SITE_ELEMENT)
        return gf_bytes_compare(a, b);
    return gf_site_order_compare_age(gf_site_id_name(a), gf_site_id_name(b));
}

/* Elements go from the oldest to the newest, so that most are pushed or popped there, too. */
static void part_add_all(struct part *part, enum gf_site_db db, const struct gf_buf *scanned)
{
    struct gf_loader loader = gf_site_loader(gf_site_bytes(scanned));
    struct gf_buf all = {0};
    struct gf_bytes *ids;
    size_t count = 0;

    while (gf_loader_left(&loader) > 0) {
        struct gf_bytes id = gf_load_bytes(&loader);

        if (db == GF_SITE_UNCONFIRMED)
            id = gf_site_id_name(id); /* a record's name is an id, and the head has none */
        if (id.size == 0)
            continue;
        gf_buf_add(&all, (struct gf_bytes){(const char *)&id, sizeof(id)});
        count++;
    }
    ids = (struct gf_bytes *)(void *)all.data;
    if (count > 1 && part->hint.head.marks == GF_SITE_ELEMENT)
        qsort(ids, count, sizeof(*ids), id_compare);
    for (size_t i = 0; i < count; i++) {
        if (part->has_runs && gf_site_id_kind(ids[i]) == GF_SITE_BIT)
            run_add(part, ids[i]);
        else
            part_add(part, db, ids[i]);
    }
    gf_buf_deinit(&all);
}

/* A scan gives a small form all at once, and its few records can be those of very long fields. */
static bool records_are_heavy(struct gf_site_key *key)
{
    const struct gf_object *object = gf_site_find(key, GF_SITE_DATA);
    struct gf_site_walk walk = {.key = key, .db = GF_SITE_UNCONFIRMED};
    char text[GF_SITE_TEXT_MAX];
    size_t size = 0;

    if (gf_site_kind_of(object) != GF_SITE_HASH || !gf_object_is_structure(object))
        return false;
    for (struct gf_bytes id, value; gf_site_walk_next(&walk, &id);)
        size += gf_site_get(key, object, id, text, &value) ? value.size : 0;
    return size > BURST_SIZE;
}

/* As gf_site_scan for such records: it appends one class, by the hash of their names. */
static uint64_t class_scan(const struct gf_object *records, uint64_t cursor, struct gf_buf *ids)
{
    uint64_t class = cursor & CLASS_CURSOR ? cursor % CLASSES : 0;
    struct gf_buf all = {0};

    (void)gf_site_scan(records, 0, UINT32_MAX, &all);
    for (struct gf_loader rest = gf_site_loader(gf_site_bytes(&all)); gf_loader_left(&rest) > 0;) {
        struct gf_bytes id = gf_load_bytes(&rest);

        if (gf_hash64(id.data, id.size, 0) % CLASSES == class)
            gf_site_put_bytes(ids, id);
    }
    gf_buf_deinit(&all);
    return class + 1 < CLASSES ? CLASS_CURSOR + class + 1 : 0;
}

/* Adds the cells of the value or those with unconfirmed records. Returns the next cursor. */
static uint64_t part_fill(struct part *part, enum gf_site_db db, uint64_t cursor)
{
    bool is_list = db == GF_SITE_UNCONFIRMED && part->hint.head.marks == GF_SITE_ELEMENT;
    bool is_burst = db == GF_SITE_UNCONFIRMED && part->hint.head.has_burst && !is_list;
    size_t size_limit = part->began_size + (is_burst ? BURST_SIZE : PART_SIZE);
    const struct gf_object *object = gf_site_find(part->hint.key, db);
    bool has_classes = db == GF_SITE_UNCONFIRMED && object && !gf_object_is_structure(object) &&
                       records_are_heavy(part->hint.key);
    const uint64_t from = cursor;
    struct gf_buf ids = {0};

    part->has_runs = is_burst && (cursor != 0 || gf_site_count(object) > BURST_SIZE / BIT_SIZE);
    do {
        size_t size = part->message->size, recorded_size = part->recorded.size;
        uint64_t before = cursor;

        ids.size = 0;
        cursor = has_classes ? class_scan(object, cursor, &ids)
                             : gf_site_scan(object, cursor & CLASS_CURSOR ? 0 : cursor,
                                            is_list ? LIST_CELLS : SCAN_CELLS, &ids);
        part_add_all(part, db, &ids);
        if (part->message->size > part->began_size + BURST_SIZE && before != from) {
            part->message->size = size; /* these cells begin the next part */
            part->recorded.size = recorded_size;
            cursor = before;
            break;
        }
    } while (cursor != 0 && (++part->work < GF_SITE_PART_CELLS || is_burst) &&
             part->message->size < size_limit);
    gf_buf_deinit(&ids);
    return cursor;
}

/* A draft has no stamps, so its parts confirm no record. */
static enum gf_site_part value_read(struct part *part, struct receipt *receipt)
{
    bool has_draft = part->version > 1;

    receipt->cursor = part_fill(part, GF_SITE_DATA, receipt->from);
    part->has_value = receipt->from == 0 && receipt->cursor == 0;
    if (part->has_value)
        return GF_SITE_PART_ALL;
    if (receipt->cursor != 0)
        receipt->phase = GF_SITE_SEND_VALUE;
    else if (has_draft)
        receipt->phase = GF_SITE_SEND_END;
    if (has_draft)
        part->recorded.size = 0;
    return receipt->from == 0 ? GF_SITE_PART_FIRST : GF_SITE_PART_NEXT;
}

static void part_read(struct part *part, struct receipt *receipt)
{
    const struct gf_site_head *head = &part->hint.head;
    size_t part_at = gf_site_message_begin(part->message, &part->hint);
    enum gf_site_part kind = head->phase == GF_SITE_SEND_END ? GF_SITE_PART_END : GF_SITE_PART_NONE;

    part->version = gf_site_hint_version(&part->hint);
    if (head->phase == GF_SITE_SEND_FLOOR || head->phase == GF_SITE_SEND_VALUE)
        kind = value_read(part, receipt);
    if (part->version > 1)
        part->message->data[part_at] = (char)kind;
    if (kind == GF_SITE_PART_FIRST || kind == GF_SITE_PART_NEXT)
        return;
    receipt->cursor = part_fill(part, GF_SITE_UNCONFIRMED, receipt->from);
    receipt->ends_round = receipt->cursor == 0;
}

/* Sums of floats can outlast the head that knew the other site's version. */
static void part_read_in_any_version(struct part *part, struct receipt *receipt)
{
    const struct receipt blank = *receipt;

    part_read(part, receipt);
    if (part->version == gf_site_hint_version(&part->hint))
        return;
    *receipt = blank;
    part->message->size = part->began_size;
    part->recorded.size = part->work = 0;
    part->has_value = false;
    part_read(part, receipt);
}

static bool receipt_is_current(const struct receipt *sent, const struct gf_site_head *head)
{
    return sent->step == head->step && sent->floor == head->floor;
}

/* The part behind `previous`; without one, the part behind the last confirmed one. */
static bool message_read(struct gf_site_key *key, const struct receipt *previous,
                         struct gf_buf *message, struct gf_buf *receipt)
{
    struct part part = {.message = message, .began_size = message->size};
    const struct gf_site_head *head = &part.hint.head;
    struct receipt sent = {.read_ms = key->now_ms, .phase = GF_SITE_SEND_RECORDS};

    gf_site_hint_open(&part.hint, key);
    if (head->since_ms == 0 || expiry_is_due(&part.hint) ||
        (previous && !receipt_is_current(previous, head)))
        return false;
    sent.top = head->top;
    sent.step = head->step;
    sent.string_size = head->phase == GF_SITE_SEND_FLOOR ? gf_site_tail_string_size(key) : 0;
    sent.floor = head->floor;
    sent.from = previous ? previous->cursor : head->cursor;
    sent.round_ms = previous ? previous->round_ms : head->round_ms ?: key->now_ms;
    sent.round_sequence = previous         ? previous->round_sequence
                          : head->round_ms ? head->round_sequence
                                           : key->sequence;
    part_read_in_any_version(&part, &sent);
    sent.has_sequel = sent.cursor != 0 && sent.phase == head->phase;

    gf_site_put_numbers(receipt, &sent, sizeof(sent));
    gf_buf_add(receipt, gf_site_bytes(&part.recorded));
    gf_buf_deinit(&part.recorded);
    return true;
}

bool gf_site_read(struct gf_site_key *key, struct gf_buf *message, struct gf_buf *receipt)
{
    return message_read(key, NULL, message, receipt);
}

/* Checks the whole receipt, and leaves the loader at its ids. */
static bool receipt_load(struct gf_loader *loader, uint64_t now_ms, struct receipt *receipt)
{
    struct gf_loader ids;

    gf_site_load_numbers(loader, receipt, sizeof(*receipt));
    for (ids = *loader; gf_loader_left(&ids) > 0;) {
        struct gf_site_cell cell = {.id = gf_site_load_id(&ids)};

        if (gf_loader_ok(&ids) && gf_site_kind_is_mark(gf_site_id_kind(cell.id)) &&
            !gf_site_mark_is_valid(&cell))
            return false;
    }
    return gf_loader_ok(&ids) && receipt->zero == 0 && receipt->phase <= GF_SITE_SEND_END &&
           receipt->phase != GF_SITE_SEND_FLOOR && now_ms < receipt->read_ms + GF_SITE_TICKET_MS;
}

bool gf_site_has_sequel(struct gf_bytes receipt)
{
    struct gf_loader loader = gf_site_loader(receipt);
    struct receipt sent;

    return receipt_load(&loader, 0, &sent) && sent.has_sequel;
}

bool gf_site_read_sequel(struct gf_site_key *key, struct gf_bytes previous, struct gf_buf *message,
                         struct gf_buf *receipt)
{
    struct gf_loader loader = gf_site_loader(previous);
    struct receipt sent;

    return receipt_load(&loader, key->now_ms, &sent) && sent.has_sequel &&
           message_read(key, &sent, message, receipt);
}

static void cell_confirm(struct gf_site_hint *hint, struct gf_bytes id, uint64_t top)
{
    struct gf_site_cell cell;
    bool is_rewritten;

    gf_site_hint_load(hint, gf_site_find(hint->key, GF_SITE_DATA), id, &cell);
    is_rewritten = gf_stamp_max(gf_site_cell_own(&cell, hint->key->site), cell.echo) > top;
    /* A confirmed record is written, too: its sums below the floor must not outlast the head. */
    gf_site_hint_store(hint, &cell, cell.is_unconfirmed && is_rewritten);
}

static void head_confirm(struct gf_site_head *head, const struct receipt *sent)
{
    bool is_next = receipt_is_current(sent, head) && sent->from == head->cursor;

    if (gf_stamp_max(head->deadline_stamp, head->deadline_echo) <= sent->top) {
        head->sends_deadline = false;
        head->deadline_echo = 0;
    }
    if (sent->ends_round && (is_next || sent->from == 0) && sent->step >= head->renewed_step) {
        head->since_ms = gf_stamp_max(head->since_ms, sent->round_ms);
        head->since_sequence = sent->round_sequence;
    }
    if (head->tail_start != 0)
        head->tail_start = is_next ? 0 : gf_stamp_max(head->tail_start, sent->string_size);
    if (!is_next)
        return;
    if (sent->ends_round && sent->top == head->top)
        head->has_burst = false;
    head->step += !sent->has_sequel;
    head->phase = sent->phase;
    head->cursor = sent->cursor;
    head->round_ms = sent->ends_round ? 0 : sent->round_ms;
    head->round_sequence = sent->ends_round ? 0 : sent->round_sequence;
    head->cause = (struct gf_site_cause){0};
}

bool gf_site_confirm(struct gf_site_key *key, struct gf_bytes receipt)
{
    struct gf_loader loader = gf_site_loader(receipt);
    struct gf_site_hint hint;
    struct receipt sent;

    gf_site_hint_open(&hint, key);
    if (hint.head.since_ms == 0)
        return false;
    if (expiry_is_due(&hint) || !receipt_load(&loader, key->now_ms, &sent))
        return true;
    while (gf_loader_left(&loader) > 0)
        cell_confirm(&hint, gf_load_bytes(&loader), sent.top);
    head_confirm(&hint.head, &sent);
    return gf_site_hint_close(&hint);
}
