/* Finds out from a served partition's log what some of its keys held before a transaction.
 *
 * The transaction still has the keys locked, so no entry has changed them since it got them. The
 * partition's core replays the log into a second partition, in slices, takes the values out, and
 * frees the rest. All other keys of the partition are served meanwhile.
 */
#pragma once

#include <stdatomic.h>

#include "core/buf.h"
#include "modules/keyspace/keyspace.h"
#include "shards/storage/log/fanout.h"

/* A key as the log has it. */
struct gf_retrieved {
    struct gf_retrieved *next;
    uint32_t db;
    struct gf_bytes key;   /* one of gf_retrieval.keys */
    struct gf_value value; /* as from gf_keyspace_take; owned */
    uint64_t expire_ms;
    uint64_t use; /* for gf_object_set_use */
};

/* The caller zeroes it, and sets the first five fields. */
struct gf_retrieval {
    uint16_t partition;
    uint64_t now_ms;             /* keys that have expired by then count as missing */
    const struct gf_bytes *keys; /* they are looked up in all databases; borrowed */
    size_t keys_count;
    struct gf_bytes staged; /* an entry that runs behind the log; may be empty; borrowed */

    bool has_failed;            /* the log cannot be read or run, or the node is deposed */
    struct gf_retrieved *found; /* owned by the caller; of GF_MEMORY_OTHER */

    struct gf_fanout fanout;
    _Atomic uint32_t pending; /* the fanout, and the replay */
};

/* gf_retrieval_start - on any core. `retrieval` stays untouched until gf_retrieval_is_over. */
void gf_retrieval_start(struct gf_worker *worker, struct gf_retrieval *retrieval);

static inline bool gf_retrieval_is_over(const struct gf_retrieval *retrieval)
{
    return atomic_load(&retrieval->pending) == 0;
}
