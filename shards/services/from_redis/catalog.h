/* Makes the definitions of indexes follow those of the source, beside those that clients make here.
 *
 * A change runs behind the writes before it, but on a connection of its own. So its failure aborts
 * no transaction, and does not end the attempt: it is logged and counted. A change that has been
 * made already does nothing.
 *
 * Each primary of a cluster repeats a change at its own time, and a late one would undo later
 * changes. So once the first primary has used a name, only its changes of that name count.
 */
#pragma once

#include "protocol/rdb/indexes.h"
#include "shards/services/from_redis/writer.h"

#define GF_CATALOG_NAMES_MAX 4096u /* twice as many as a server can have */

/* Of one copy. */
struct gf_source_catalog {
    uint64_t names[GF_CATALOG_NAMES_MAX]; /* hashes of the first primary's; a ring */
    uint64_t names_count;                 /* ever added */
    bool is_busy;                         /* with a change of some primary */
    bool is_skipped;                      /* replicaof-skip-indexes, as the load began */
    uint64_t flush_serial;                /* of the newest instance that is older than all keys */
    uint64_t failures_count;
    char error[GF_SOURCE_WHY_MAX]; /* about the first failure, which may cause the others */
};

/* gf_source_catalog_init - just before the flush with which a load begins. */
void gf_source_catalog_init(struct gf_source_catalog *catalog, const struct gf_worker *worker);

/* Takes the changes of one primary, on its applier's routine. */
struct gf_catalog_feed {
    /* Besides the requests of a snapshot, it takes FT.ALTER, FT.ALIASDEL and a plain FT.DROPINDEX,
     * with at least one argument. FT._DROPALL drops only the source's indexes. */
    struct gf_rdb_index_visitor visitor;
    struct gf_source_catalog *catalog; /* borrowed */
    struct gf_source_writer *writer;   /* of that primary's data; borrowed */
    bool is_first;
};

struct gf_catalog_feed gf_catalog_feed_of(struct gf_source_catalog *catalog,
                                          struct gf_source_writer *writer, bool is_first);
