/* See request.h. Options may come in any order. A list ends at the next keyword. */
#include "modules/series/request.h"

#include "core/text.h"
#include "modules/series/filter.h"
#include "modules/series/options.h"

struct parser {
    struct gf_args *args;
    struct gf_series_request *request;
    struct gf_range *range;
    const struct gf_bytes *align; /* or NULL */
    bool is_from_open, is_to_open;
    bool has_bucket_option;
};

bool gf_series_aggregators_parse(struct gf_bytes word, struct gf_range_aggregators *ret_aggregators)
{
    if (word.size == 0 || word.data[word.size - 1] == ',')
        return false;
    for (ret_aggregators->count = 0; word.size > 0;) {
        enum gf_aggregator aggregator = gf_aggregator_parse(gf_text_cut(&word, ','));

        if (aggregator == GF_AGGREGATORS || ret_aggregators->count == GF_RANGE_AGGREGATORS_MAX)
            return false;
        ret_aggregators->all[ret_aggregators->count++] = (uint8_t)aggregator;
    }
    return true;
}

static const char *latest_parse(struct parser *p)
{
    p->request->wants_latest = true;
    return NULL;
}

static const char *times_parse(struct parser *p)
{
    struct gf_range *range = p->range;
    int64_t time_ms;

    for (range->times_count = 0; gf_args_left(p->args) > 0 &&
                                 gf_series_number_parse(p->args->words[p->args->index], &time_ms);
         p->args->index++) {
        uint32_t at = range->times_count;

        if (at == GF_RANGE_TIMES_MAX)
            return GF_SERIES_ERROR("FILTER_BY_TS takes at most 128 timestamps");
        for (range->times_count++; at > 0 && range->times[at - 1] > time_ms; at--)
            range->times[at] = range->times[at - 1];
        range->times[at] = time_ms;
    }
    return range->times_count > 0
               ? NULL
               : GF_SERIES_ERROR("FILTER_BY_TS one or more arguments are missing");
}

static const char *bounds_parse(struct parser *p)
{
    p->range->has_bounds = true;
    if (gf_args_left(p->args) < 2)
        return GF_SERIES_ERROR("FILTER_BY_VALUE one or more arguments are missing");
    if (!gf_bytes_parse_double(gf_args_next(p->args), &p->range->min))
        return GF_SERIES_ERROR("Couldn't parse MIN");
    if (!gf_bytes_parse_double(gf_args_next(p->args), &p->range->max))
        return GF_SERIES_ERROR("Couldn't parse MAX");
    return NULL;
}

static const char *count_parse(struct parser *p)
{
    int64_t count;

    if (!gf_bytes_parse_i64(gf_args_next(p->args), &count))
        return GF_SERIES_ERROR("Couldn't parse COUNT");
    p->range->count_max = (uint64_t)count;
    return count > 0 ? NULL : GF_SERIES_ERROR("Invalid COUNT value");
}

static const char *align_parse(struct parser *p)
{
    if (gf_args_left(p->args) == 0)
        return GF_SERIES_ERROR("unknown ALIGN parameter");
    p->align = &p->args->words[p->args->index++];
    return NULL;
}

static const char *aggregation_parse(struct parser *p)
{
    uint32_t count = p->request->keys_count > 0 ? p->request->keys_count : 1;
    const struct gf_bytes *words = p->args->words + p->args->index;

    if (gf_args_left(p->args) <= count ||
        !gf_bytes_parse_i64(words[count], &p->range->buckets.duration_ms))
        return GF_SERIES_ERROR("Couldn't parse AGGREGATION");
    p->args->index += count + 1;
    p->request->aggregators = (struct gf_series_words){words, count};
    while (count-- > 0) {
        if (!gf_series_aggregators_parse(words[count], &p->range->aggregators))
            return GF_SERIES_ERROR("Unknown aggregation type");
    }
    return p->range->buckets.duration_ms > 0
               ? NULL
               : GF_SERIES_ERROR("bucketDuration must be greater than zero");
}

static const char *stamp_parse(struct parser *p)
{
    static const char *const names[] = {"-", "start", "low", "~", "mid", "mid", "+", "end", "high"};
    struct gf_bytes word = gf_args_next(p->args);

    p->has_bucket_option = true;
    for (uint32_t i = 0; i < GF_COUNT(names); i++) {
        p->range->stamp = (uint8_t)(i / 3);
        if (gf_bytes_is(word, names[i]))
            return NULL;
    }
    return GF_SERIES_ERROR("unknown BUCKETTIMESTAMP parameter");
}

static const char *empty_parse(struct parser *p)
{
    p->has_bucket_option = p->range->wants_empty = true;
    return NULL;
}

/* ---- of several series ----------------------------------------------------------------------- */

static const struct option *option_find(const struct parser *p, struct gf_bytes word);

static struct gf_series_words list_take(struct parser *p)
{
    struct gf_series_words list = {.all = p->args->words + p->args->index};

    while (list.count < gf_args_left(p->args) && !option_find(p, list.all[list.count]))
        list.count++;
    p->args->index += list.count;
    return list;
}

static const char *labels_parse(struct parser *p)
{
    p->request->wants_labels = true;
    return NULL;
}

