/* The commands that make series and change their samples. Each changes only the keys that it names.
 * For a source of rules, gf_series_write_through runs it and then sees to the targets. */
#include <math.h>

#include "modules/keyspace/observer.h"
#include "modules/series/compaction.h"
#include "modules/series/options.h"
#include "modules/series/reader.h"
#include "modules/series/rules.h"

#define SAMPLE_WORDS 3u /* of TS.MADD */
#define NOT_A_SERIES GF_SERIES_ERROR("the key is not a TSDB key")

/* ---- settings -------------------------------------------------------------------------------- */

/* NULL is answered. */
static struct gf_series *series_make(struct gf_exec *x, const struct gf_place *place,
                                     const struct gf_series_options *options)
{
    struct gf_series *series = gf_series_create();
    struct gf_value value = {.type = GF_TYPE_SERIES, .pointer = series};

    if (gf_series_options_apply(options, &series->head) &&
        gf_keyspace_put(place->keyspace, place->hash, place->key, &value, 0, x->now_ms))
        return series;
    gf_series_destroy(series);
    gf_reply_error(x->reply, GF_MSG_OOM);
    return NULL;
}

static void create(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct gf_series_options options;
    const char *error = gf_series_options_parse(x->args, GF_SERIES_DEFAULTS, &options);

    if (!error && gf_place_find(x, &place))
        error = GF_SERIES_ERROR("key already exists");
    if (gf_series_refuse(x, error) || !series_make(x, &place, &options))
        return;
    gf_exec_changed(x, x->db, place.key, GF_EVENT_MODULE, "ts.create");
    gf_reply_ok(x->reply);
}

static void alter(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct gf_object *object = gf_place_find(x, &place);
    struct gf_series *series = gf_series_existing(x, object);
    struct gf_series_options options;

    if (!series ||
        gf_series_refuse(x, gf_series_options_parse(x->args, series->head.settings, &options)) ||
        gf_exec_is_long(x, gf_series_block_at(series, gf_series_kept_ms(series))))
        return;
    gf_series_purge(series, &x->pace);
    if (gf_series_options_apply(&options, &series->head))
        gf_reply_ok(x->reply);
    else
        gf_reply_error(x->reply, GF_MSG_OOM);
    gf_keyspace_changed(place.keyspace, object); /* for the index of labels */
    gf_exec_changed(x, x->db, place.key, GF_EVENT_MODULE, "ts.alter");
}

/* ---- one sample ------------------------------------------------------------------------------ */

static bool is_ignored(const struct gf_series *series, struct gf_sample sample, int64_t last_ms)
{
    const struct gf_series_settings *settings = &series->head.settings;
    double last;

    return settings->policy == GF_SERIES_LAST && sample.time_ms >= last_ms &&
           sample.time_ms - gf_time_max(last_ms, 0) <= settings->ignore_ms &&
           !gf_series_is_target(&series->head) && gf_series_find(series, last_ms, &last) &&
           fabs(sample.value - last) <= settings->ignore_value;
}

/* Returns NULL, or the error. */
static const char *duplicate_resolve(enum gf_series_policy policy, double old, double *value)
{
    if (policy == GF_SERIES_BLOCK || policy == GF_SERIES_POLICIES)
        return GF_SERIES_ERROR("Error at upsert, update is not supported when DUPLICATE_POLICY is "
                               "set to BLOCK mode");
    if (policy >= GF_SERIES_MIN && !isnan(old) != !isnan(*value))
        return GF_SERIES_ERROR("Error at upsert, NaN cannot be combined with a number when "
                               "DUPLICATE_POLICY is MIN, MAX or SUM");
    if (policy == GF_SERIES_FIRST || (policy == GF_SERIES_MIN && old <= *value) ||
        (policy == GF_SERIES_MAX && old >= *value))
        *value = old;
    else if (policy == GF_SERIES_SUM && !isnan(old))
        *value += old;
    return isinf(*value) ? GF_SERIES_ERROR("invalid value") : NULL;
}

