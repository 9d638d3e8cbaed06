/* The list of live options that each node has for itself. All other live options are shared. */
#include "shards/base/settings/scope.h"

#include <string.h>

#include "core/assert.h"
#include "shards/base/settings/replicaof.h"
#include "shards/base/settings/settings.h"

static const size_t own_offsets[] = {
    offsetof(struct gf_settings, port),
    offsetof(struct gf_settings, bind),
    offsetof(struct gf_settings, loglevel),
    offsetof(struct gf_settings, pipeline_order),
    offsetof(struct gf_settings, export_rdb_version),
    offsetof(struct gf_settings, export_databases),
    offsetof(struct gf_settings, export_skip_trees),
    offsetof(struct gf_settings, export_skip_stream_marks),
    offsetof(struct gf_settings, cluster_announce_ip),
    offsetof(struct gf_settings, cluster_announce_port),
    offsetof(struct gf_settings, cluster_announce_tls_port),
    offsetof(struct gf_settings, cluster_announce_hostname),
    offsetof(struct gf_settings, cluster_slot_stats_enabled),
    offsetof(struct gf_settings, search_timeout),
    offsetof(struct gf_settings, search_max_steps),
    offsetof(struct gf_settings, search_max_memory),
    offsetof(struct gf_settings, search_max_pending),
    offsetof(struct gf_settings, search_max_unlinked),
    offsetof(struct gf_settings, search_max_queries),
    offsetof(struct gf_settings, search_max_cursors),
};

bool gf_settings_is_of_tls(const struct gf_option *row)
{
    return strncmp(row->name, "tls_", strlen("tls_")) == 0;
}

bool gf_settings_is_indexes(const struct gf_option *row)
{
    return row && row->offset == offsetof(struct gf_settings, search_indexes);
}

bool gf_settings_is_destinations(const struct gf_option *row)
{
    return row && row->offset == offsetof(struct gf_settings, hint_destinations);
}

bool gf_settings_is_shared(const struct gf_option *row)
{
    if (row && row->offset == offsetof(struct gf_settings, client_pause_status))
        return true;
    if (!row || row->when != GF_OPTION_LIVE || gf_settings_is_of_tls(row))
        return gf_settings_is_users(row) || gf_settings_is_indexes(row) ||
               gf_settings_is_destinations(row) ||
               gf_settings_is_of_source(row); /* commands change them */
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
    if (gf_bytes_is(words[0], "FT.CONFIG"))
        return gf_bytes_is(words[2], "DEFAULT_DIALECT");
    for (uint32_t i = 2; i < count; i += 2) {
        if (gf_settings_is_shared(gf_settings_find(words[i])))
            return true;
    }
    return false;
}

void gf_settings_take_own(struct gf_settings *to, const struct gf_settings *before,
                          const struct gf_settings *after)
{
    size_t count;
    const struct gf_option *rows = gf_settings_rows(&count);

    for (const struct gf_option *row = rows; row < rows + count; row++) {
        char number[GF_SETTINGS_VALUE_SIZE];
        char why[256];
        int error = GF_OK;

        if (row->when == GF_OPTION_LIVE && !gf_settings_is_shared(row) &&
            gf_settings_differ(before, after, row))
            error =
                gf_settings_set(to, row, gf_settings_value(after, row, number), why, sizeof(why));
        GF_ASSERT(error == GF_OK);
    }
}
