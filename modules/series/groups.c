/* See groups.h. The values of one time are reduced in the order of their keys. */
#include "modules/series/groups.h"

#include <math.h>

#include "core/alloc.h"
#include "core/error.h"
#include "core/text.h"
#include "modules/series/answer.h"
#include "modules/series/sorting.h"

struct member {
    struct gf_bytes value; /* of the label */
    const struct gf_fetched *series;
};

struct grouping {
    struct gf_exec *x;
    const struct gf_series_request *request;
    struct member *members;
    const void **order; /* of the members */
    size_t count;
    const void **cells;         /* room to sort the rows of any group */
    struct gf_series_rows rows; /* room for its result */
};

static const struct member *member_at(const struct grouping *g, size_t index)
{
    return g->order[index];
}

static bool value_precedes(const void *a, const void *b)
{
    return gf_bytes_compare(((const struct member *)a)->value, ((const struct member *)b)->value) <
           0;
}

static bool is_earlier(const void *a, const void *b)
{
    return ((const union gf_cell *)a)->time_ms < ((const union gf_cell *)b)->time_ms;
}

static bool is_later(const void *a, const void *b)
{
    return is_earlier(b, a);
}

static size_t group_end(const struct grouping *g, size_t first)
{
    size_t end = first + 1;

    while (end < g->count && !value_precedes(g->order[first], g->order[end]))
        end++;
    return end;
}

static double reduced(const struct gf_tally *tally, enum gf_aggregator reducer)
{
    return reducer == GF_AGGREGATOR_SUM && tally->count == 0 ? (double)NAN
                                                             : gf_tally_value(tally, reducer);
}

static void group_reduce(struct grouping *g, size_t first, size_t end)
{
    const struct gf_range *range = &g->request->range;
    size_t count = 0;

    for (; first < end; first++) {
        const struct gf_series_rows *rows = &member_at(g, first)->series->rows;

        for (size_t i = 0; i < gf_series_rows_count(rows); i++)
            g->cells[count++] = gf_series_row(rows, i);
        gf_exec_pause(g->x, 1 + (uint32_t)(gf_series_rows_count(rows) / 16));
    }
    gf_series_sort(g->cells, count, range->is_reversed ? is_later : is_earlier, &g->x->pace);
    g->rows.cells.size = 0;
    for (size_t at = 0; at < count && gf_series_rows_count(&g->rows) < range->count_max;) {
        struct gf_sample sample = *(const struct gf_sample *)g->cells[at];
        struct gf_tally tally = {0};

        for (; at < count && ((const union gf_cell *)g->cells[at])->time_ms == sample.time_ms;
             at++) {
            gf_tally_add_fully(&tally, *(const struct gf_sample *)g->cells[at]);
            gf_exec_pause(g->x, 1);
        }
        sample.value = reduced(&tally, g->request->reducer);
        gf_buf_add(&g->rows.cells, (struct gf_bytes){(const char *)&sample, sizeof(sample)});
    }
}

/* RESP2 has the reducer and the sources among the labels. */
static void labels_reply(const struct grouping *g, size_t first, size_t end)
{
    const struct gf_series_request *request = g->request;
    struct gf_reply *reply = g->x->reply;
    struct gf_series_label own[] = {
        {*request->group, member_at(g, first)->value},
        {GF_BYTES("__reducer__"), gf_bytes_of(gf_aggregator_name(request->reducer))},
        {GF_BYTES("__source__"), {0}},
    };
    uint32_t own_count = reply->resp == 2 ? GF_COUNT(own) : 1;
    struct gf_buf sources = {0};

    for (size_t i = first;
         i < end && own_count > 1 && (request->wants_labels || request->selected.all); i++) {
        gf_buf_add_text(&sources, i > first ? "," : "");
        gf_buf_add(&sources, member_at(g, i)->series->key);
    }
    own[2].value = gf_buf_bytes(&sources);
    gf_series_reply_entries(reply, request->wants_labels ? own_count : request->selected.count);
    for (uint32_t i = 0; request->wants_labels && i < own_count; i++)
        gf_series_reply_label(reply, own[i].name, own[i].value);
    for (uint32_t i = 0; i < request->selected.count; i++) {
        uint32_t at = 0;

        while (at < own_count && !gf_bytes_equal(own[at].name, request->selected.all[i]))
            at++;
        gf_series_reply_label(reply, request->selected.all[i],
                              at < own_count ? own[at].value : GF_BYTES(""));
    }
    gf_buf_deinit(&sources);
}

