/* From a field to its rope, and back. See list_option.h. */
#include "shards/base/settings/list_option.h"

#include "core/alloc.h"
#include "core/text.h"
#include "shards/base/settings/scope.h"
#include "shards/base/settings/settings.h"

bool gf_settings_is_list(const struct gf_option *row)
{
    return gf_settings_is_users(row) || gf_settings_is_indexes(row);
}

struct gf_rope *gf_settings_users(const struct gf_settings *settings)
{
    return gf_container(settings->user, struct gf_rope, initial);
}

struct gf_rope *gf_settings_indexes(const struct gf_settings *settings)
{
    return gf_container(settings->search_indexes, struct gf_rope, initial);
}

struct gf_rope *gf_settings_list(const struct gf_settings *settings, const struct gf_option *row)
{
    GF_ASSERT(gf_settings_is_list(row));
    return gf_settings_is_users(row) ? gf_settings_users(settings) : gf_settings_indexes(settings);
}

static void field_put(char **field, struct gf_rope *rope)
{
    if (*field)
        gf_rope_release(gf_container(*field, struct gf_rope, initial));
    *field = rope ? rope->initial : NULL;
}

void gf_settings_list_put(struct gf_settings *settings, struct gf_rope *rope)
{
    field_put(rope->syntax == GF_ROPE_USERS ? &settings->user : &settings->search_indexes, rope);
}

bool gf_settings_list_allows(struct gf_bytes piece)
{
    return !gf_text_has_any(piece, GF_BYTES("\0\r\n"));
}

void gf_settings_lists_init(struct gf_settings *settings)
{
    gf_free(GF_MEMORY_OTHER, settings->user);
    gf_free(GF_MEMORY_OTHER, settings->search_indexes);
    settings->user = gf_rope_create(GF_ROPE_USERS)->initial;
    settings->search_indexes = gf_rope_create(GF_ROPE_DEFINITIONS)->initial;
}

void gf_settings_lists_deinit(struct gf_settings *settings)
{
    field_put(&settings->user, NULL);
    field_put(&settings->search_indexes, NULL);
}