static const char *selected_parse(struct parser *p)
{
    p->request->selected = list_take(p);
    return p->request->selected.count > 0
               ? NULL
               : GF_SERIES_ERROR("SELECTED_LABELS should have at least 1 parameter");
}

static const char *filter_parse(struct parser *p)
{
    p->request->filter = list_take(p);
    return gf_filter_check(p->request->filter.all, p->request->filter.count);
}

static const char *omit_parse(struct parser *p)
{
    p->request->omits_empty = true;
    return NULL;
}

static const char *group_parse(struct parser *p)
{
    if (gf_args_left(p->args) < 3)
        return GF_SERIES_BAD_WORDS;
    p->request->group = &p->args->words[p->args->index++];
    if (!gf_args_skip_if(p->args, "REDUCE"))
        return GF_SERIES_BAD_WORDS;
    p->request->reducer = (uint8_t)gf_aggregator_parse(gf_args_next(p->args));
    return p->request->reducer < GF_AGGREGATOR_FIRST ? NULL
                                                     : GF_SERIES_ERROR("Invalid reducer type");
}

/* ---- all of them ----------------------------------------------------------------------------- */

static const struct option {
    const char *name;
    const char *(*parse)(struct parser *p);
    bool needs_period;
    bool needs_filter;
} options[] = {
    {"LATEST", latest_parse, false, false},
    {"FILTER_BY_TS", times_parse, true, false},
    {"FILTER_BY_VALUE", bounds_parse, true, false},
    {"COUNT", count_parse, true, false},
    {"ALIGN", align_parse, true, false},
    {"AGGREGATION", aggregation_parse, true, false},
    {"BUCKETTIMESTAMP", stamp_parse, true, false},
    {"EMPTY", empty_parse, true, false},
    {"WITHLABELS", labels_parse, false, true},
    {"SELECTED_LABELS", selected_parse, false, true},
    {"FILTER", filter_parse, false, true},
    {"EXCLUDEEMPTY", omit_parse, true, true},
    {"GROUPBY", group_parse, true, true},
};

static const struct option *option_find(const struct parser *p, struct gf_bytes word)
{
    for (const struct option *it = options; it < options + GF_COUNT(options); it++) {
        if (gf_bytes_is(word, it->name) && (p->request->has_period || !it->needs_period) &&
            (p->request->has_filter || !it->needs_filter))
            return it;
    }
    return NULL;
}

static const char *align_resolve(const struct parser *p)
{
    struct gf_range *range = p->range;
    bool is_start = gf_bytes_is(*p->align, "-") || gf_bytes_is(*p->align, "start");
    bool is_end = gf_bytes_is(*p->align, "+") || gf_bytes_is(*p->align, "end");

    if (range->aggregators.count == 0)
        return GF_SERIES_ERROR("ALIGN parameter can only be used with AGGREGATION");
    if (is_start && p->is_from_open)
        return GF_SERIES_ERROR("start alignment can only be used with explicit start timestamp");
    if (is_end && p->is_to_open)
        return GF_SERIES_ERROR("end alignment can only be used with explicit end timestamp");
    range->buckets.align_ms = is_start ? range->period.from : range->period.to;
    return is_start || is_end || gf_series_number_parse(*p->align, &range->buckets.align_ms)
               ? NULL
               : GF_SERIES_ERROR("unknown ALIGN parameter");
}

static const char *request_check(const struct parser *p)
{
    const struct gf_series_request *request = p->request;

    if (p->has_bucket_option && p->range->aggregators.count == 0)
        return GF_SERIES_ERROR("EMPTY and BUCKETTIMESTAMP can only be used with AGGREGATION");
    if (request->has_filter && !request->filter.all)
        return GF_SERIES_ERROR("missing FILTER argument");
    if (request->wants_labels && request->selected.all)
        return GF_SERIES_ERROR("cannot accept WITHLABELS and SELECT_LABELS together");
    if (request->group && p->range->aggregators.count > 1)
        return GF_SERIES_ERROR("GROUPBY is not allowed when multiple aggregators are specified");
    if (request->group && request->omits_empty)
        return GF_SERIES_ERROR("EXCLUDEEMPTY is not allowed with GROUPBY");
    return p->align ? align_resolve(p) : NULL;
}

const char *gf_series_request_parse(struct gf_args *args, bool is_reversed,
                                    struct gf_series_request *request)
{
    struct parser p = {.args = args, .request = request, .range = &request->range};
    const char *error = NULL;

    gf_range_init(p.range);
    p.range->is_reversed = is_reversed;
    if (!request->has_period) {
        p.range->count_max = 1;
    } else if (gf_args_left(args) < 2) {
        return GF_SERIES_BAD_WORDS;
    } else {
        p.is_from_open = gf_bytes_is(args->words[args->index], "-");
        p.is_to_open = gf_bytes_is(args->words[args->index + 1], "+");
        error = gf_series_period_parse(args, &p.range->period);
    }
    while (!error && gf_args_left(args) > 0) {
        const struct option *option = option_find(&p, gf_args_next(args));

        error = option ? option->parse(&p) : GF_SERIES_BAD_WORDS;
    }
    return error ? error : request_check(&p);
}