/* Answers the time, or an error. Returns whether the series has changed. */
static bool sample_add(struct gf_exec *x, struct gf_series *series, struct gf_sample sample,
                       enum gf_series_policy policy)
{
    int64_t last_ms = gf_series_last_ms(series);
    const char *error = NULL;
    double old;

    if (policy == GF_SERIES_POLICIES)
        policy = series->head.settings.policy;
    if (policy == GF_SERIES_LAST && is_ignored(series, sample, last_ms)) {
        gf_reply_int(x->reply, last_ms);
        return false;
    }
    if (sample.time_ms < gf_series_floor_ms(series))
        error = GF_SERIES_ERROR("Timestamp is older than retention");
    else if (sample.time_ms <= last_ms && gf_series_find(series, sample.time_ms, &old))
        error = duplicate_resolve(policy, old, &sample.value);
    if (gf_series_refuse(x, error))
        return false;
    if (GF_UNLIKELY(series->head.links != NULL))
        gf_compaction_note_put(series, sample.time_ms);
    gf_series_put(series, sample);
    gf_reply_int(x->reply, sample.time_ms);
    return true;
}

static const char *sample_parse(struct gf_exec *x, struct gf_sample *ret_sample)
{
    const char *error =
        gf_series_time_parse(gf_args_next(x->args), x->now_ms, &ret_sample->time_ms);

    return gf_series_value_parse(gf_args_next(x->args), &ret_sample->value)
               ? error
               : GF_SERIES_ERROR("invalid value");
}

/* The first key's series, which is made if there is none; or NULL, which is answered. */
static struct gf_series *series_open(struct gf_exec *x, const struct gf_place *place,
                                     const struct gf_series_options *options)
{
    struct gf_object *object = gf_place_find(x, place);

    if (!object)
        return series_make(x, place, options);
    (void)gf_series_refuse(x, gf_series_of(object) ? NULL : NOT_A_SERIES);
    return gf_series_of(object);
}

/* Returns false: the command is to run on its key now. */
static bool goes_through(struct gf_exec *x, struct gf_bytes time)
{
    struct gf_peeks touched = {0};

    if (GF_LIKELY(!gf_calls_of(x)))
        return false;
    gf_peeks_add(&touched, x->args->words[1], GF_PEEK_TOUCHED, time);
    gf_series_write_through(gf_calls_of(x), &touched);
    return true;
}

static void add(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct gf_series_options options;
    struct gf_series *series;
    struct gf_sample sample;

    if (goes_through(x, x->args->words[2]) || gf_series_refuse(x, sample_parse(x, &sample)) ||
        gf_series_refuse(x, gf_series_options_parse(x->args, GF_SERIES_DEFAULTS, &options)))
        return;
    series = series_open(x, &place, &options);
    if (series && sample_add(x, series, sample, options.on_duplicate))
        gf_exec_changed(x, x->db, place.key, GF_EVENT_MODULE, "ts.add");
}

static const char *sum_make(const struct gf_series *series, struct gf_sample *sample)
{
    double last = 0;

    if (sample->time_ms < gf_series_last_ms(series))
        return GF_SERIES_ERROR("timestamp must be equal to or higher than the maximum existing "
                               "timestamp");
    (void)gf_series_find(series, gf_series_last_ms(series), &last);
    if (isnan(last))
        return GF_SERIES_ERROR("cannot increment/decrement NaN value");
    sample->value += last;
    return isinf(sample->value) ? GF_SERIES_ERROR("invalid increase/decrease value") : NULL;
}

static void increment(struct gf_exec *x, double sign, const char *event)
{
    struct gf_place place = gf_place_next(x);
    struct gf_series_options options;
    struct gf_series *series;
    struct gf_sample sample;
    const char *error = GF_SERIES_ERROR("invalid increase/decrease value");

    if (gf_series_value_parse(gf_args_next(x->args), &sample.value) && !isnan(sample.value))
        error = gf_series_options_parse(x->args, GF_SERIES_DEFAULTS, &options);
    if (gf_series_refuse(x, error) || goes_through(x, options.time) ||
        gf_series_refuse(x, gf_series_time_parse(options.time, x->now_ms, &sample.time_ms)))
        return;
    sample.value *= sign;
    series = series_open(x, &place, &options);
    if (series && !gf_series_refuse(x, sum_make(series, &sample)) &&
        sample_add(x, series, sample, GF_SERIES_LAST))
        gf_exec_changed(x, x->db, place.key, GF_EVENT_MODULE, event);
}

