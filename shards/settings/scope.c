/* The list of live options that each node has for itself. All other live options are shared. */
#include "shards/settings/scope.h"

#include "core/assert.h"
#include "shards/settings/settings.h"

static const size_t own_offsets[] = {
    offsetof(struct gf_settings, port),
    offsetof(struct gf_settings, bind),
    offsetof(struct gf_settings, loglevel),
    offsetof(struct gf_settings, cluster_announce_ip),
    offsetof(struct gf_settings, cluster_announce_port),
    offsetof(struct gf_settings, cluster_announce_hostname),
};

bool gf_settings_is_shared(const struct gf_option *row)
{
    if (!row || row->when != GF_OPTION_LIVE)
        return false;
    for (size_t i = 0; i < GF_COUNT(own_offsets); i++) {
        if (row->offset == own_offsets[i])
            return false;
    }
    return true;
}

bool gf_config_set_is_shared(const struct gf_bytes *words, uint32_t count)
{
    if (count < 4 || !gf_bytes_is(words[1], "SET"))
        return false;
    for (uint32_t i = 2; i < count; i += 2) {
        if (gf_settings_is_shared(gf_settings_find(words[i])))
            return true;
    }
    return false;
}
