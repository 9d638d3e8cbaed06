/* See options.h. */
#include "modules/series/options.h"

#include <math.h>

#include "modules/series/wire.h"

#define CHUNK_SIZE_MIN 48
#define CHUNK_SIZE_MAX 1048576
#define EXACT_DIGITS_MAX 15 /* of a whole number that any double holds */

bool gf_series_number_parse(struct gf_bytes word, int64_t *ret_number)
{
    return gf_bytes_parse_i64(word, ret_number) && *ret_number >= 0;
}

const char *gf_series_time_parse(struct gf_bytes word, uint64_t now_ms, int64_t *ret_time_ms)
{
    if (gf_bytes_parse_i64(word, ret_time_ms))
        return *ret_time_ms < 0
                   ? GF_SERIES_ERROR("invalid timestamp, must be a nonnegative integer")
                   : NULL;
    *ret_time_ms = (int64_t)now_ms;
    return gf_bytes_is(word, "*") ? NULL : GF_SERIES_ERROR("invalid timestamp");
}

const char *gf_series_period_parse(struct gf_args *args, struct gf_period *ret_period)
{
    *ret_period = (struct gf_period){0, INT64_MAX};
    if (!gf_args_skip_if(args, "-") &&
        !gf_series_number_parse(gf_args_next(args), &ret_period->from))
        return GF_SERIES_ERROR("wrong fromTimestamp");
    if (!gf_args_skip_if(args, "+") && !gf_series_number_parse(gf_args_next(args), &ret_period->to))
        return GF_SERIES_ERROR("wrong toTimestamp");
    return NULL;
}

/* Such as -21.5. One division of two exact numbers rounds as strtod does, and much faster. */
static bool short_decimal_parse(struct gf_bytes word, double *ret_value)
{
    bool is_negative = word.size > 0 && word.data[0] == '-';
    uint64_t digits = 0, divisor = 0;

    if (word.size > EXACT_DIGITS_MAX || word.size == is_negative)
        return false;
    for (size_t i = is_negative; i < word.size; i++) {
        if (word.data[i] == '.' && divisor == 0 && i > is_negative) {
            divisor = 1;
            continue;
        }
        if (word.data[i] < '0' || word.data[i] > '9')
            return false;
        digits = digits * 10 + (uint64_t)(word.data[i] - '0');
        divisor *= 10;
    }
    *ret_value = (is_negative ? -(double)digits : (double)digits) / (double)(divisor ?: 1);
    return true;
}

bool gf_series_value_parse(struct gf_bytes word, double *ret_value)
{
    if (short_decimal_parse(word, ret_value))
        return true;
    *ret_value = (double)NAN;
    return gf_bytes_is(word, "nan") ||
           (gf_bytes_parse_double(word, ret_value) && isfinite(*ret_value));
}

/* ---- options --------------------------------------------------------------------------------- */

static const char *policy_parse(struct gf_args *args, uint8_t *ret_policy)
{
    *ret_policy = (uint8_t)gf_series_policy_parse(gf_args_next(args));
    return *ret_policy == GF_SERIES_POLICIES ? GF_SERIES_ERROR("Unknown DUPLICATE_POLICY") : NULL;
}

static const char *chunk_size_parse(struct gf_args *args, struct gf_series_settings *settings)
{
    int64_t size;

    if (!gf_bytes_parse_i64(gf_args_next(args), &size))
        return GF_SERIES_ERROR("Couldn't parse CHUNK_SIZE");
    if (size < CHUNK_SIZE_MIN || size > CHUNK_SIZE_MAX || size % 8 != 0)
        return GF_SERIES_ERROR(
            "CHUNK_SIZE value must be a multiple of 8 in the range [48 .. 1048576]");
    settings->chunk_size = (uint32_t)size;
    return NULL;
}

