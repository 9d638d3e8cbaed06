/* Finds, makes and removes the positions of a list's elements. See order.h. */
#include "modules/sites/order.h"

#include <endian.h>

#include "core/text.h"
#include "modules/lists/lists.h"
#include "modules/sites/sites.h"

#define MIDDLE (UINT64_C(1) << 63)
#define PUSH_POSITIONS 64u /* of one command */

_Static_assert(GF_SITE_TEXT_MAX >= GF_RUN_SHORT_MAX, "an element in two halves fits a text");

struct __attribute__((packed)) step {
    uint64_t place;
    uint32_t number;
};

_Static_assert(sizeof(struct step) == GF_SITE_ORDER_STEP_SIZE, "a position is made of these");

/* ---- reading ---- */

uint64_t gf_site_order_length(const struct gf_object *list)
{
    struct gf_list_value value;

    if (!list || gf_object_type(list) != GF_TYPE_LIST)
        return 0;
    gf_list_open((struct gf_place){0}, (struct gf_object *)list, &value);
    return gf_list_count(&value);
}

struct gf_bytes gf_site_order_element(const struct gf_object *list, uint64_t index, char *text)
{
    struct gf_deque_cursor cursor;
    struct gf_list_value value;
    struct gf_element element;
    struct gf_bytes bytes;

    gf_list_open((struct gf_place){0}, (struct gf_object *)list, &value);
    GF_ASSERT(index < gf_list_count(&value));
    if (value.deque) {
        cursor = gf_deque_seek(value.deque, index);
        (void)gf_deque_read(&cursor, &element);
    } else {
        (void)gf_run_get(&value.run, gf_run_seek(&value.run, (uint32_t)index), &element);
    }
    bytes = gf_element_text(&element);
    if (bytes.size > 0 && bytes.size <= GF_SITE_TEXT_MAX)
        bytes.data = memcpy(text, bytes.data, bytes.size);
    return bytes.size > 0 ? bytes : GF_BYTES("");
}

static struct step step_of(uint64_t stamp, uint64_t number, bool is_back)
{
    return (struct step){.place = htobe64(is_back ? MIDDLE + stamp : MIDDLE - stamp),
                         .number = htobe32((uint32_t)(is_back ? number : UINT32_MAX - number))};
}

/* `order` is NULL for a list without positions. */
static struct gf_bytes position_at(const struct gf_object *order, uint64_t index, char *text)
{
    struct step step = step_of(0, index, true);

    if (order)
        return gf_site_order_element(order, index, text);
    return (struct gf_bytes){memcpy(text, &step, sizeof(step)), sizeof(step)};
}

/* The ends come first: most changes are there. */
bool gf_site_order_find(struct gf_site_key *key, uint64_t length, struct gf_bytes position,
                        uint64_t *ret_index)
{
    const struct gf_object *order = gf_site_find(key, GF_SITE_ORDER);
    uint64_t low = 0, high = length;
    char text[GF_SITE_TEXT_MAX];

    if (gf_site_order_length(order) != length)
        order = NULL;
    for (uint32_t turn = 0; low < high; turn++) {
        uint64_t index = turn == 0 ? high - 1 : turn == 1 ? low : low + (high - low) / 2;
        int sign = gf_bytes_compare(position, position_at(order, index, text));

        *ret_index = index;
        if (sign == 0)
            return true;
        if (sign < 0)
            high = index;
        else
            low = index + 1;
    }
    *ret_index = low;
    return false;
}

static uint64_t place_of(const char *bytes)
{
    struct step step;

    memcpy(&step, bytes, sizeof(step));
    return be64toh(step.place);
}

static uint64_t stamp_of(const char *bytes)
{
    return place_of(bytes) < MIDDLE ? MIDDLE - place_of(bytes) : place_of(bytes) - MIDDLE;
}

uint64_t gf_site_order_stamp(struct gf_bytes position)
{
    uint64_t stamp = GF_STAMP_NEVER;

    for (size_t at = 0; at + GF_SITE_ORDER_STEP_SIZE <= position.size;
         at += GF_SITE_ORDER_STEP_SIZE)
        stamp = gf_stamp_max(stamp, stamp_of(position.data + at));
    return stamp;
}

