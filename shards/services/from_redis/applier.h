/* Runs what one link has spooled: the snapshot, and then the stream until the attempt ends. */
#pragma once

#include "shards/services/from_redis/catalog.h"
#include "shards/services/from_redis/link.h"
#include "shards/services/from_redis/primaries.h"
#include "shards/services/from_redis/sentinels.h"
#include "shards/services/from_redis/snapshot.h"

struct gf_source_applier {
    struct gf_source_link link;
    struct gf_source_snapshot snapshot;
    struct gf_routine routine;
    struct gf_source_sentinels sentinels;
    const struct gf_primaries *primaries; /* borrowed */
    struct gf_source_catalog *catalog;    /* borrowed */
    bool is_loaded;
    uint64_t loaded_ns;
    uint64_t handled_offset; /* all whole commands and transactions before it have run */
};

/* gf_source_applier_check - the link's snapshot, on the caller's routine. false: the attempt has
 * ended. */
bool gf_source_applier_check(struct gf_source_applier *applier);

void gf_source_applier_start(struct gf_source_applier *applier,
                             const struct gf_primaries *primaries,
                             struct gf_source_catalog *catalog);
