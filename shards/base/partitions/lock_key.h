/* Keys that are held or waited for, by hash. Only the locks (lock.h) change them. */
#pragma once

#include "shards/base/partitions/lock.h"

struct gf_row;

struct gf_lock_key {
    struct gf_lock_key *next; /* in its bucket */
    uint64_t hash;
    uint32_t held;            /* entries of granted claims that hold              */
    bool is_split_read;       /* ... all of them are split reads */
    bool has_writer;          /* ... and one of them may change it */
    struct gf_link held_link; /* ... while there are any: in its partition's `keys` */
    uint64_t since_ms;        /* ... and gf_locks.now_ms when its holder began    */
    struct gf_list queue;     /* gf_lock_place.link of who waits for it, oldest first */
    struct gf_row *last_row;  /* of the holders that are queued rows; requests/ keeps it ... */
    uint32_t last_index;      /* ... and which of that row's keys this is */
};

/* gf_lock_key_find - NULL: nobody holds it, and nobody waits for it. */
struct gf_lock_key *gf_lock_key_find(const struct gf_locks *locks, uint64_t hash);

/* gf_locks_has_writer - a command has locked this very key, and may change it. */
static inline bool gf_locks_has_writer(const struct gf_locks *locks, uint64_t hash)
{
    const struct gf_lock_key *key = gf_locks_idle(locks) ? NULL : gf_lock_key_find(locks, hash);

    return key && key->held > 0 && key->has_writer;
}

/* gf_locks_has_plain_waiter - a command waits for this very key, and will not hold it. */
bool gf_locks_has_plain_waiter(const struct gf_locks *locks, uint64_t hash);

/* gf_lock_key_use - it is about to be held or waited for. */
struct gf_lock_key *gf_lock_key_use(struct gf_locks *locks, uint64_t hash);

/* gf_lock_key_forget - of a key that nobody holds or waits for any more. */
void gf_lock_key_forget(struct gf_locks *locks, struct gf_lock_key *key);