int gf_site_order_compare_age(struct gf_bytes a, struct gf_bytes b)
{
    GF_ASSERT(a.size >= GF_SITE_ORDER_STEP_SIZE && b.size >= GF_SITE_ORDER_STEP_SIZE);
    if (stamp_of(a.data) != stamp_of(b.data))
        return stamp_of(a.data) < stamp_of(b.data) ? -1 : 1;
    if (place_of(a.data) < MIDDLE && place_of(b.data) < MIDDLE)
        return gf_bytes_compare(b, a);
    return gf_bytes_compare(a, b);
}

/* ---- the same change of either list ---- */

static bool list_insert(struct gf_site_key *key, enum gf_site_db db, uint64_t index,
                        struct gf_bytes element)
{
    char text[GF_I64_TEXT_MAX];

    if (index == gf_site_order_length(gf_site_find(key, db)))
        return gf_site_reply_is_ok(GF_SITE_RUN(key, db, "RPUSH", element));
    if (index == 0)
        return gf_site_reply_is_ok(GF_SITE_RUN(key, db, "LPUSH", element));
    return gf_site_reply_is_ok(
        GF_SITE_RUN(key, db, "SITE._LIST", gf_bytes_of_u64(text, index), element));
}

static void list_remove(struct gf_site_key *key, enum gf_site_db db, uint64_t index)
{
    char text[GF_I64_TEXT_MAX];

    if (index == 0)
        gf_site_run_plain(key, db, "LPOP");
    else if (index + 1 == gf_site_order_length(gf_site_find(key, db)))
        gf_site_run_plain(key, db, "RPOP");
    else
        (void)GF_SITE_RUN(key, db, "SITE._LIST", gf_bytes_of_u64(text, index));
}

/* ---- positions alone ---- */

/* `ids` may be NULL. */
static void positions_push(struct gf_site_key *key, uint64_t count, uint64_t stamp, bool is_back,
                           struct gf_buf *ids)
{
    struct gf_bytes words[2 + PUSH_POSITIONS] = {gf_bytes_of(is_back ? "RPUSH" : "LPUSH"),
                                                 key->name};
    struct step steps[PUSH_POSITIONS];

    for (uint64_t number = 0; number < count;) {
        uint32_t size = 0;

        for (; size < PUSH_POSITIONS && number < count; size++, number++) {
            steps[size] = step_of(stamp, number, is_back);
            words[2 + size] = (struct gf_bytes){(const char *)&steps[size], sizeof(steps[size])};
            if (ids)
                gf_site_put_id(ids, GF_SITE_ELEMENT, words[2 + size]);
        }
        (void)key->run(key, GF_SITE_ORDER, words, 2 + size); /* `run` deals with a lack of memory */
    }
}

void gf_site_order_clear(struct gf_site_key *key)
{
    if (gf_site_find(key, GF_SITE_ORDER))
        gf_site_run_plain(key, GF_SITE_ORDER, "DEL");
}

static bool are_positions(const struct gf_object *order)
{
    struct gf_list_value list;
    struct gf_element element;

    gf_list_open((struct gf_place){0}, (struct gf_object *)order, &list);
    for (uint32_t number = 0; number < gf_list_runs(&list); number++) {
        const struct gf_run *run = gf_list_run(&list, number);

        for (uint32_t i = 0, offset = run->begin; i < run->count; i++) {
            offset = gf_run_get(run, offset, &element);
            if (!gf_site_order_is_position(gf_element_text(&element)))
                return false;
        }
    }
    return true;
}

void gf_site_order_restore(struct gf_site_key *key, struct gf_bytes payload)
{
    (void)GF_SITE_RUN(key, GF_SITE_ORDER, "RESTORE", GF_BYTES("0"), payload, GF_BYTES("REPLACE"));
    if (!are_positions(gf_site_find(key, GF_SITE_ORDER)))
        gf_site_order_clear(key);
}

void gf_site_order_fill(struct gf_site_key *key, uint64_t length, uint64_t stamp)
{
    gf_site_order_clear(key);
    positions_push(key, length, stamp, true, NULL);
}

void gf_site_order_prepare(struct gf_site_key *key, uint64_t length)
{
    if (gf_site_order_length(gf_site_find(key, GF_SITE_ORDER)) != length)
        gf_site_order_fill(key, length, 0);
}

void gf_site_order_name(struct gf_site_key *key, struct gf_site_order_span span, struct gf_buf *ids)
{
    const struct gf_object *order = gf_site_find(key, GF_SITE_ORDER);
    char text[GF_SITE_TEXT_MAX];

    for (uint64_t i = 0; i < span.count; i++)
        gf_site_put_id(ids, GF_SITE_ELEMENT, gf_site_order_element(order, span.index + i, text));
}

