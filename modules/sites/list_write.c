/* Tells from a list command's words which elements it adds, changes and removes.
 *
 * gf_site_write.cells has its *edits*, in their order: each is an enum edit, an index and a count.
 */
#include "modules/lists/lists.h"
#include "modules/sites/effect.h"
#include "modules/sites/marks_write.h"
#include "modules/sites/order.h"

#define COUNTED_MOVE_WORDS 8 /* LMOVEM a b LEFT LEFT COUNT 2 OBO */

enum edit { EDIT_DROP, EDIT_ADD, EDIT_APPEND, EDIT_CHANGE };

struct plan {
    struct gf_site_key *key;
    struct gf_site_write *write;
    const struct gf_object *list; /* or NULL */
    uint64_t length;              /* after the edits so far */
};

static void edit_add(struct plan *plan, enum edit edit, uint64_t index, uint64_t count)
{
    gf_site_put_u64(&plan->write->cells, edit);
    gf_site_put_u64(&plan->write->cells, index);
    gf_site_put_u64(&plan->write->cells, count);
    if (edit != EDIT_CHANGE)
        plan->length += edit == EDIT_DROP ? -count : count;
}

static void end_push(struct plan *plan, bool is_front, uint64_t count)
{
    edit_add(plan, is_front ? EDIT_ADD : EDIT_APPEND, is_front ? 0 : plan->length, count);
}

static void end_pop(struct plan *plan, bool is_front, int64_t wanted)
{
    uint64_t count = (uint64_t)wanted < plan->length ? (uint64_t)wanted : plan->length;

    edit_add(plan, EDIT_DROP, is_front ? 0 : plan->length - count, count);
}

static bool word_is_left(const struct plan *plan, uint64_t at)
{
    return gf_bytes_is(gf_site_word(plan->write, at), "LEFT");
}

/* ---- the commands ---- */

static void plan_push(struct plan *plan)
{
    end_push(plan, plan->write->row->name[0] == 'L', plan->write->count - 2);
}

static void plan_pop(struct plan *plan)
{
    const struct gf_site_write *write = plan->write;
    bool blocks = write->row->flags & GF_BLOCKING;

    end_pop(plan, write->row->name[blocks] == 'L', blocks ? 1 : gf_site_word_number(write, 2, 1));
}

static void plan_mpop(struct plan *plan)
{
    uint64_t at = plan->write->row->flags & GF_BLOCKING ? 2 : 1;

    at += (uint64_t)gf_site_word_number(plan->write, at, 0) + 1;
    end_pop(plan, word_is_left(plan, at), gf_site_word_number(plan->write, at + 2, 1));
}

uint64_t gf_site_list_moved(const struct gf_site_write *write, const struct gf_object *source)
{
    uint64_t wanted, length;

    if (write->count < COUNTED_MOVE_WORDS)
        return 1;
    wanted = (uint64_t)gf_site_word_number(write, write->count - 2, 0);
    length = gf_site_order_length(source);
    return wanted < length ? wanted : length;
}

static void plan_move(struct plan *plan)
{
    const struct gf_site_write *write = plan->write;
    bool names_ends = strstr(write->row->name, "MOVE") != NULL;
    bool is_source = gf_bytes_equal(write->words[1], plan->key->name);
    uint64_t count = gf_site_list_moved(write, is_source ? plan->list : write->source);

    if (is_source)
        end_pop(plan, names_ends && word_is_left(plan, 3), (int64_t)count);
    if (gf_bytes_equal(write->words[2], plan->key->name))
        end_push(plan, !names_ends || word_is_left(plan, 4), count);
}

static int64_t index_of(const struct plan *plan, uint32_t at)
{
    int64_t index = gf_site_word_number(plan->write, at, 0);

    return index < 0 ? index + (int64_t)plan->length : index;
}

static void plan_trim(struct plan *plan)
{
    int64_t first = index_of(plan, 2), last = index_of(plan, 3), length = (int64_t)plan->length;

    if (last < length)
        end_pop(plan, false, last < 0 ? length : length - 1 - last);
    if (first > 0)
        end_pop(plan, true, first);
}

static void plan_set(struct plan *plan)
{
    uint64_t index = (uint64_t)index_of(plan, 2);

    edit_add(plan, EDIT_CHANGE, index, index < plan->length);
}

/* The indexes of the first `count` elements with this text; of all for UINT64_MAX. */
static struct gf_buf matches_find(const struct plan *plan, struct gf_bytes text, uint64_t count)
{
    struct gf_item item = gf_item_of(text);
    struct gf_list_value list;
    struct gf_element element;
    struct gf_buf found = {0};
    uint64_t index = 0;

