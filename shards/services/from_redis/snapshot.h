/* A source's RDB file: checked, or turned into commands.
 *
 * It is read through a window, which doubles until it holds a whole value, up to 4 GB.
 */
#pragma once

#include "core/pace.h"
#include "shards/base/settings/replicaof.h"
#include "shards/services/from_redis/sink.h"

struct gf_rdb_index_visitor;

struct gf_source_snapshot {
    uint64_t size;
    /* Appends those bytes of the file. false ends the reading. */
    bool (*read)(struct gf_source_snapshot *snapshot, uint64_t position, size_t size,
                 struct gf_buf *to);
    size_t piece_size; /* of the first window, at least 16; a larger value goes in pieces */
    uint64_t databases;
    uint64_t bulk_size_max;
    struct gf_pace *pace;                 /* or NULL */
    struct gf_rdb_index_visitor *indexes; /* needed with a sink */

    /* Results. */
    uint64_t keys_checked;
    uint64_t keys_loaded;
    uint64_t stream_database;
    bool has_module_state; /* besides keys and indexes; it is left out */
    char why[GF_SOURCE_WHY_MAX];
};

/* gf_source_snapshot_read - sink NULL: it only checks. false: see `why`. */
bool gf_source_snapshot_read(struct gf_source_snapshot *snapshot, struct gf_sink *sink);
