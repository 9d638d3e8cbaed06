/* Keys that are held or waited for, by hash. Only the locks (lock.h) change them. */
#pragma once

#include "shards/base/partitions/lock.h"

struct gf_lock_key {
    struct gf_named named;    /* first; with the key's hash */
    uint32_t held;            /* entries of granted claims that hold              */
    bool has_writer;          /* ... and one of them may change it */
    struct gf_link held_link; /* ... while there are any: in its partition's `keys` */
    uint64_t since_ms;        /* ... and gf_locks.now_ms when its holder began    */
    struct gf_list queue;     /* gf_lock_place.link of who waits for it, oldest first */
};

/* gf_lock_key_find - NULL: nobody holds it, and nobody waits for it. */
struct gf_lock_key *gf_lock_key_find(const struct gf_locks *locks, uint64_t hash);

/* gf_locks_has_writer - a command that may change this very key has locked it, or is placed. */
bool gf_locks_has_writer(const struct gf_locks *locks, uint64_t hash);

/* gf_lock_key_use - it is about to be held or waited for. */
struct gf_lock_key *gf_lock_key_use(struct gf_locks *locks, uint64_t hash);

/* gf_lock_key_forget - of a key that nobody holds or waits for any more. */
void gf_lock_key_forget(struct gf_locks *locks, struct gf_lock_key *key);
