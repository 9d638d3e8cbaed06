/* What the files of the TS commands share. */
#pragma once

#include "modules/calls.h"
#include "modules/place.h"
#include "modules/series/range.h"

#define GF_SERIES_ERROR(text) "ERR TSDB: " text
#define GF_SERIES_NO_KEY GF_SERIES_ERROR("the key does not exist")
#define GF_SERIES_BAD_WORDS GF_SERIES_ERROR("wrong parameters")
#define GF_SERIES_TOO_MANY_ROWS                                                                    \
    GF_SERIES_ERROR("the result is too large: use COUNT, or longer buckets")

/* The parts of a row that these commands have. */
#define GF_SERIES_ROW .group = "timeseries", .since = "8.0.0"
#define GF_SERIES_KEY_ROW GF_SERIES_ROW, .key_first = 1, .key_last = 1, .key_step = 1
#define GF_SERIES_LINKED .more_flags = GF_CALLS | GF_CALLS_IF_LINKED

#define GF_SERIES_WORD(word, kind)                                                                 \
    {                                                                                              \
        .name = word, .type = GF_ARG_##kind                                                        \
    }
#define GF_SERIES_OPTION(word, kind, keyword)                                                      \
    {                                                                                              \
        .name = word, .type = GF_ARG_##kind, .flags = GF_ARG_OPTIONAL, .token = keyword            \
    }
#define GF_SERIES_LIST(word, kind, keyword)                                                        \
    {                                                                                              \
        .name = word, .type = GF_ARG_##kind, .flags = GF_ARG_OPTIONAL | GF_ARG_MULTIPLE,           \
        .token = keyword                                                                           \
    }
#define GF_SERIES_BLOCK_OF(word, keyword, ...)                                                     \
    {                                                                                              \
        .name = word, .type = GF_ARG_BLOCK, .flags = GF_ARG_OPTIONAL, .token = keyword,            \
        GF_ARGS(__VA_ARGS__)                                                                       \
    }

/* gf_series_refuse - answers the error, unless it is NULL. Returns whether it has. */
static inline bool gf_series_refuse(struct gf_exec *x, const char *error)
{
    if (error)
        gf_reply_error_text(x->reply, error);
    return error != NULL;
}

/* gf_series_of - NULL for no object, and for another type. */
static inline struct gf_series *gf_series_of(const struct gf_object *object)
{
    return object && gf_object_type(object) == GF_TYPE_SERIES ? gf_object_pointer(object) : NULL;
}

/* gf_series_existing - the series of an object; or NULL, which is answered. */
struct gf_series *gf_series_existing(struct gf_exec *x, const struct gf_object *object);

/* gf_series_calls - of a command that always calls; or NULL, which is answered. */
struct gf_calls *gf_series_calls(struct gf_exec *x);
