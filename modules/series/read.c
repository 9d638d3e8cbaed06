/* The commands that read the series that they name. */
#include <math.h>

#include "core/alloc.h"
#include "core/text.h"
#include "modules/row.h"
#include "modules/series/answer.h"
#include "modules/series/fetch.h"
#include "modules/series/options.h"
#include "modules/series/reader.h"

/* ---- TS.GET, TS.RANGE, TS.REVRANGE ----------------------------------------------------------- */

/* Returns false if there is nothing more to answer. */
static bool rows_read(struct gf_exec *x, const struct gf_series *series,
                      const struct gf_range *range, struct gf_series_rows *rows)
{
    return !gf_exec_is_long(x, gf_range_steps(range, series)) &&
           (gf_range_run(range, series, gf_series_floor_ms(series), &x->pace, rows) ||
            !gf_series_refuse(x, GF_SERIES_TOO_MANY_ROWS));
}

/* Only LATEST on a target needs another key: the open bucket is in the source. */
static void one_read(struct gf_exec *x, bool has_period, bool is_reversed)
{
    struct gf_place place = gf_place_next(x);
    struct gf_series_request request = {.has_period = has_period};
    struct gf_fetched it = {.key = place.key};
    const struct gf_series *series;
    bool has_rows;

    if (gf_series_refuse(x, gf_series_request_parse(x->args, is_reversed, &request)))
        return;
    if (gf_calls_of(x))
        has_rows = gf_series_fetch_named(gf_calls_of(x), &request, &it, 1);
    else
        has_rows = (series = gf_series_existing(x, gf_place_find(x, &place))) &&
                   rows_read(x, series, &request.range, &it.rows);
    if (has_rows && has_period)
        gf_series_reply_rows(x, &it.rows);
    else if (has_rows)
        gf_series_reply_last(x->reply, &it.rows);
    gf_fetched_deinit(&it);
}

static void get(struct gf_exec *x)
{
    one_read(x, false, true);
}

static void forward(struct gf_exec *x)
{
    one_read(x, true, false);
}

static void backward(struct gf_exec *x)
{
    one_read(x, true, true);
}

static uint32_t latest_flags(const struct gf_bytes *words, uint32_t count)
{
    uint32_t at = 2;

    while (at < count && !gf_bytes_is(words[at], "LATEST"))
        at++;
    return GF_KEY_RO | GF_KEY_ACCESS | (at < count ? GF_KEY_INCOMPLETE : 0);
}

/* ---- TS.NRANGE, TS.NREVRANGE ----------------------------------------------------------------- */

struct join {
    struct gf_fetched *all;
    size_t *next; /* for each, its first row that is not answered */
    uint32_t count;
    uint64_t width; /* values in a row of the reply */
};

static const union gf_cell *join_row(const struct join *join, uint32_t index)
{
    const struct gf_series_rows *rows = &join->all[index].rows;

    return join->next[index] < gf_series_rows_count(rows) ? gf_series_row(rows, join->next[index])
                                                          : NULL;
}

/* Returns false: there is none. */
static bool join_reply_row(struct gf_exec *x, const struct join *join, bool is_reversed)
{
    const union gf_cell *first = NULL;

    for (uint32_t i = 0; i < join->count; i++) {
        const union gf_cell *row = join_row(join, i);

        if (row && (!first || (row->time_ms < first->time_ms) != is_reversed))
            first = row;
    }
    if (!first)
        return false;
    gf_reply_array(x->reply, 2);
    gf_reply_int(x->reply, first->time_ms);
    gf_reply_array(x->reply, join->width);
    for (uint32_t i = 0; i < join->count; i++) {
        const union gf_cell *row = join_row(join, i);
        bool has_row = row && row->time_ms == first->time_ms;

        for (uint32_t cell = 1; cell < join->all[i].rows.width; cell++)
            gf_series_reply_value(x->reply, has_row ? row[cell].value : (double)NAN);
        join->next[i] += has_row;
        gf_exec_pause(x, 2);
    }
    return true;
}

static void join_reply(struct gf_exec *x, struct join *join, const struct gf_range *range)
{
    struct gf_reply_open open = gf_reply_array_open(x->reply);
    uint64_t count = 0;

    for (uint32_t i = 0; i < join->count; i++)
        join->width += join->all[i].rows.width - 1;
    while (count < range->count_max && !gf_chain_is_cut(x->reply->chain) &&
           join_reply_row(x, join, range->is_reversed))
        count++;
    gf_reply_close(x->reply, open, count);
}

