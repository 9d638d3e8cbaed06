/* Reading the text of a path or a pattern from the front. `rest` is what has not been read. */
#pragma once

#include "core/bytes.h"

/* gf_rest_peek - the next byte; at the end, 0. */
static inline char gf_rest_peek(const struct gf_bytes *rest)
{
    return rest->size > 0 ? rest->data[0] : '\0';
}

static inline bool gf_rest_is_at(const struct gf_bytes *rest, const char *any_of)
{
    return gf_rest_peek(rest) && strchr(any_of, rest->data[0]);
}

static inline struct gf_bytes gf_rest_take(struct gf_bytes *rest, size_t size)
{
    struct gf_bytes taken = {.data = rest->data, .size = size};

    rest->data += size;
    rest->size -= size;
    return taken;
}

/* gf_rest_accept - takes `word` if it comes next. */
static inline bool gf_rest_accept(struct gf_bytes *rest, const char *word)
{
    size_t size = strlen(word);

    if (rest->size < size || memcmp(rest->data, word, size) != 0)
        return false;
    gf_rest_take(rest, size);
    return true;
}

/* gf_rest_span - takes bytes for as long as they are from `first` to `last`. */
static inline struct gf_bytes gf_rest_span(struct gf_bytes *rest, char first, char last)
{
    size_t size = 0;

    while (size < rest->size && rest->data[size] >= first && rest->data[size] <= last)
        size++;
    return gf_rest_take(rest, size);
}
