/* What the option `cache` chooses. See cache.h. */
#include "shards/base/settings/cache.h"

#include "core/assert.h"
#include "core/error.h"
#include "shards/base/settings/loader.h"
#include "shards/base/settings/settings.h"

static void default_set(struct gf_loader *loader, const char *name, const char *value)
{
    const struct gf_option *row = gf_settings_find(gf_bytes_of(name));
    char why[256];
    int error = GF_OK;

    if (!gf_loader_has_named(loader, row))
        error = gf_settings_set(loader->settings, row, gf_bytes_of(value), why, sizeof(why));
    GF_ASSERT(error == GF_OK);
}

static bool wants_log(const struct gf_loader *loader)
{
    if (!loader->settings->durability_is_implied)
        return loader->settings->durability != GF_DURABILITY_NONE;
    return loader->asks_for_log || loader->settings->cluster_copies > 1;
}

void gf_cache_set_defaults(struct gf_loader *loader)
{
    struct gf_settings *settings = loader->settings;

    if (settings->cache == 0)
        return;
    default_set(loader, "maxmemory-policy", "allkeys-hits");
    default_set(loader, "maxmemory-clients", "10%");
    if (settings->peers[0] || settings->join[0])
        default_set(loader, "cluster-leaders", "spread");
    if (wants_log(loader))
        return;
    settings->durability = GF_DURABILITY_NONE;
    settings->durability_is_implied = false;
    default_set(loader, "cluster-copies", "1");
}