static uint32_t counted_keys(const struct gf_bytes *words, uint32_t count, uint32_t *ret_indexes,
                             uint32_t max)
{
    return gf_command_counted_keys(words, count, 1, ret_indexes, max);
}

static void many_read(struct gf_exec *x, bool is_reversed)
{
    struct join join = {.count = counted_keys(x->args->words, x->args->count, NULL, 0)};
    struct gf_series_request request = {.has_period = true, .keys_count = join.count};
    const char *error = GF_SERIES_ERROR("numkeys must be the number of the keys");

    x->args->index += 1 + join.count;
    if (join.count > 0)
        error = gf_series_request_parse(x->args, is_reversed, &request);
    if (gf_series_refuse(x, error) || !gf_series_calls(x))
        return;
    join.all = gf_alloc_zero_try(GF_MEMORY_OTHER, join.count * sizeof(*join.all));
    join.next = gf_alloc_zero(GF_MEMORY_OTHER, join.count * sizeof(*join.next));
    for (uint32_t i = 0; join.all && i < join.count; i++) {
        join.all[i].key = x->args->words[2 + i];
        join.all[i].aggregators = request.aggregators.all ? &request.aggregators.all[i] : NULL;
    }
    if (!join.all)
        gf_reply_error(x->reply, GF_MSG_OOM);
    else if (gf_series_fetch_named(gf_calls_of(x), &request, join.all, join.count))
        join_reply(x, &join, &request.range);
    for (uint32_t i = 0; join.all && i < join.count; i++)
        gf_fetched_deinit(&join.all[i]);
    gf_free(GF_MEMORY_OTHER, join.all);
    gf_free(GF_MEMORY_OTHER, join.next);
}

static void nrange(struct gf_exec *x)
{
    many_read(x, false);
}

static void nrevrange(struct gf_exec *x)
{
    many_read(x, true);
}

/* ---- TS.READ --------------------------------------------------------------------------------- */

struct reading {
    struct gf_range range;
    bool blocks;
    int64_t timeout_ms;
    int64_t count_min;
};

static const char *reading_parse(struct gf_args *args, struct reading *r)
{
    int64_t count_max = INT64_MAX;

    while (gf_args_left(args) > 0) {
        if (gf_args_left(args) >= 3 && gf_args_skip_if(args, "BLOCK")) {
            r->blocks = true;
            if (!gf_series_number_parse(gf_args_next(args), &r->timeout_ms))
                return GF_SERIES_ERROR("invalid BLOCK milliseconds");
            if (!gf_series_number_parse(gf_args_next(args), &r->count_min) || r->count_min == 0)
                return GF_SERIES_ERROR("invalid BLOCK min_count");
        } else if (gf_args_left(args) < 2 || !gf_args_skip_if(args, "MAX_COUNT")) {
            return "ERR wrong number of arguments for 'ts.read' command";
        } else if (!gf_series_number_parse(gf_args_next(args), &count_max) || count_max == 0) {
            return GF_SERIES_ERROR("invalid MAX_COUNT");
        }
    }
    r->range.count_max = (uint64_t)count_max;
    return r->count_min > count_max ? GF_SERIES_ERROR("min_count must not exceed max_count") : NULL;
}

static bool cursor_parse(struct gf_bytes word, const struct gf_series *series, int64_t *ret_from_ms)
{
    int64_t last_ms = series ? gf_series_last_ms(series) : -1;

    *ret_from_ms = gf_bytes_is(word, "-") ? 0 : gf_time_max(last_ms, 0);
    if (gf_bytes_is(word, "$") && last_ms < INT64_MAX)
        *ret_from_ms = last_ms + 1;
    return gf_bytes_is(word, "-") || gf_bytes_is(word, "+") || gf_bytes_is(word, "$") ||
           gf_series_number_parse(word, ret_from_ms);
}

static bool has_enough(struct gf_exec *x, const struct gf_series *series, const struct reading *r)
{
    struct gf_series_reader reader;
    struct gf_tally tally = {0};

    gf_series_reader_init(&reader, series, NULL, gf_series_floor_ms(series), &x->pace);
    gf_series_tally(&reader, r->range.period, false, &tally);
    return tally.count + tally.nan_count >= (uint64_t)r->count_min;
}

/* Later runs get the cursor as a number. An "=" before it says that the series has existed. */
static void cursor_fix(struct gf_exec *x, int64_t from_ms, bool exists)
{
    size_t size = x->args->count * sizeof(struct gf_bytes);
    struct gf_bytes *words = gf_alloc(GF_MEMORY_OTHER, size + 1 + GF_I64_TEXT_MAX);
    char *text = (char *)words + size;

    memcpy(words, x->args->words, size);
    text[0] = '=';
    words[2] = (struct gf_bytes){text, exists + gf_i64_format(text + exists, from_ms)};
    x->wait->words = words;
    x->wait->words_count = x->args->count;
}

