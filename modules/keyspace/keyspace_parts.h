/* What the files of the keyspace share: keyspace.c (single keys), walk.c (everything that goes
 * through many), access.c (who was used when), heap.c (moving objects). Private to them. */
#pragma once

#include "core/buf.h"
#include "core/list.h"
#include "modules/keyspace/catch_up.h"
#include "modules/keyspace/ghosts.h"
#include "modules/keyspace/heap.h"
#include "modules/keyspace/keyspace.h"
#include "modules/keyspace/stub.h"
#include "modules/keyspace/table.h"

struct gf_keyspace {
    struct gf_table table;                         /* first: the prefetches count on it */
    const struct gf_keyspace_context *context;     /* borrowed */
    struct gf_heap *heap;                          /* the context's, or its own */
    uint64_t volatile_count;                       /* objects with an expiry */
    uint64_t going_count;                          /* objects with GF_ENCODING_GOES */
    __extension__ unsigned __int128 expire_sum_ms; /* sum of their expire_ms */
    uint64_t random;                               /* state of the coin for access counts */
    struct gf_link heap_link;                      /* heap->keyspaces */
    uint64_t made_hash;                            /* of the last key that a put made */
    uint64_t made_ms;                              /* when; 0 = asked for already */
    uint64_t freed_ms;                             /* see freed.h */
    bool made_over_expired;
    uint32_t expire_debt; /* buckets that expiry slices have read beyond their budgets */
    uint32_t purge_line;  /* where the next purge slice goes on */
    uint32_t clear_line;  /* and the next clear slice */
    bool heap_owned;
    bool names_parts;                       /* freed.h */
    struct gf_buf *purged_names;            /* ... during a purge; otherwise NULL */
    uint8_t spared;                         /* enum gf_spared */
    const struct gf_walk_clock *walk_clock; /* or NULL; borrowed */
    uint64_t uses_since_ms;                 /* uses.h; 0: none are noted */
    struct gf_buf uses;                     /* ... the notes; owned */
    struct gf_tap *tap;                     /* or NULL; owned (pieces.h) */
    struct gf_buf observers;                /* with their states (observer.c) */
    uint64_t observed_initials;             /* bits for the first bytes of their prefixes */
    uint8_t heeds[UINT8_MAX + 1];           /* enum gf_heed, by gf_object_form */
    uint64_t unevictable_counts[2];         /* objects without an expiry, and with one */
    uint64_t rewinds_count;                 /* rewind.h */
    struct gf_ghosts ghosts;
    uint32_t upkeep_line; /* where gf_merit_upkeep last looked */
};

/* gf_object_is_unevictable - a tree of revisions has made promises, such as locks. */
static inline bool gf_object_is_unevictable(const struct gf_object *object)
{
    return gf_object_type(object) == GF_TYPE_REVISIONS;
}

/* When an object needs gf_keyspace_heed. One test serves the counts and the observers, so other
 * objects pay nothing for the observers. */
enum gf_heed {
    GF_HEED_NEW = 1u << 0,   /* a put has stored it */
    GF_HEED_KNOWN = 1u << 1, /* it moves, gets another expiry, or goes */
};

/* gf_object_form - the byte with its type and encoding. */
static inline uint8_t gf_object_form(const struct gf_object *object)
{
    return *(const uint8_t *)object;
}

/* gf_keyspace_heed - the object comes (count 1) or goes (-1). */
__attribute__((cold)) void gf_keyspace_heed(struct gf_keyspace *keyspace, struct gf_object *object,
                                            int64_t count);

/* For a keyspace that is created, and one that is destroyed. */
void gf_keyspace_begin_observers(struct gf_keyspace *keyspace);
void gf_keyspace_end_observers(struct gf_keyspace *keyspace);

/* gf_keyspace_value_is_gone - the slow half of gf_keyspace_is_expired: gf_type.gone. */
bool gf_keyspace_value_is_gone(const struct gf_keyspace *keyspace, const struct gf_object *object,
                               uint64_t now_ms);

