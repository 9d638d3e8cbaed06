/* The commands that find series by their labels. */
#include "core/alloc.h"
#include "core/error.h"
#include "modules/series/answer.h"
#include "modules/series/filter.h"
#include "modules/series/groups.h"
#include "modules/series/sorting.h"

#define NOT_ALL_READABLE                                                                           \
    GF_SERIES_ERROR(                                                                               \
        "current user doesn't have read permission to one or more keys that match the "            \
        "specified filter")

/* ---- TS.QUERYINDEX, TS.QUERYLABELS ----------------------------------------------------------- */

static struct gf_series_words rest_of(const struct gf_args *args)
{
    return (struct gf_series_words){args->words + args->index, gf_args_left(args)};
}

static void queryindex(struct gf_exec *x)
{
    struct gf_series_words filter = rest_of(x->args);
    struct gf_found found = {0};

    if (gf_series_refuse(x, gf_filter_check(filter.all, filter.count)) || !gf_series_calls(x))
        return;
    if (gf_series_find_all(gf_calls_of(x), filter, &found)) {
        gf_reply_set(x->reply, found.count);
        for (size_t i = 0; i < found.count; i++) {
            gf_reply_bulk(x->reply, found.all[i].key);
            gf_exec_pause(x, 1);
        }
    }
    gf_found_deinit(&found, &x->pace);
}

static bool text_precedes(const void *a, const void *b)
{
    return gf_bytes_compare(*(const struct gf_bytes *)a, *(const struct gf_bytes *)b) < 0;
}

/* The values of one label; with NULL, the names of all. Returns false: there is no memory. */
static bool texts_list(struct gf_exec *x, const struct gf_found *found, const struct gf_bytes *name,
                       struct gf_buf *texts)
{
    for (size_t i = 0; i < found->count; i++) {
        struct gf_bytes rest = found->all[i].head.labels;

        for (struct gf_series_label label; gf_series_label_next(&rest, &label);) {
            const struct gf_bytes *text = name ? &label.value : &label.name;

            if ((!name || gf_bytes_equal(label.name, *name)) &&
                gf_buf_append(texts, (struct gf_bytes){(const char *)text, sizeof(*text)}) != GF_OK)
                return false;
            gf_exec_pause(x, 1);
        }
    }
    return true;
}

static void distinct_reply(struct gf_exec *x, const void **order, size_t count)
{
    struct gf_reply_open open = gf_reply_set_open(x->reply);
    uint64_t distinct_count = 0;

    gf_series_sort(order, count, text_precedes, &x->pace);
    for (size_t i = 0; i < count; i++) {
        gf_exec_pause(x, 1);
        if (i > 0 && !text_precedes(order[i - 1], order[i]))
            continue;
        gf_reply_bulk(x->reply, *(const struct gf_bytes *)order[i]);
        distinct_count++;
    }
    gf_reply_close(x->reply, open, distinct_count);
}

static void texts_reply(struct gf_exec *x, const struct gf_found *found,
                        const struct gf_bytes *name)
{
    struct gf_buf texts = {0};
    bool has_room = texts_list(x, found, name, &texts);
    size_t count = texts.size / sizeof(struct gf_bytes);
    const void **order = (const void **)gf_alloc_try(GF_MEMORY_OTHER, 2 * count * sizeof(*order));

    for (size_t i = 0; order && i < count; i++)
        order[i] = texts.data + i * sizeof(struct gf_bytes);
    if (has_room && order)
        distinct_reply(x, order, count);
    else
        gf_reply_error(x->reply, GF_MSG_OOM);
    gf_free(GF_MEMORY_OTHER, (void *)order);
    gf_buf_deinit(&texts);
}

static void querylabels(struct gf_exec *x)
{
    const struct gf_bytes *name = NULL;
    struct gf_found found = {0};
    const char *error = NULL;

    if (gf_args_left(x->args) > 1 && gf_args_skip_if(x->args, "VALUES"))
        name = &x->args->words[x->args->index++];
    else if (!gf_args_skip_if(x->args, "LABELS"))
        error = GF_SERIES_BAD_WORDS;
    if (!error && gf_args_left(x->args) > 0)
        error = gf_args_skip_if(x->args, "FILTER")
                    ? gf_filter_check(rest_of(x->args).all, gf_args_left(x->args))
                    : GF_SERIES_BAD_WORDS;
    if (gf_series_refuse(x, error) || !gf_series_calls(x))
        return;
    if (gf_series_find_all(gf_calls_of(x), rest_of(x->args), &found))
        texts_reply(x, &found, name);
    gf_found_deinit(&found, &x->pace);
}

/* ---- TS.MGET, TS.MRANGE, TS.MREVRANGE -------------------------------------------------------- */

static void labels_reply(struct gf_exec *x, const struct gf_series_request *request,
                         struct gf_bytes labels)
{
    if (request->wants_labels) {
        gf_series_reply_labels(x, labels);
        return;
    }
    gf_series_reply_entries(x->reply, request->selected.count);
    for (uint32_t i = 0; i < request->selected.count; i++) {
        gf_series_reply_label(x->reply, request->selected.all[i],
                              gf_series_label_find(labels, request->selected.all[i]));
        gf_exec_pause(x, 1);
    }
}