static void read_from(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct gf_bytes cursor = gf_args_next(x->args);
    bool has_existed = gf_text_take(&cursor, "=");
    const struct gf_object *object = gf_place_find(x, &place);
    const struct gf_series *series = gf_series_of(object);
    struct gf_series_rows rows = {.width = 2};
    struct reading r = {0};

    gf_range_init(&r.range);
    if (gf_series_refuse(x, cursor_parse(cursor, series, &r.range.period.from)
                                ? reading_parse(x->args, &r)
                                : GF_SERIES_ERROR("invalid timestamp")) ||
        (object && !gf_series_existing(x, object)))
        return;
    if (r.blocks && (series ? !has_enough(x, series, &r) : !has_existed) &&
        gf_exec_wait(x, (uint64_t)r.timeout_ms)) {
        if (!has_existed)
            cursor_fix(x, r.range.period.from, series != NULL);
    } else if (!series || rows_read(x, series, &r.range, &rows)) {
        gf_series_reply_rows(x, &rows);
    }
    gf_buf_deinit(&rows.cells);
}

#define READ_ROW                                                                                   \
    GF_SERIES_KEY_ROW, GF_SERIES_LINKED, .key_flags = GF_KEY_RO | GF_KEY_ACCESS,                   \
                                         .find_key_flags = latest_flags
#define RANGE_ROW                                                                                  \
    READ_ROW, .flags = GF_READ | GF_SLICED, .arity = -4,                                           \
              .complexity = "O(N), N = samples; for most aggregators, blocks",                     \
              GF_ARGS(GF_SERIES_WORD("key", KEY), GF_SERIES_PERIOD_ARGS)
#define JOIN_ROW                                                                                   \
    .group = "timeseries", .since = "8.10.0", .flags = GF_READ | GF_MOVABLE,                       \
    .more_flags = GF_CALLS, .arity = -5, .find_keys = counted_keys, .key_specs = counted_spec,     \
    .key_specs_count = 1, .complexity = "O(K*N), K = keys, N = rows",                              \
    GF_ARGS(GF_SERIES_WORD("numkeys", INTEGER),                                                    \
            {.name = "key", .type = GF_ARG_KEY, .flags = GF_ARG_MULTIPLE}, GF_SERIES_PERIOD_ARGS)

static const struct gf_key_spec counted_spec[] = {
    {.flags = GF_KEY_RO | GF_KEY_ACCESS, .begin_index = 1, .counted = true, .step = 1}};

/* clang-format off */
static const struct gf_command commands[] = {
    {
        .name = "TS.GET", .run = get, READ_ROW, .flags = GF_READ | GF_FAST, .arity = -2,
        .complexity = "O(1)", .summary = "The last sample of a time series.",
        GF_ARGS(GF_SERIES_WORD("key", KEY), GF_SERIES_OPTION("latest", TOKEN, "LATEST")),
    },
    {
        .name = "TS.RANGE", .run = forward, RANGE_ROW,
        .summary = "The samples between two times, or aggregates of them.",
    },
    {
        .name = "TS.REVRANGE", .run = backward, RANGE_ROW,
        .summary = "The samples between two times, or aggregates of them; the newest first.",
    },
    {
        .name = "TS.NRANGE", .run = nrange, JOIN_ROW,
        .summary = "A range of several time series, with a row for each time.",
    },
    {
        .name = "TS.NREVRANGE", .run = nrevrange, JOIN_ROW,
        .summary = "A range of several time series, with a row for each time; the newest first.",
    },
    {
        .name = "TS.READ", .run = read_from, .flags = GF_READ | GF_BLOCKING | GF_SLICED | GF_POSTPONES,
        .arity = -3, .group = "timeseries", .since = "8.10.0",
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RO | GF_KEY_ACCESS,
        .complexity = "O(N), N = samples",
        .summary = "The samples from some time on; it can wait for them.",
        GF_ARGS(GF_SERIES_WORD("key", KEY), GF_SERIES_WORD("timestamp", STRING),
                GF_SERIES_BLOCK_OF("wait", "BLOCK", GF_SERIES_WORD("milliseconds", INTEGER),
                                   GF_SERIES_WORD("min_count", INTEGER)),
                GF_SERIES_OPTION("max_count", INTEGER, "MAX_COUNT")),
    },
};
/* clang-format on */

const struct gf_module gf_series_read_module = {
    .abi = GF_MODULE_ABI,
    .name = "series_read",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