/* gf_object_is_over - its own expiry has passed. */
static inline bool gf_object_is_over(const struct gf_object *object, uint64_t now_ms)
{
    return (object->flags & GF_OBJECT_EXPIRE) != 0 && gf_object_expire_ms(object) <= now_ms;
}

/* gf_keyspace_is_expired - the object counts as absent. */
static inline bool gf_keyspace_is_expired(const struct gf_keyspace *keyspace,
                                          const struct gf_object *object, uint64_t now_ms)
{
    if (GF_UNLIKELY(gf_object_goes(object)) && gf_keyspace_value_is_gone(keyspace, object, now_ms))
        return true;
    return gf_object_is_over(object, now_ms);
}

/* gf_keyspace_drop - remove the object at `place` and free it. Returns the bytes it occupied, not
 * counting a structure that is freed in slices. */
size_t gf_keyspace_drop(struct gf_keyspace *keyspace, uint64_t hash,
                        const struct gf_table_place *place);

/* gf_keyspace_keeps - see gf_heap.keeps. A replay, of which nobody is told, keeps nothing. */
static inline bool gf_keyspace_keeps(const struct gf_keyspace *keyspace,
                                     const struct gf_object *object, uint32_t class)
{
    return GF_UNLIKELY(keyspace->heap->keeps != NULL) && keyspace->context->gone &&
           keyspace->heap->keeps(keyspace, object, class);
}

/* gf_keyspace_going - tells who listens that an object goes by itself. */
static inline void gf_keyspace_going(const struct gf_keyspace *keyspace,
                                     const struct gf_object *object, uint32_t class)
{
    if (GF_UNLIKELY(keyspace->context->gone != NULL))
        keyspace->context->gone(keyspace->context, keyspace, object, class);
}

/* gf_keyspace_object_free - free an object that is in no bucket any more, and what it holds. */
void gf_keyspace_object_free(struct gf_keyspace *keyspace, struct gf_object *object);

/* gf_object_access_init, gf_object_access_touch - a new object's, a used one's access field;
 * gf_object_access_count - the slow half of it: counted, noted, or not to be touched at all. */
void gf_object_access_init(struct gf_keyspace *keyspace, uint64_t hash, struct gf_object *object,
                           uint64_t now_ms);
void gf_object_access_count(struct gf_keyspace *keyspace, struct gf_object *object,
                            uint64_t now_ms);

struct gf_evictor;

/* gf_keyspace_sample_values - gf_keyspace_sample for an evictor that wants no stubs. */
uint32_t gf_keyspace_sample_values(struct gf_keyspace *keyspace, const struct gf_evictor *evictor,
                                   uint64_t *seed, uint64_t now_ms, struct gf_victim *ret_victims);

struct gf_victim gf_victim_of(struct gf_keyspace *keyspace, enum gf_eviction_policy policy,
                              const struct gf_object *object, uint64_t now_ms);
#define GF_ACCESS_TICK_SHIFT 6 /* one tick of the access clock is 64 ms */
#define GF_ACCESS_MASK ((1u << GF_OBJECT_ACCESS_BITS) - 1)

/* gf_access_is_slow - `lfu`, `untouched`, `lrm` or `notes_uses` is set; in one test. */
static inline bool gf_access_is_slow(const struct gf_keyspace_context *context)
{
    uint32_t all;

    _Static_assert(offsetof(struct gf_keyspace_context, notes_uses) ==
                       offsetof(struct gf_keyspace_context, lfu) + 3,
                   "the four are neighbours");
    __builtin_memcpy(&all, (const char *)context + offsetof(struct gf_keyspace_context, lfu),
                     sizeof(all));
    return all != 0;
}

static inline void gf_object_access_touch(struct gf_keyspace *keyspace, struct gf_object *object,
                                          uint64_t now_ms)
{
    if (GF_UNLIKELY(gf_access_is_slow(keyspace->context))) {
        gf_object_access_count(keyspace, object, now_ms);
    } else {
        uint32_t ticks = (uint32_t)(now_ms >> GF_ACCESS_TICK_SHIFT) & GF_ACCESS_MASK;

        if (object->access != ticks) /* a hot key's line stays clean */
            object->access = ticks & GF_ACCESS_MASK;
    }
}
