/* One block with a count of its holders. gf_settings.search_indexes points at its bytes. */
#include "shards/base/settings/indexes_text.h"

#include "core/alloc.h"
#include "core/text.h"
#include "shards/base/settings/settings.h"

struct gf_indexes_text *gf_indexes_text_create(const struct gf_bytes *pieces, uint32_t count,
                                               struct gf_pace *pace)
{
    struct gf_indexes_text *text;
    size_t size = 0;

    for (uint32_t i = 0; i < count; i++)
        size += pieces[i].size;
    text = gf_alloc(GF_MEMORY_OTHER, sizeof(*text) + size + 1);
    atomic_init(&text->holders_count, 1);
    text->size = 0;
    for (uint32_t i = 0; i < count; i++) {
        gf_pace_copy(pace, text->data + text->size, pieces[i]);
        text->size += pieces[i].size;
    }
    text->data[size] = '\0';
    return text;
}

struct gf_indexes_text *gf_indexes_text_acquire(struct gf_indexes_text *text)
{
    uint32_t before = atomic_fetch_add(&text->holders_count, 1);

    GF_ASSERT(before > 0);
    return text;
}

void gf_indexes_text_release(struct gf_indexes_text *text)
{
    if (text && atomic_fetch_sub(&text->holders_count, 1) == 1)
        gf_free(GF_MEMORY_OTHER, text);
}

bool gf_indexes_text_allows(struct gf_bytes piece)
{
    return !gf_text_has_any(piece, GF_BYTES("\0\r\n"));
}

struct gf_indexes_text *gf_indexes_text_of(const struct gf_settings *settings)
{
    return gf_container(settings->search_indexes, struct gf_indexes_text, data);
}

void gf_indexes_text_put(struct gf_settings *settings, struct gf_indexes_text *text)
{
    if (settings->search_indexes)
        gf_indexes_text_release(gf_indexes_text_of(settings));
    settings->search_indexes = text ? text->data : NULL;
}