static void origin_reply(const struct grouping *g, size_t first, size_t end)
{
    struct gf_reply *reply = g->x->reply;

    gf_reply_map(reply, 1);
    gf_reply_bulk_text(reply, "reducers");
    gf_reply_array(reply, 1);
    gf_reply_bulk_text(reply, gf_aggregator_name(g->request->reducer));
    gf_reply_map(reply, 1);
    gf_reply_bulk_text(reply, "sources");
    gf_reply_array(reply, end - first);
    for (; first < end; first++) {
        gf_reply_bulk(reply, member_at(g, first)->series->key);
        gf_exec_pause(g->x, 1);
    }
}

static void groups_reply(struct grouping *g)
{
    struct gf_reply *reply = g->x->reply;
    struct gf_buf name = {0};
    uint64_t count = 0;

    gf_series_sort(g->order, g->count, value_precedes, &g->x->pace);
    for (size_t first = 0; first < g->count; first = group_end(g, first))
        count++;
    gf_series_reply_entries(reply, count);
    for (size_t first = 0, end; first < g->count; first = end, name.size = 0) {
        end = group_end(g, first);
        gf_buf_add(&name, *g->request->group);
        gf_buf_add_text(&name, "=");
        gf_buf_add(&name, member_at(g, first)->value);
        gf_series_reply_entry(reply, gf_buf_bytes(&name), reply->resp == 3 ? 4 : 2);
        labels_reply(g, first, end);
        if (reply->resp == 3)
            origin_reply(g, first, end);
        group_reduce(g, first, end);
        gf_series_reply_rows(g->x, &g->rows);
    }
    gf_buf_deinit(&name);
}

/* Returns the count of their rows. */
static size_t members_list(struct grouping *g, const struct gf_found *found)
{
    size_t rows_count = 0;

    for (const struct gf_fetched *it = found->all; it < found->all + found->count; it++) {
        struct gf_bytes value = gf_series_label_find(it->head.labels, *g->request->group);

        gf_exec_pause(g->x, 1);
        if (it->status != GF_PEEK_FOUND || value.size == 0)
            continue;
        g->members[g->count] = (struct member){value, it};
        g->order[g->count] = &g->members[g->count];
        g->count++;
        rows_count += gf_series_rows_count(&it->rows);
    }
    return rows_count;
}

void gf_series_reply_groups(struct gf_exec *x, const struct gf_series_request *request,
                            const struct gf_found *found)
{
    struct grouping g = {.x = x, .request = request, .rows.width = 2};
    size_t rows_count = 0;

    g.members = gf_alloc_try(GF_MEMORY_OTHER, found->count * sizeof(*g.members));
    g.order = (const void **)gf_alloc_try(GF_MEMORY_OTHER, 2 * found->count * sizeof(*g.order));
    if (g.members && g.order) {
        rows_count = members_list(&g, found);
        g.cells = (const void **)gf_alloc_try(GF_MEMORY_OTHER, 2 * rows_count * sizeof(*g.cells));
    }
    if (g.cells &&
        gf_buf_try_reserve(&g.rows.cells, rows_count * sizeof(struct gf_sample)) == GF_OK)
        groups_reply(&g);
    else
        gf_reply_error(x->reply, GF_MSG_OOM);
    gf_free(GF_MEMORY_OTHER, g.members);
    gf_free(GF_MEMORY_OTHER, (void *)g.order);
    gf_free(GF_MEMORY_OTHER, (void *)g.cells);
    gf_buf_deinit(&g.rows.cells);
}
