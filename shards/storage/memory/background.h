/* Work that no client asked for: expiry, eviction ahead of writes, growth of tables, and freeing
 * flushed data. It takes at most GF_BACKGROUND_SLICE_NS per turn, and less where turns are short.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/driver.h"
#include "shards/storage/memory/databases.h"

struct gf_keyspace;
struct gf_worker;

#define GF_BACKGROUND_SLICE_NS 200000u   /* of one turn */
#define GF_BACKGROUND_TICK_NS 100000000u /* 100 ms: how often a quiet core looks around */

struct gf_background {
    struct gf_worker *worker;
    struct gf_op work;             /* deferred while there is work for the next turn */
    uint64_t slice_end_ns;         /* of the last slice of a round */
    uint32_t next_partition;       /* index into worker->owned: where the round goes on */
    uint32_t round_idle;           /* partitions in a row that had nothing to do */
    uint32_t ticks;                /* so far */
    bool missed;                   /* a round has passed over a partition that was not here */
    uint64_t announced;            /* the activity at the last gf_expiry_announce; 0: one is due */
    uint64_t evictable;            /* the sum of gf_partition.evictable */
    uint64_t expire_paused;        /* DEBUG SET-ACTIVE-EXPIRE 0 */
    uint64_t writes_wait_until_ns; /* for the indexes to catch up (indexes/backlog.h) */
    struct gf_databases databases; /* with evictable keys */
    struct gf_keyspace *const **included; /* gf_eviction_include, by partition; or NULL; owned */
    struct gf_activity *activity;         /* owned */
    struct gf_defrag *defrag;             /* NULL until its first round; owned */

    /* For gf_expiry_reclaim. */
    uint64_t between_commands_ms; /* the Unix time of the last slice or tick */
    uint64_t reclaim_rests_until_ns;
    uint64_t stale_buckets;  /* read in vain, since it last caught up */
    uint32_t next_reclaimed; /* modulo owned_count, an index into worker->owned */
};

struct gf_background *gf_background_create(struct gf_worker *worker);
void gf_background_destroy(struct gf_background *background);

/* gf_background_poke - there is work (a flush, a big delete): do not wait for the next tick. */
void gf_background_poke(struct gf_worker *worker);

/* gf_background_tick - starts a round over the partitions if one is due. */
void gf_background_tick(struct gf_worker *worker);

/* gf_background_catch_up - many partitions are free again: repeats a round that missed them. */
void gf_background_catch_up(struct gf_worker *worker);

/* gf_background_only_spills - no key may be evicted now, but a replay, a script or reads may need
 * values to go to disk. */
bool gf_background_only_spills(const struct gf_worker *worker);

/* gf_background_may_have_keys - false: all partitions of this core are empty, copies included. */
bool gf_background_may_have_keys(const struct gf_worker *worker);
