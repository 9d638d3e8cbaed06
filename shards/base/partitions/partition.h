/* One slice of the key space: the databases of one partition.
 *
 * Lives on one core, its owner. While a command over several cores runs, it is lent: `owner` names
 * the coordinating core, and nobody else may touch it until it comes back. Functions here assert
 * that they are called on the owner.
 */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/list.h"
#include "modules/keyspace/keyspace.h"
#include "modules/module.h"
#include "modules/strict.h"
#include "shards/base/partitions/key_table.h"
#include "shards/base/partitions/untouched.h"
#include "shards/base/settings/destinations.h"

struct gf_event_bus;
struct gf_move_notes;
struct gf_router;

struct gf_partition {
    uint16_t owner;                     /* core that may touch it now                    */
    uint16_t id;                        /* 0 .. partitions_count - 1                     */
    uint32_t databases_count;           /* the option `databases`, and those of hidden.h */
    struct gf_keyspace_context context; /* shared by its keyspaces                       */
    struct gf_keyspace **databases;     /* made when first used, NULL before; owned      */
    _Atomic uint64_t accesses;          /* of its databases, about; any core may read it */
    struct gf_keyspace **garbage;       /* flushed, cleared in slices; owned             */
    uint32_t garbage_count;
    uint32_t garbage_capacity;
    struct gf_name_table watched;     /* gf_watched.node (watch.h)                     */
    struct gf_name_table waited;      /* struct gf_wait_line (waiters.h)                 */
    struct gf_list waited_ready;      /* gf_wait_line.ready_link, while it is on loan   */
    uint32_t waited_known;            /* lines, as its own core has counted them        */
    struct gf_list waited_leaving;    /* places that leave when it is back; not lent    */
    struct gf_name_table tracked;     /* gf_tracked.node (tracking.h)                  */
    uint64_t tracked_items;           /* their readers                                  */
    struct gf_move_notes *move_notes; /* while it moves to another node; or NULL; borrowed */
    uint64_t evictable;               /* keys, as its own core last counted them */
    uint64_t expiry_rests_until_ns;   /* see gf_expiry_slice */
    _Atomic uint32_t *node_garbage;   /* counted with those of all partitions; borrowed */
    struct gf_strict strict;
    int64_t hint_sizes[GF_DESTINATIONS_MAX]; /* bytes, about (hints/survey.h) */
};

void gf_partition_init(struct gf_partition *partition, uint16_t id, uint16_t owner,
                       uint32_t databases_count, const struct gf_keyspace_context *context,
                       _Atomic uint32_t *node_garbage);
void gf_partition_deinit(struct gf_partition *partition);

/* gf_partition_create_keyspace - the slow path of gf_partition_keyspace. */
struct gf_keyspace *gf_partition_create_keyspace(struct gf_partition *partition, uint32_t db);

/* gf_partition_keyspace - database `db`; never NULL. */
static inline struct gf_keyspace *gf_partition_keyspace(struct gf_partition *partition, uint32_t db)
{
    uint64_t accesses = atomic_load_explicit(&partition->accesses, memory_order_relaxed);

    GF_ASSERT(db < partition->databases_count);
    atomic_store_explicit(&partition->accesses, accesses + 1, memory_order_relaxed);
    if (GF_UNLIKELY(!partition->databases[db]))
        return gf_partition_create_keyspace(partition, db);
    return partition->databases[db];
}

/* gf_partition_clear - database `db` is empty at once; the old keyspace is freed in slices. */
void gf_partition_clear(struct gf_partition *partition, uint32_t db);

/* gf_partition_retire - takes a keyspace of its context that is none of its databases, and frees it
 * in slices. */
void gf_partition_retire(struct gf_partition *partition, struct gf_keyspace *keyspace);

/* gf_partition_flushed_count - keys that were cleared and are not freed yet. */
uint64_t gf_partition_flushed_count(const struct gf_partition *partition);

/* gf_partition_work - bounded background work: flushed keyspaces, growth, sliced frees.
 *
 * budget     objects or buckets to touch, about
 * Returns    true when there is more to do
 */
bool gf_partition_work(struct gf_partition *partition, uint32_t budget);

/* The partitions a command was given, as the command sees them. */
struct gf_partition_space {
    struct gf_space space;
    const struct gf_router *router;         /* borrowed                                  */
    struct gf_partition *const *partitions; /* all of the node by id; borrowed           */
    const uint16_t *given;                  /* ids it may walk with `at`, ascending      */
    uint32_t given_count;
    uint16_t core;                        /* core the command runs on                  */
    bool one_core;                        /* `walk` goes through that core's only      */
    struct gf_event_bus *events;          /* told of whole databases; NULL: nobody is  */
    const struct gf_untouched *untouched; /* that core's; borrowed */
};

/* gf_partition_space_init - a space on `core` that finds any key whose partition `core` owns.
 *
 * given      the ids for commands over all keys; borrowed while the space is used
 */
void gf_partition_space_init(struct gf_partition_space *space, const struct gf_router *router,
                             struct gf_partition *const *partitions, uint16_t core);