static const char *ignore_parse(struct gf_args *args, struct gf_series_settings *settings)
{
    if (!gf_bytes_parse_i64(gf_args_next(args), &settings->ignore_ms) ||
        !gf_bytes_parse_double(gf_args_next(args), &settings->ignore_value))
        return GF_SERIES_ERROR("Couldn't parse IGNORE");
    if (settings->ignore_ms < 0 || settings->ignore_value < 0)
        return GF_SERIES_ERROR("IGNORE arguments cannot be negative");
    return NULL;
}

static bool encoding_take(struct gf_args *args, struct gf_series_settings *settings)
{
    bool is_raw = gf_args_skip_if(args, "UNCOMPRESSED");

    if (!is_raw && !gf_args_skip_if(args, "COMPRESSED"))
        return false;
    settings->is_raw = is_raw;
    return true;
}

/* Labels belong at the end, but redis-py and node-redis send these options behind them. */
static bool ends_labels(struct gf_bytes name)
{
    return gf_bytes_equal(name, GF_BYTES("IGNORE")) ||
           gf_bytes_equal(name, GF_BYTES("ON_DUPLICATE")) ||
           gf_bytes_equal(name, GF_BYTES("DUPLICATE_POLICY"));
}

/* No filter could name a value with one of the characters of a list. */
static const char *labels_parse(struct gf_args *args, struct gf_series_options *options)
{
    options->labels = args->words + args->index;
    options->labels_count = 0;
    for (; gf_args_left(args) > 0 && !ends_labels(args->words[args->index]);
         options->labels_count += 2) {
        struct gf_bytes name = gf_args_next(args);
        struct gf_bytes value = gf_args_next(args);

        if (name.size == 0 || value.size == 0 || gf_text_has_any(value, GF_BYTES("(),")))
            return GF_SERIES_ERROR("Couldn't parse LABELS");
    }
    return NULL;
}

static const char *option_parse(struct gf_args *args, struct gf_series_options *options)
{
    struct gf_series_settings *settings = &options->settings;

    if (gf_args_skip_if(args, "RETENTION"))
        return gf_series_number_parse(gf_args_next(args), &settings->retention_ms)
                   ? NULL
                   : GF_SERIES_ERROR("Couldn't parse RETENTION");
    if (gf_args_skip_if(args, "ENCODING"))
        return encoding_take(args, settings) ? NULL : GF_SERIES_ERROR("unknown ENCODING parameter");
    if (gf_args_skip_if(args, "CHUNK_SIZE"))
        return chunk_size_parse(args, settings);
    if (gf_args_skip_if(args, "DUPLICATE_POLICY"))
        return policy_parse(args, &settings->policy);
    if (gf_args_skip_if(args, "ON_DUPLICATE"))
        return policy_parse(args, &options->on_duplicate);
    if (gf_args_skip_if(args, "IGNORE"))
        return ignore_parse(args, settings);
    if (gf_args_skip_if(args, "LABELS"))
        return labels_parse(args, options);
    if (!gf_args_skip_if(args, "TIMESTAMP"))
        return encoding_take(args, settings) ? NULL : GF_SERIES_BAD_WORDS;
    options->time = gf_args_next(args);
    return NULL;
}

const char *gf_series_options_parse(struct gf_args *args, struct gf_series_settings settings,
                                    struct gf_series_options *ret_options)
{
    const char *error = NULL;

    *ret_options = (struct gf_series_options){
        .settings = settings, .on_duplicate = GF_SERIES_POLICIES, .time = GF_BYTES("*")};
    while (!error && gf_args_left(args) > 0)
        error = option_parse(args, ret_options);
    return error;
}

bool gf_series_options_apply(const struct gf_series_options *options, struct gf_series_head *head)
{
    struct gf_chain chain = {0};
    struct gf_buf labels = {0};
    bool has_room;

    for (uint32_t i = 0; i < options->labels_count; i++)
        gf_save_bytes(&(struct gf_saver){.chain = &chain}, options->labels[i]);
    has_room = !options->labels || (gf_series_flatten(&chain, &labels) &&
                                    gf_series_set_labels(head, gf_buf_bytes(&labels)));
    gf_buf_deinit(&labels);
    if (has_room)
        head->settings = options->settings;
    return has_room;
}
