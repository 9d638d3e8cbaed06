/* SORT's items: the elements are copied, given weights and sorted. */
#include <ctype.h>
#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "modules/keys/sort.h"
#include "modules/lists/lists.h"
#include "modules/sets/sets.h"
#include "modules/zsets/zsets.h"

/* ---- collecting ----------------------------------------------------------------------------- */

#define CHUNK_STEPS 32u    /* of gf_pace_step: a chunk of texts comes or goes */
#define TEXTS_SIZE 131072u /* bytes of a chunk of texts */
#define TEXTS_SIZE_FIRST 512u

/* A chunk of texts. One that is longer than a chunk has one to itself. */
struct gf_sort_text {
    struct gf_sort_text *next;
    size_t used;
    size_t size;
    char bytes[];
};

void gf_sort_items_deinit(struct gf_sort_items *items)
{
    struct gf_sort_text *chunk;

    gf_rows_deinit(&items->rows, items->pace);
    while ((chunk = items->texts) != NULL) {
        items->texts = chunk->next;
        gf_free(GF_MEMORY_OTHER, chunk);
        gf_pace_step(items->pace, CHUNK_STEPS);
    }
    gf_free(GF_MEMORY_OTHER, items->room);
}

/* A chunk in front of the others, with room for `size` bytes. */
static bool texts_extend(struct gf_sort_items *items, size_t size)
{
    size_t room = items->texts == NULL ? TEXTS_SIZE_FIRST : 4 * items->texts->size;
    struct gf_sort_text *chunk;

    room = room > TEXTS_SIZE ? TEXTS_SIZE : room;
    room = room < size ? size : room;
    chunk = gf_alloc_try(GF_MEMORY_OTHER, sizeof(*chunk) + room);
    if (chunk == NULL)
        return false;
    chunk->next = items->texts;
    chunk->used = 0;
    chunk->size = room;
    items->texts = chunk;
    gf_pace_step(items->pace, CHUNK_STEPS);
    return true;
}

/* Copies a text; false when there is no memory. */
static bool text_add(struct gf_sort_items *items, struct gf_bytes text, struct gf_bytes *ret_copy)
{
    char *copy;

    if ((items->texts == NULL || items->texts->size - items->texts->used < text.size) &&
        !texts_extend(items, text.size))
        return false;
    copy = items->texts->bytes + items->texts->used;
    if (text.size > 0)
        memcpy(copy, text.data, text.size);
    items->texts->used += text.size;
    *ret_copy = (struct gf_bytes){.data = copy, .size = text.size};
    return true;
}

bool gf_sort_items_add(struct gf_sort_items *items, struct gf_bytes text)
{
    struct gf_sort_item *item = gf_rows_add(&items->rows);

    if (item == NULL || !text_add(items, text, &item->text))
        return false;
    items->longest = text.size > items->longest ? text.size : items->longest;
    gf_pace_step(items->pace, 1 + (uint32_t)(text.size / 512));
    return true;
}

/* ---- out of collections --------------------------------------------------------------------- */

/* The range of LIMIT in so many elements, as Redis cuts it. */
static void range_of(const struct gf_sort_order *order, uint64_t total, uint64_t *ret_first,
                     uint64_t *ret_count)
{
    uint64_t first = order->limit_start < 0 ? 0 : (uint64_t)order->limit_start;
    uint64_t left;

    if (first > total)
        first = total;
    left = total - first;
    if (order->limit_count >= 0 && (uint64_t)order->limit_count < left)
        left = (uint64_t)order->limit_count;
    *ret_first = first;
    *ret_count = left;
}

static bool load_set(struct gf_exec *x, struct gf_object *object, struct gf_sort_items *items)
{
    char text[GF_PACKED_TEXT_MAX];
    struct gf_packed_view member;
    struct gf_set_walk walk;

    gf_set_walk_init(&walk, object, x);
    while (gf_set_walk_next(&walk, &member)) {
        if (!gf_sort_items_add(items, gf_packed_text(&member, text)))
            return false;
    }
    return true;
}

/* What is to be sorted. */
struct collection {
    struct gf_object *object; /* or NULL: nothing, as a set */
    enum gf_type_id type;
    uint64_t count;
    struct gf_list_value list; /* of a list */
};

/* Elements of one run from the first-th on. */
static bool load_run(const struct gf_run *run, uint64_t first, uint64_t count,
                     struct gf_sort_items *items)
{
    uint32_t offset = gf_run_seek(run, (uint32_t)first);
    struct gf_element element;

    while (count-- > 0) {
        offset = gf_run_get(run, offset, &element);
        if (!gf_sort_items_add(items, gf_element_text(&element)))
            return false;
    }
    return true;
}

static bool load_list(const struct gf_list_value *list, uint64_t first, uint64_t count,
                      struct gf_sort_items *items)
{
    for (uint32_t number = 0; count > 0 && number < gf_list_runs(list); number++) {
        const struct gf_run *run = gf_list_run(list, number);
        uint64_t here = 0;

        if (first < run->count) {
            here = run->count - first < count ? run->count - first : count;
            if (!load_run(run, first, here, items))
                return false;
        }
        first -= first < run->count ? first : run->count;
        count -= here;
    }
    return true;
}

static void reverse_items(struct gf_sort_items *items)
{
    uint64_t count = items->rows.count;

    for (uint64_t i = 0; i < count / 2; i++) {
        struct gf_sort_item *front = gf_rows_at(&items->rows, i);
        struct gf_sort_item *back = gf_rows_at(&items->rows, count - 1 - i);
        struct gf_sort_item item = *front;

        *front = *back;
        *back = item;
        gf_pace_step(items->pace, 1);
    }
}