static void incrby(struct gf_exec *x)
{
    increment(x, 1, "ts.incrby");
}

static void decrby(struct gf_exec *x)
{
    increment(x, -1, "ts.decrby");
}

/* ---- many samples ---------------------------------------------------------------------------- */

static void madd_one(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct gf_sample sample;
    const char *error = sample_parse(x, &sample);
    struct gf_series *series = error ? NULL : gf_series_of(gf_place_find(x, &place));
    char time[GF_I64_TEXT_MAX];

    if (!series) {
        gf_reply_error_text(x->reply, error ? error : NOT_A_SERIES);
    } else if (sample_add(x, series, sample, GF_SERIES_POLICIES)) {
        GF_EXEC_DID(x, GF_BYTES("TS.ADD"), place.key, {time, gf_i64_format(time, sample.time_ms)},
                    x->args->words[x->args->index - 1]);
        gf_exec_changed(x, x->db, place.key, GF_EVENT_MODULE, "ts.add");
    }
}

static void madd(struct gf_exec *x)
{
    const struct gf_bytes *words = x->args->words;
    struct gf_peeks touched = {0};

    if (gf_args_left(x->args) % SAMPLE_WORDS != 0) {
        gf_reply_error_explain(x->reply, GF_MSG_WRONG_ARITY, "ts.madd", "");
        return;
    }
    if (gf_calls_of(x)) {
        for (uint32_t i = 1; i < x->args->count; i += SAMPLE_WORDS)
            gf_peeks_add(&touched, words[i], GF_PEEK_TOUCHED, words[i + 1]);
        gf_series_write_through(gf_calls_of(x), &touched);
        return;
    }
    gf_reply_array(x->reply, gf_args_left(x->args) / SAMPLE_WORDS);
    while (gf_args_left(x->args) > 0)
        madd_one(x);
    x->reply->failed = false; /* a refused sample is no failure of the command */
}

/* Narrows the period to its first and its last sample. false: it has none. */
static bool period_narrow(const struct gf_series *series, struct gf_period *period)
{
    struct gf_series_reader reader;
    struct gf_sample first, last;

    gf_series_reader_init(&reader, series, NULL, gf_series_floor_ms(series), NULL);
    if (!gf_series_seek(&reader, *period, false, &first) ||
        !gf_series_seek(&reader, *period, true, &last))
        return false;
    *period = (struct gf_period){first.time_ms, last.time_ms};
    return true;
}

static void del(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct gf_series *series;
    struct gf_period period;

    if (goes_through(x, GF_BYTES("")) ||
        gf_series_refuse(x, gf_series_period_parse(x->args, &period)) ||
        !(series = gf_series_existing(x, gf_place_find(x, &place))) ||
        gf_exec_is_long(x, gf_series_block_at(series, period.to)))
        return;
    if (!gf_compaction_may_remove(series, period.from)) {
        gf_reply_error_text(x->reply, GF_SERIES_ERROR("When a series has compactions, deleting "
                                                      "samples or compaction buckets beyond the "
                                                      "series retention period is not possible"));
    } else if (!period_narrow(series, &period)) {
        gf_reply_int(x->reply, 0);
    } else {
        gf_series_purge(series, &x->pace);
        gf_reply_int(x->reply, (int64_t)gf_series_remove(series, period, &x->pace));
        gf_compaction_note_removed(series, period);
        gf_exec_changed(x, x->db, place.key, GF_EVENT_MODULE, "ts.del");
    }
}