    gf_list_open((struct gf_place){0}, (struct gf_object *)plan->list, &list);
    for (uint32_t number = 0; number < gf_list_runs(&list) && count > 0; number++) {
        const struct gf_run *run = gf_list_run(&list, number);

        for (uint32_t i = 0, offset = run->begin; i < run->count && count > 0; i++, index++) {
            offset = gf_run_get(run, offset, &element);
            if (!gf_list_element_is(&element, &item))
                continue;
            gf_buf_add(&found, (struct gf_bytes){(const char *)&index, sizeof(index)});
            count--;
        }
    }
    return found;
}

static uint64_t match_at(const struct gf_buf *found, uint64_t number)
{
    uint64_t index;

    memcpy(&index, found->data + number * sizeof(index), sizeof(index));
    return index;
}

static void plan_insert(struct plan *plan)
{
    struct gf_buf found = matches_find(plan, plan->write->words[3], 1);

    if (found.size > 0)
        edit_add(plan, EDIT_ADD, match_at(&found, 0) + gf_bytes_is(plan->write->words[2], "AFTER"),
                 1);
    gf_buf_deinit(&found);
}

/* From the back, so that the indexes hold. */
static void plan_remove(struct plan *plan)
{
    int64_t wanted = gf_site_word_number(plan->write, 2, 0);
    struct gf_buf found =
        matches_find(plan, plan->write->words[3], wanted > 0 ? (uint64_t)wanted : UINT64_MAX);
    uint64_t left = wanted < 0 ? 0 - (uint64_t)wanted : UINT64_MAX;

    for (uint64_t i = found.size / sizeof(uint64_t); i > 0 && left > 0; i--, left--)
        edit_add(plan, EDIT_DROP, match_at(&found, i - 1), 1);
    gf_buf_deinit(&found);
}

struct verb {
    const char *name;
    void (*plan)(struct plan *plan);
};

/* Sorted by name. */
static const struct verb verbs[] = {
    {.name = "BLMOVE", .plan = plan_move},    {.name = "BLMOVEM", .plan = plan_move},
    {.name = "BLMPOP", .plan = plan_mpop},    {.name = "BLPOP", .plan = plan_pop},
    {.name = "BRPOP", .plan = plan_pop},      {.name = "BRPOPLPUSH", .plan = plan_move},
    {.name = "LINSERT", .plan = plan_insert}, {.name = "LMOVE", .plan = plan_move},
    {.name = "LMOVEM", .plan = plan_move},    {.name = "LMPOP", .plan = plan_mpop},
    {.name = "LPOP", .plan = plan_pop},       {.name = "LPUSH", .plan = plan_push},
    {.name = "LPUSHX", .plan = plan_push},    {.name = "LREM", .plan = plan_remove},
    {.name = "LSET", .plan = plan_set},       {.name = "LTRIM", .plan = plan_trim},
    {.name = "RPOP", .plan = plan_pop},       {.name = "RPOPLPUSH", .plan = plan_move},
    {.name = "RPUSH", .plan = plan_push},     {.name = "RPUSHX", .plan = plan_push},
};

/* `number` is the length that the list will have. */
void gf_site_list_prepare(struct gf_site_key *key, struct gf_site_write *write)
{
    const struct verb *verb = gf_site_write_lookup(write, verbs, GF_COUNT(verbs), sizeof(*verb));
    struct plan plan = {.key = key, .write = write, .list = gf_site_find(key, GF_SITE_DATA)};

    write->length = plan.length = gf_site_order_length(plan.list);
    if (!verb || (plan.list && plan.length == 0))
        return;
    verb->plan(&plan);
    write->number = (int64_t)plan.length;
    write->marks = GF_SITE_ELEMENT;
}

bool gf_site_list_follow(struct gf_site_hint *hint, const struct gf_site_write *write,
                         struct gf_buf *ids)
{
    struct gf_loader edits = gf_site_loader(gf_site_bytes(&write->cells));
    struct gf_site_key *key = hint->key;

    if (gf_site_order_length(gf_site_find(key, GF_SITE_DATA)) != (uint64_t)write->number)
        return false;
    gf_site_order_prepare(key, write->length);
    while (gf_loader_left(&edits) > 0) {
        enum edit edit = (enum edit)gf_load_u64(&edits);
        struct gf_site_order_span span = {.index = gf_load_u64(&edits),
                                          .is_back = edit == EDIT_APPEND};

        span.count = gf_load_u64(&edits);
        if (edit == EDIT_DROP)
            gf_site_order_drop(key, span, ids);
        else if (edit == EDIT_CHANGE)
            gf_site_order_name(key, span, ids);
        else if (!gf_site_order_add(key, span, &hint->head.top, ids))
            return false;
    }
    return true;
}
