/* What the files of cold/ share. Private to them. */
#pragma once

#include "modules/key_batch.h"
#include "modules/keyspace/evict.h"
#include "shards/base/partitions/name_table.h"
#include "shards/storage/cold/cold.h"
#include "shards/storage/cold/extent_cache.h"
#include "shards/storage/cold/extents.h"
#include "shards/storage/cold/fetch.h"
#include "shards/storage/cold/file.h"
#include "shards/storage/cold/large_keys.h"
#include "shards/storage/cold/long_values.h"
#include "shards/storage/cold/warming.h"
#include "shards/storage/memory/databases.h"

/* A record that has been read, or is about to be. It pins its place. */
struct gf_cold_read {
    struct gf_named named; /* first; in gf_cold.fetched, once it is read */
    struct gf_link link;   /* a queue of reads; later gf_cold.guests */
    struct gf_cold_read *next_in_fetch;
    struct gf_fetch *fetch; /* or NULL */
    struct gf_cold *cold;
    uint64_t place;
    uint32_t references;            /* under the lock */
    int error;                      /* of the read or the checksum */
    char *data;                     /* the record; NULL until it is read; owned */
    struct gf_cold_record record;   /* in `data` */
    const struct gf_keyspace *host; /* of a guest. It may be gone, so it is only compared */
    bool is_abroad; /* another core has read it, and has yet to enter it into `fetched` */
    struct gf_file_op op;

    /* Of a long string: `data` is all of it, and its extents are read as records of their own. */
    struct gf_long_value *value;         /* a reference; or NULL */
    uint32_t begun_count, reading_count; /* of its extents */
    bool is_listed;                      /* in `fetched`; under the file's lock */
    bool is_taken;                       /* its value owns `data` */
    struct gf_cold_read *whole;          /* of one of those extents; or NULL */
    uint32_t whole_offset;
};

struct gf_cleaner {
    struct gf_cold_segment *segment; /* pinned; NULL: idle */
    uint64_t offset, end;            /* in the file: of the next record, and behind the last */
    struct gf_file_op read;          /* owns its data, or NULL */
    bool is_reading;
    struct gf_timer repeat; /* before it goes over the segment again */
    uint32_t repeats;
    uint64_t filled_size;    /* of the values that it has sent to memory in this tick */
    uint64_t idle_live_size; /* the file's, when no segment was worth cleaning in this tick; or 0 */
};

struct gf_stall {
    uint64_t writes_seen;  /* gf_cold_file.writes at the last tick */
    uint64_t quiet_ticks;  /* in a row, without progress in the file */
    uint64_t waited_ticks; /* in a row, in which somebody wanted to wait for room */
    bool has_waiter;       /* in this tick */
};

struct gf_warming {
    struct gf_buf wanted; /* of struct gf_warm_key; the newest go first */
    struct gf_warm_key batch[32];
    uint32_t batch_count;
    struct gf_fetch fetch; /* of the batch */
    uint64_t spent_size;   /* in this tick */
};

#define GF_COLD_LOCATED_MAX 1024u

struct gf_cold {
    struct gf_cold_file file;
    struct gf_worker *worker;
    struct gf_op work; /* sends guests back, and cleans */
    uint32_t ticks;
    bool is_leaving;
    struct gf_cleaner cleaner;
    struct gf_stall stall;
    struct gf_warming warming;
    struct gf_list offers;   /* gf_cold_offer.link */
    int64_t retried_size;    /* the least data in memory since new data last paid for a search */
    struct gf_fetch rewrite; /* gf_cold_rewrite_fetch */
    struct gf_extents extents;
    struct gf_extent_cache cache;
    struct gf_long_values longs;
    struct gf_large_keys large;
    /* Pauses the fiber that runs for a moment. false: none does that can. Set by a room above. */
    bool (*rest)(struct gf_worker *worker, bool in_key);
    struct gf_located located[GF_COLD_LOCATED_MAX]; /* gf_cold_command_locate */

    /* fetch.c */
    struct gf_list queues[2]; /* reads that wait, by gf_fetch.is_background */
    struct gf_list complete;  /* long strings that needed no read of the disk */
    struct gf_op completing;
    uint32_t reading_count;
    size_t reading_size;

    /* load.c */
    int64_t data_size_before;         /* this core's account when its present load began */
    struct gf_long_value *long_guest; /* ... if that makes one; a reference */
    int64_t loaded_size;              /* what loads of its own values have added to that account */
    uint64_t guests_out;              /* how often a guest was taken from its list */
    bool keeps_guests;                /* gf_cold_keep_guests */
    _Atomic int64_t unbooked_size;    /* bytes of its values that other cores have loaded */

    /* spill.c */
    struct gf_evictor evictor;
    struct gf_databases databases; /* with keys, in any form */
    uint32_t forms_count;          /* one more than the highest form with keys */
    uint64_t coldness_ms;          /* of the present search, at least */
    bool has_met_hot;              /* ... which has ended at a value that is used more */
    int64_t credit;          /* bytes that have gone out, less the cost of the search for them */
    double last_use_ms;      /* moving mean of the values that went out */
    bool is_awaited;         /* memory waits for the file, or for locks */
    bool has_met_locks;      /* the last search has passed over values for their locks */
    _Atomic bool is_held_up; /* gf_cold_is_held_up; any core reads it */
    struct gf_buf payload;   /* of the value that goes out */