#define ADDS_ROW GF_SERIES_LINKED, .flags = GF_WRITE | GF_GROWS
#define INCREMENT_ROW                                                                              \
    ADDS_ROW, GF_SERIES_KEY_ROW,                                                                   \
        .arity = -3, .key_flags = GF_KEY_RW | GF_KEY_UPDATE, .complexity = "O(R), R = rules",      \
        GF_ARGS(GF_SERIES_WORD("key", KEY), GF_SERIES_WORD("amount", DOUBLE),                      \
                GF_SERIES_OPTION("timestamp", STRING, "TIMESTAMP"), GF_SERIES_OPTIONS_ARGS)

/* clang-format off */
static const struct gf_command commands[] = {
    {
        .name = "TS.CREATE", .run = create, .flags = GF_WRITE | GF_GROWS | GF_FAST, .arity = -2,
        GF_SERIES_KEY_ROW, .key_flags = GF_KEY_RW | GF_KEY_INSERT, .complexity = "O(1)",
        .summary = "Makes an empty time series.",
        GF_ARGS(GF_SERIES_WORD("key", KEY), GF_SERIES_OPTIONS_ARGS),
    },
    {
        .name = "TS.ALTER", .run = alter, .flags = GF_WRITE | GF_GROWS | GF_SLICED, .arity = -2,
        GF_SERIES_KEY_ROW, .key_flags = GF_KEY_RW | GF_KEY_UPDATE, .complexity = "O(L), L = labels",
        .summary = "Changes the settings or the labels of a time series.",
        GF_ARGS(GF_SERIES_WORD("key", KEY), GF_SERIES_OPTIONS_ARGS),
    },
    {
        .name = "TS.ADD", .run = add, ADDS_ROW, .arity = -4,
        GF_SERIES_KEY_ROW, .key_flags = GF_KEY_RW | GF_KEY_UPDATE, .complexity = "O(R), R = rules",
        .summary = "Adds a sample to a time series, which it makes if need be.",
        GF_ARGS(GF_SERIES_WORD("key", KEY), GF_SERIES_WORD("timestamp", STRING),
                GF_SERIES_WORD("value", DOUBLE), GF_SERIES_OPTION("override", STRING, "ON_DUPLICATE"),
                GF_SERIES_OPTIONS_ARGS),
    },
    {
        .name = "TS.MADD", .run = madd, ADDS_ROW, .arity = -4, .merge = GF_MERGE_KEYS,
        GF_SERIES_ROW, .key_first = 1, .key_last = -1, .key_step = SAMPLE_WORDS,
        .key_flags = GF_KEY_RW | GF_KEY_UPDATE, .complexity = "O(N*R), N = samples, R = rules",
        .summary = "Adds samples to existing time series.",
        GF_ARGS({.name = "sample", .type = GF_ARG_BLOCK, .flags = GF_ARG_MULTIPLE,
                 GF_ARGS(GF_SERIES_WORD("key", KEY), GF_SERIES_WORD("timestamp", STRING),
                         GF_SERIES_WORD("value", DOUBLE))}),
    },
    {
        .name = "TS.INCRBY", .run = incrby, INCREMENT_ROW,
        .summary = "Adds a sample that is so much more than the last.",
    },
    {
        .name = "TS.DECRBY", .run = decrby, INCREMENT_ROW,
        .summary = "Adds a sample that is so much less than the last.",
    },
    {
        .name = "TS.DEL", .run = del, .flags = GF_WRITE | GF_SLICED, GF_SERIES_LINKED, .arity = 4,
        GF_SERIES_KEY_ROW, .key_flags = GF_KEY_RW | GF_KEY_DELETE,
        .complexity = "O(B), B = blocks of the series",
        .summary = "Removes the samples between two times.",
        GF_ARGS(GF_SERIES_WORD("key", KEY), GF_SERIES_WORD("from", STRING),
                GF_SERIES_WORD("to", STRING)),
    },
};
/* clang-format on */

const struct gf_module gf_series_write_module = {
    .abi = GF_MODULE_ABI,
    .name = "series_write",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
