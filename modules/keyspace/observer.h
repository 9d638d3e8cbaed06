/* Tells whoever derives data from keys, such as an index, which keys have changed.
 *
 * The keyspace itself calls an observer. So it also hears of what has no event: the replay of the
 * log, a follower's writes, keys that arrive from another node, expiry and eviction.
 *
 * An observer has a state in each keyspace. The state goes with its keyspace: to the core that
 * borrows it, to another database in SWAPDB, and to its end in FLUSHDB. So it needs no lock.
 */
#pragma once

#include "modules/keyspace/keyspace.h"

struct gf_observer {
    uint32_t types;                  /* a bit for each id of a type whose keys it observes */
    const struct gf_bytes *prefixes; /* ... if they begin with one of these */
    uint32_t prefixes_count;         /* 0: whatever they begin with */

    /* Returns the state for a new, empty keyspace. Only a module's observer needs it. */
    void *(*create)(void);
    /* The key is being made, changed or removed. This may be called several times for one change,
     * and in the middle of it. So it only notes the key, and must not use the keyspace. */
    void (*changed)(void *state, struct gf_bytes key);
    /* The keyspace is freed. Its keys have gone without a call of `changed`. */
    void (*ended)(void *state);
};

/* gf_observer_state - or NULL, if it does not observe this keyspace. */
void *gf_observer_state(const struct gf_observer *observer, const struct gf_keyspace *keyspace);

/* The rest is for the server and its built-in types. */

/* gf_keyspace_changed - the value was changed in place, or with gf_keyspace_resize. Hashes and JSON
 * documents call it. gf_exec_changed does so for all types while a module has an observer. */
void gf_keyspace_changed(struct gf_keyspace *keyspace, struct gf_object *object);

/* In the encoding of a hash: an observer may cover its key. Other hashes skip the call above. The
 * keyspace sets this bit, and it is no part of the value. */
#define GF_HASH_OBSERVED 4u

/* gf_observer_heed - from now on, the observers that cover this key hear of its changes. */
static inline void gf_observer_heed(struct gf_object *object)
{
    if (object->type == GF_TYPE_HASH && !(object->encoding & GF_HASH_OBSERVED))
        object->encoding |= GF_HASH_OBSERVED;
}

/* gf_observer_attach - borrows both. A key that exists is observed only after gf_observer_adopt,
 * which returns whether the observer covers it. gf_observer_detach does not call `ended`. */
void gf_observer_attach(const struct gf_observer *observer, struct gf_keyspace *keyspace,
                        void *state);
bool gf_observer_adopt(const struct gf_observer *observer, struct gf_object *object);
void gf_observer_detach(const struct gf_observer *observer, struct gf_keyspace *keyspace);

/* gf_observer_attach_sieve - `sieve` is called instead of `changed`, for at least the keys that the
 * observer covers. It returns whether it wants to hear of that key again. */
typedef bool gf_observer_sieve(void *state, const struct gf_object *object);
void gf_observer_attach_sieve(const struct gf_observer *observer, struct gf_keyspace *keyspace,
                              void *state, gf_observer_sieve *sieve);