    /* Under the file's lock. */
    struct gf_name_table fetched;  /* by place */
    struct gf_list guests;         /* records whose values are in memory for one use */
    uint64_t guests_in;            /* how often one was added to that list */
    uint64_t stay_idle_ms;         /* a value stays if it is used again within this time */
    struct gf_cold_figures counts; /* those that only grow */
};

/* ---- cold.c ---- */

/* gf_cold_poke - gf_cold.work runs in this turn. */
void gf_cold_poke(struct gf_cold *cold);

/* gf_cold_is_second - the keyspace is offered, and is not the served one. So the locks on keys of
 * the same names do not hold for it. `keyspace` may be NULL or freed. */
bool gf_cold_is_second(const struct gf_worker *worker, uint16_t partition,
                       const struct gf_keyspace *keyspace);

/* gf_cold_databases - the keyspaces of one form of a partition: served, followed, or arriving from
 * another node. NULL if there is none, or it may not be touched now. */
#define GF_COLD_FORMS 3u
struct gf_keyspace *const *gf_cold_databases(const struct gf_worker *worker, uint16_t partition,
                                             uint32_t form);

/* gf_cold_database_of - UINT32_MAX unless it is one of those. It may be gone: it is only
 * compared. */
uint32_t gf_cold_database_of(const struct gf_worker *worker, uint16_t partition,
                             const struct gf_keyspace *keyspace);

static inline bool gf_cold_has_keyspace(const struct gf_worker *worker, uint16_t partition,
                                        const struct gf_keyspace *keyspace)
{
    return gf_cold_database_of(worker, partition, keyspace) != UINT32_MAX;
}

/* gf_cold_here - of the core that runs, which may not be that of a record's file. */
struct gf_cold *gf_cold_here(void);

/* A key of a record. */
struct gf_cold_key {
    uint64_t hash;
    uint16_t partition;
    bool is_free; /* no command holds it, or waits for it */
};
struct gf_cold_key gf_cold_key_of(const struct gf_worker *worker, struct gf_bytes key);

/* ---- fetch.c; any core ---- */

/* gf_cold_read_acquire - the record that was fetched or is buffered; otherwise it blocks.
 * gf_cold_read_now - one of its own, never a fetched one. */
struct gf_cold_read *gf_cold_read_acquire(struct gf_cold *cold, uint64_t place);
struct gf_cold_read *gf_cold_read_now(struct gf_cold *cold, const uint64_t *place);

/* gf_cold_read_take - the caller gets the `data` of a long string. */
char *gf_cold_read_take(struct gf_cold_read *read);

/* gf_fetch_add_place - gf_fetch_add for a place in any core's file. */
void gf_fetch_add_place(struct gf_cold *cold, struct gf_fetch *fetch, const uint64_t *place);

void gf_cold_read_release(struct gf_cold_read *read);

/* ---- load.c ---- */

void gf_cold_load_init(struct gf_cold *cold);
void gf_cold_load_deinit(struct gf_cold *cold);

/* gf_cold_guests_leave - some become stubs again. Returns whether any guest has left the list. */
bool gf_cold_guests_leave(struct gf_cold *cold);

/* ---- spill.c ---- */

/* gf_cold_file_state - GF_SPILL_DONE: something may go out now. */
enum gf_spill gf_cold_file_state(struct gf_cold *cold);

/* gf_cold_record_of - valid until the next call. false: this value stays in memory. */
bool gf_cold_record_of(struct gf_cold *cold, const struct gf_keyspace *keyspace,
                       const struct gf_object *object, struct gf_cold_record *ret_record);

/* gf_cold_send_out - of a key that no command uses. Returns its bytes; 0: it stays. */
uint32_t gf_cold_send_out(struct gf_cold *cold, struct gf_keyspace *keyspace, uint64_t hash,
                          struct gf_object *object);
void gf_spill_tick(struct gf_cold *cold);

/* gf_spill_expect - a large value is coming, which pays for a search. */
void gf_spill_expect(struct gf_cold *cold);

/* gf_spill_retry - searches again before the next tick, if the data has grown enough. */
void gf_spill_retry(struct gf_cold *cold);

/* ---- stall.c ---- */

void gf_stall_tick(struct gf_cold *cold);

/* Asked at each look of a wait for room: in this core's file, or in any. false: it has stalled. */
bool gf_stall_may_wait_for_core(struct gf_cold *cold);
bool gf_stall_may_wait_for_node(struct gf_cold *cold);

/* ---- offer.c ---- */

/* gf_cold_offered - the served or the other form of a partition, if it is offered; or NULL. */
struct gf_partition *gf_cold_offered(const struct gf_worker *worker, uint16_t id, bool is_served);
bool gf_cold_key_is_free(const struct gf_worker *worker, uint16_t partition, uint64_t hash);

/* ---- warming.c ---- */

/* gf_warming_add_stub - gf_stub_store.warm. */
void gf_warming_add_stub(struct gf_stub_store *store, const struct gf_keyspace *keyspace,
                         const struct gf_object *stub);

void gf_warming_step(struct gf_cold *cold);
void gf_warming_deinit(struct gf_warming *warming);

/* ---- cleaner.c ---- */

/* gf_cleaner_start - if few segments are free. Returns whether the cleaner is at work. */
bool gf_cleaner_start(struct gf_cold *cold);
void gf_cleaner_step(struct gf_cold *cold);

/* gf_cleaner_reads_new_segment - it awaits a read, in its first pass over that segment. */
bool gf_cleaner_reads_new_segment(const struct gf_cold *cold);

/* gf_cleaner_wants - few segments are free, and pins keep that of this place from being one. */
bool gf_cleaner_wants(const struct gf_cold *cold, uint64_t place);