static void aggregators_reply(struct gf_reply *reply,
                              const struct gf_range_aggregators *aggregators)
{
    gf_reply_map(reply, 1);
    gf_reply_bulk_text(reply, "aggregators");
    gf_reply_array(reply, aggregators->count);
    for (uint32_t i = 0; i < aggregators->count; i++)
        gf_reply_bulk_text(reply, gf_aggregator_name(aggregators->all[i]));
}

static bool is_shown(const struct gf_series_request *request, const struct gf_fetched *it)
{
    return it->status == GF_PEEK_FOUND && !(request->omits_empty && it->rows.cells.size == 0);
}

static void each_reply(struct gf_exec *x, const struct gf_series_request *request,
                       const struct gf_found *found)
{
    bool has_aggregators = request->has_period && x->reply->resp == 3;
    uint64_t count = 0;

    for (size_t i = 0; i < found->count; i++)
        count += is_shown(request, &found->all[i]);
    gf_series_reply_entries(x->reply, count);
    for (size_t i = 0; i < found->count; i++) {
        const struct gf_fetched *it = &found->all[i];

        if (!is_shown(request, it))
            continue;
        gf_series_reply_entry(x->reply, it->key, 2 + has_aggregators);
        labels_reply(x, request, it->head.labels);
        if (has_aggregators)
            aggregators_reply(x->reply, &request->range.aggregators);
        if (request->has_period)
            gf_series_reply_rows(x, &it->rows);
        else
            gf_series_reply_last(x->reply, &it->rows);
        gf_exec_pause(x, 2);
    }
}

static void query(struct gf_exec *x, bool has_period, bool is_reversed)
{
    struct gf_series_request request = {.has_period = has_period, .has_filter = true};
    struct gf_found found = {0};

    if (gf_series_refuse(x, gf_series_request_parse(x->args, is_reversed, &request)) ||
        !gf_series_calls(x))
        return;
    if (gf_series_find_all(gf_calls_of(x), request.filter, &found) &&
        !gf_series_refuse(x, found.has_hidden ? NOT_ALL_READABLE : NULL) &&
        gf_series_fetch(gf_calls_of(x), &request, found.all, found.count))
        (request.group ? gf_series_reply_groups : each_reply)(x, &request, &found);
    gf_found_deinit(&found, &x->pace);
}

static void mget(struct gf_exec *x)
{
    query(x, false, true);
}

static void mrange(struct gf_exec *x)
{
    query(x, true, false);
}

static void mrevrange(struct gf_exec *x)
{
    query(x, true, true);
}

#define QUERY_ROW .group = "timeseries", .flags = GF_READ, .more_flags = GF_CALLS
#define FILTER_ARG                                                                                 \
    {                                                                                              \
        .name = "filter", .type = GF_ARG_STRING, .flags = GF_ARG_MULTIPLE, .token = "FILTER"       \
    }
#define LABELS_ARGS                                                                                \
    GF_SERIES_OPTION("withlabels", TOKEN, "WITHLABELS"),                                           \
        GF_SERIES_LIST("label", STRING, "SELECTED_LABELS")
#define MRANGE_ROW                                                                                 \
    QUERY_ROW,                                                                                     \
        .since = "8.0.0", .arity = -4, .complexity = "That of TS.RANGE for each series",           \
        GF_ARGS(GF_SERIES_PERIOD_ARGS, LABELS_ARGS,                                                \
                GF_SERIES_OPTION("excludeempty", TOKEN, "EXCLUDEEMPTY"), FILTER_ARG,               \
                GF_SERIES_BLOCK_OF("group", "GROUPBY", GF_SERIES_WORD("name", STRING),             \
                                   {.name = "reducer", .type = GF_ARG_STRING, .token = "REDUCE"}))

/* clang-format off */
static const struct gf_command commands[] = {
    {
        .name = "TS.QUERYINDEX", .run = queryindex, QUERY_ROW, .since = "8.0.0", .arity = -2,
        .complexity = "O(N log N), N = series that have the rarest label",
        .summary = "The keys of the time series that pass a filter.",
        GF_ARGS({.name = "filter", .type = GF_ARG_STRING, .flags = GF_ARG_MULTIPLE}),
    },
    {
        .name = "TS.QUERYLABELS", .run = querylabels, QUERY_ROW, .since = "8.10.0", .arity = -2,
        .complexity = "O(N log N), N = labels of the series that pass",
        .summary = "The names of the labels of time series, or the values of one.",
        GF_ARGS({.name = "what", .type = GF_ARG_ONEOF,
                 GF_ARGS({.name = "labels", .type = GF_ARG_TOKEN, .token = "LABELS"},
                         {.name = "label", .type = GF_ARG_STRING, .token = "VALUES"})},
                GF_SERIES_LIST("filter", STRING, "FILTER")),
    },
    {
        .name = "TS.MGET", .run = mget, QUERY_ROW, .since = "8.0.0", .arity = -3,
        .complexity = "O(N log N), N = series that have the rarest label",
        .summary = "The last sample of each time series that passes a filter.",
        GF_ARGS(GF_SERIES_OPTION("latest", TOKEN, "LATEST"), LABELS_ARGS, FILTER_ARG),
    },
    {
        .name = "TS.MRANGE", .run = mrange, MRANGE_ROW,
        .summary = "A range of each time series that passes a filter.",
    },
    {
        .name = "TS.MREVRANGE", .run = mrevrange, MRANGE_ROW,
        .summary = "A range of each time series that passes a filter; the newest first.",
    },
};
/* clang-format on */

const struct gf_module gf_series_query_module = {
    .abi = GF_MODULE_ABI,
    .name = "series_query",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