void gf_site_order_drop(struct gf_site_key *key, struct gf_site_order_span span, struct gf_buf *ids)
{
    char text[GF_I64_TEXT_MAX];

    gf_site_order_name(key, span, ids);
    if (span.count == 1)
        list_remove(key, GF_SITE_ORDER, span.index);
    else if (span.count > 1 && span.index == 0)
        (void)GF_SITE_RUN(key, GF_SITE_ORDER, "LTRIM", gf_bytes_of_u64(text, span.count),
                          GF_BYTES("-1"));
    else if (span.count > 1) /* it reaches the end */
        (void)GF_SITE_RUN(key, GF_SITE_ORDER, "LTRIM", GF_BYTES("0"),
                          gf_bytes_of_u64(text, span.index - 1));
}

/* A whole list can come before the stamps of its latest elements. */
static void stamp_pass(struct gf_site_key *key, uint64_t index, uint64_t *stamp)
{
    char text[GF_SITE_TEXT_MAX];
    uint64_t other =
        gf_site_order_stamp(gf_site_order_element(gf_site_find(key, GF_SITE_ORDER), index, text));

    if (other >= *stamp && other < gf_stamp_at(key->now_ms + GF_SITE_AHEAD_MS))
        *stamp = gf_stamp_after(other, key->site);
}

/* Bytes of `before` that a position in front of `next` keeps. *ret_is_last: `next` lacks them. */
static size_t kept_size(struct gf_bytes before, struct gf_bytes next, bool *ret_is_last)
{
    size_t size = GF_SITE_ORDER_STEP_SIZE;

    while (size < before.size &&
           gf_bytes_equal(gf_text_head(before, size), gf_text_head(next, size)))
        size += GF_SITE_ORDER_STEP_SIZE;
    *ret_is_last = !gf_bytes_equal(gf_text_head(before, size), gf_text_head(next, size));
    return size;
}

bool gf_site_order_add(struct gf_site_key *key, struct gf_site_order_span span, uint64_t *stamp,
                       struct gf_buf *ids)
{
    const struct gf_object *order = gf_site_find(key, GF_SITE_ORDER);
    uint64_t length = gf_site_order_length(order);
    char text[GF_SITE_TEXT_MAX], next_text[GF_SITE_TEXT_MAX];
    struct gf_bytes position;
    struct step step;
    bool is_last;

    if (span.index > 0)
        stamp_pass(key, span.index - 1, stamp);
    if (span.index < length)
        stamp_pass(key, span.index, stamp);
    if (span.index == 0 || span.index == length) {
        positions_push(key, span.count, *stamp, span.index > 0 || span.is_back, ids);
        return true;
    }
    GF_ASSERT(span.count == 1);
    position = gf_site_order_element(order, span.index - 1, text);
    position.size =
        kept_size(position, gf_site_order_element(order, span.index, next_text), &is_last);
    if (position.size + sizeof(step) > GF_SITE_ORDER_SIZE_MAX)
        return false;
    step = step_of(*stamp, 0, is_last);
    memcpy(text + position.size, &step, sizeof(step));
    position.size += sizeof(step);
    gf_site_put_id(ids, GF_SITE_ELEMENT, position);
    return list_insert(key, GF_SITE_ORDER, span.index, position);
}

/* ---- both ---- */

bool gf_site_order_set(struct gf_site_key *key, struct gf_bytes position, struct gf_bytes element)
{
    uint64_t length = gf_site_order_length(gf_site_find(key, GF_SITE_DATA)), index;
    char text[GF_I64_TEXT_MAX];

    if (gf_site_order_find(key, length, position, &index))
        return gf_site_reply_is_ok(
            GF_SITE_RUN(key, GF_SITE_DATA, "LSET", gf_bytes_of_u64(text, index), element));
    gf_site_order_prepare(key, length);
    return list_insert(key, GF_SITE_DATA, index, element) &&
           list_insert(key, GF_SITE_ORDER, index, position);
}

void gf_site_order_remove(struct gf_site_key *key, struct gf_bytes position)
{
    uint64_t length = gf_site_order_length(gf_site_find(key, GF_SITE_DATA)), index;

    if (!gf_site_order_find(key, length, position, &index))
        return;
    gf_site_order_prepare(key, length);
    list_remove(key, GF_SITE_DATA, index);
    list_remove(key, GF_SITE_ORDER, index);
}