static bool load_zset(struct gf_object *object, uint64_t first, uint64_t count,
                      struct gf_sort_items *items)
{
    struct gf_zset zset = gf_zset_of(object);
    struct gf_order_pair pair;
    struct gf_zset_walk walk;

    gf_zset_walk_init(&walk, &zset, first, count, false);
    while (gf_zset_walk_next(&walk, &pair)) {
        if (!gf_sort_items_add(items, pair.member))
            return false;
    }
    return true;
}

/* A range of a list or sorted set, counted from its beginning; or from its end, and backwards. */
static bool load_range(const struct collection *collection, uint64_t first, uint64_t count,
                       bool backwards, struct gf_sort_items *items)
{
    if (backwards)
        first = collection->count - first - count;
    if (collection->type == GF_TYPE_LIST ? !load_list(&collection->list, first, count, items)
                                         : !load_zset(collection->object, first, count, items))
        return false;
    if (backwards)
        reverse_items(items);
    return true;
}

static void collection_open(struct gf_object *object, uint64_t now_ms,
                            struct collection *ret_collection)
{
    ret_collection->object = object;
    ret_collection->type = object != NULL ? gf_object_type(object) : GF_TYPE_SET;
    if (ret_collection->type == GF_TYPE_LIST) {
        gf_list_open((struct gf_place){0}, object, &ret_collection->list);
        ret_collection->count = gf_list_count(&ret_collection->list);
    } else if (ret_collection->type == GF_TYPE_ZSET) {
        ret_collection->count = gf_zset_count_of(object);
    } else {
        ret_collection->count = gf_set_count(object, now_ms);
    }
}

bool gf_sort_items_load(struct gf_exec *x, struct gf_object *object,
                        const struct gf_sort_order *order, struct gf_sort_items *items,
                        uint64_t *ret_first, uint64_t *ret_count)
{
    struct collection collection;

    items->pace = &x->pace;
    items->rows.size = sizeof(struct gf_sort_item);
    collection_open(object, x->now_ms, &collection);
    range_of(order, collection.count, ret_first, ret_count);
    if (collection.type == GF_TYPE_SET)
        return load_set(x, object, items);
    if (!order->unsorted) /* all of them: even those that are not wanted must be numbers */
        return load_range(&collection, 0, collection.count, false, items);
    if (!load_range(&collection, *ret_first, *ret_count, order->descending, items))
        return false;
    *ret_first = 0;
    return true;
}

/* ---- weights -------------------------------------------------------------------------------- */

/* A weight as strtod reads it: spaces in front are fine, a zero byte ends it, nothing is 0. */
static bool score_of(struct gf_bytes text, double *ret_score)
{
    const char *zero = text.size > 0 ? memchr(text.data, '\0', text.size) : NULL;

    if (zero != NULL)
        text.size = (size_t)(zero - text.data);
    *ret_score = 0;
    if (text.size == 0)
        return true;
    while (text.size > 0 && isspace((unsigned char)text.data[0])) {
        text.data++;
        text.size--;
    }
    return text.size > 0 && gf_bytes_parse_double(text, ret_score);
}

/* What one element weighs by its own text, or by a value that stands elsewhere. */
static enum gf_sort_result weigh(struct gf_exec *x, struct gf_sort_items *items,
                                 struct gf_sort_item *item, const struct gf_sort_order *order)
{
    struct gf_sort_value value = {.found = true, .bytes = item->text};

    if (order->by.size > 0)
        gf_sort_value_find(x, order->by, item->text, items->room, &value);
    if (!order->alpha) {
        item->score = 0;
        return !value.found || score_of(value.bytes, &item->score) ? GF_SORT_OK
                                                                   : GF_SORT_NOT_NUMBERS;
    }
    item->weight = value.found ? value.bytes : (struct gf_bytes){0};
    return !value.found || order->by.size == 0 || text_add(items, value.bytes, &item->weight)
               ? GF_SORT_OK
               : GF_SORT_NO_MEMORY;
}

/* ---- order ---------------------------------------------------------------------------------- */

static int scores_compare(const struct gf_sort_item *a, const struct gf_sort_item *b)
{
    if (a->score != b->score)
        return a->score < b->score ? -1 : 1;
    return gf_bytes_compare(a->text, b->text);
}

static int weights_compare(const struct gf_sort_item *a, const struct gf_sort_item *b)
{
    if (a->weight.data == NULL || b->weight.data == NULL)
        return (a->weight.data != NULL) - (b->weight.data != NULL);
    return gf_bytes_compare(a->weight, b->weight);
}

static int items_compare(const void *context, const void *a, const void *b)
{
    const struct gf_sort_order *order = context;
    int result = order->alpha ? weights_compare(a, b) : scores_compare(a, b);

    return order->descending ? -result : result;
}

enum gf_sort_result gf_sort_items_sort(struct gf_exec *x, struct gf_sort_items *items,
                                       const struct gf_sort_order *order)
{
    enum gf_sort_result result = GF_SORT_OK;

    for (uint64_t i = 0; i < items->rows.count; i++) {
        enum gf_sort_result one = weigh(x, items, gf_rows_at(&items->rows, i), order);

        if (one == GF_SORT_NO_MEMORY)
            return one;
        if (one != GF_SORT_OK)
            result = one;
        gf_exec_pause(x, 1);
    }
    if (result == GF_SORT_OK && !gf_rows_sort(&items->rows, items_compare, order, items->pace))
        result = GF_SORT_NO_MEMORY;
    return result;
}
