/* The words of the commands that write: times, values, and the settings of a series. */
#pragma once

#include "modules/series/type.h"

#define GF_SERIES_DEFAULTS                                                                         \
    ((struct gf_series_settings){.chunk_size = 4096, .policy = GF_SERIES_POLICIES})

#define GF_SERIES_OPTIONS_ARGS                                                                     \
    GF_SERIES_OPTION("retention", INTEGER, "RETENTION"),                                           \
        GF_SERIES_OPTION("encoding", STRING, "ENCODING"),                                          \
        GF_SERIES_OPTION("size", INTEGER, "CHUNK_SIZE"),                                           \
        GF_SERIES_OPTION("policy", STRING, "DUPLICATE_POLICY"),                                    \
        GF_SERIES_BLOCK_OF("ignore", "IGNORE", GF_SERIES_WORD("time", INTEGER),                    \
                           GF_SERIES_WORD("value", DOUBLE)),                                       \
        GF_SERIES_LIST("label-and-value", STRING, "LABELS")

struct gf_series_options {
    struct gf_series_settings settings;
    uint8_t on_duplicate;          /* GF_SERIES_POLICIES: that of the series */
    struct gf_bytes time;          /* TIMESTAMP; or "*" */
    const struct gf_bytes *labels; /* names and values by turns; NULL without LABELS */
    uint32_t labels_count;         /* words */
};

/* Each of these returns NULL, or the error. */

/* gf_series_options_parse - the rest of the words. What they do not name stays as in `settings`. */
const char *gf_series_options_parse(struct gf_args *args, struct gf_series_settings settings,
                                    struct gf_series_options *ret_options);

/* gf_series_time_parse - "*" is `now_ms`. */
const char *gf_series_time_parse(struct gf_bytes word, uint64_t now_ms, int64_t *ret_time_ms);

/* gf_series_period_parse - the next two words, which may be "-" and "+". */
const char *gf_series_period_parse(struct gf_args *args, struct gf_period *ret_period);

/* gf_series_value_parse - a finite number, or NaN. */
bool gf_series_value_parse(struct gf_bytes word, double *ret_value);

/* gf_series_number_parse - a whole number that is not negative. */
bool gf_series_number_parse(struct gf_bytes word, int64_t *ret_number);

/* gf_series_options_apply - false: there is no memory, and nothing has changed. */
bool gf_series_options_apply(const struct gf_series_options *options, struct gf_series_head *head);
