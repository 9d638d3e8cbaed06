/* The words of the commands that read ranges. */
#pragma once

#include "modules/series/type.h"

#define GF_SERIES_PERIOD_ARGS                                                                      \
    GF_SERIES_WORD("from", STRING), GF_SERIES_WORD("to", STRING),                                  \
        GF_SERIES_OPTION("latest", TOKEN, "LATEST"),                                               \
        GF_SERIES_LIST("timestamp", INTEGER, "FILTER_BY_TS"),                                      \
        GF_SERIES_BLOCK_OF("bounds", "FILTER_BY_VALUE", GF_SERIES_WORD("min", DOUBLE),             \
                           GF_SERIES_WORD("max", DOUBLE)),                                         \
        GF_SERIES_OPTION("count", INTEGER, "COUNT"), GF_SERIES_OPTION("align", STRING, "ALIGN"),   \
        GF_SERIES_BLOCK_OF("aggregation", "AGGREGATION", GF_SERIES_WORD("aggregators", STRING),    \
                           GF_SERIES_WORD("duration", INTEGER),                                    \
                           GF_SERIES_OPTION("stamp", STRING, "BUCKETTIMESTAMP"),                   \
                           GF_SERIES_OPTION("empty", TOKEN, "EMPTY"))

struct gf_series_words {
    const struct gf_bytes *all; /* NULL: the option is not given */
    uint32_t count;
};

struct gf_series_request {
    /* Set before it is parsed: */
    bool has_period;     /* all but TS.GET and TS.MGET */
    bool has_filter;     /* TS.MGET and TS.MRANGE */
    uint32_t keys_count; /* of TS.NRANGE, which has a word of aggregators for each; or 0 */

    bool wants_latest;
    struct gf_series_words aggregators;
    bool wants_labels;
    struct gf_series_words selected;
    struct gf_series_words filter;
    bool omits_empty;
    const struct gf_bytes *group; /* the label of GROUPBY; or NULL */
    uint8_t reducer;
    struct gf_range range; /* with the aggregators of the first word */
};

/* gf_series_request_parse - the rest of the words. Returns NULL, or the error. */
const char *gf_series_request_parse(struct gf_args *args, bool is_reversed,
                                    struct gf_series_request *request);

/* gf_series_aggregators_parse - such as "min,max". */
bool gf_series_aggregators_parse(struct gf_bytes word,
                                 struct gf_range_aggregators *ret_aggregators);
