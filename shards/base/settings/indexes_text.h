/* The value of the option `search-indexes`, which may have a megabyte.
 *
 * A copy for each core would keep that core too long. So all settings that have a value point at
 * one text. It never changes, and any thread may hold and release it.
 */
#pragma once

#include <stdatomic.h>

#include "core/pace.h"

struct gf_settings;

struct gf_indexes_text {
    _Atomic uint32_t holders_count;
    size_t size;
    char data[]; /* and a zero byte */
};

/* gf_indexes_text_create - the pieces one after the other. The caller holds it. */
struct gf_indexes_text *gf_indexes_text_create(const struct gf_bytes *pieces, uint32_t count,
                                               struct gf_pace *pace);
struct gf_indexes_text *gf_indexes_text_acquire(struct gf_indexes_text *text);
void gf_indexes_text_release(struct gf_indexes_text *text); /* NULL is fine */

static inline struct gf_bytes gf_indexes_text_bytes(const struct gf_indexes_text *text)
{
    return (struct gf_bytes){text->data, text->size};
}

/* gf_indexes_text_allows - whether a piece is fit for a line of the config file. */
bool gf_indexes_text_allows(struct gf_bytes piece);

/* gf_indexes_text_of - borrowed until the settings get another. */
struct gf_indexes_text *gf_indexes_text_of(const struct gf_settings *settings);

/* gf_indexes_text_put - the settings take over the caller's hold, and release their old text. */
void gf_indexes_text_put(struct gf_settings *settings, struct gf_indexes_text *text);
