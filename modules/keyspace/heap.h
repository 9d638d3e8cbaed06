/* The memory of objects: one slab for many keyspaces, meant to be those of all partitions of a
 * core.
 *
 * Each size of object in use costs half a page per heap, so few heaps waste little: 256 heaps with
 * values of all sizes up to 1000 bytes held 22 MB of free blocks besides 67 MB of objects, one heap
 * holds next to none.
 *
 * Big values that no key holds any more wait here to be freed in slices. They do not wait in their
 * keyspace, which may be locked or lent just when their memory is needed.
 *
 * A heap belongs to a core. While a partition is lent to another core, that core allocates and
 * frees in the heap too: gf_heap_lend before it is told, gf_heap_return when the partition is back.
 * That is needless if the heap's own core does nothing meanwhile.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/assert.h"
#include "core/bytes.h"
#include "core/list.h"
#include "core/slab.h"

struct gf_keyspace;
struct gf_object;
struct gf_pages;
struct gf_observer;
struct gf_type;

#define GF_HEAP_OBSERVERS_MAX 32

/* The keyspaces that may hold `key`: the index-th, NULL behind the last. */
typedef struct gf_keyspace *gf_heap_route(void *context, struct gf_bytes key, uint32_t index);

/* About the keys that were evicted from a heap's keyspaces. Only its own core evicts; the atomic
 * fields are also used by cores that have borrowed a keyspace. */
struct gf_evicted {
    double idle_ms;      /* their moving mean ... */
    uint32_t idle_count; /* ... over about so many */
    /* Under the policies of merit.h: */
    _Atomic uint32_t period_shift;   /* accesses within 2^this ticks are one use */
    uint64_t unused_count;           /* keys that had no uses */
    _Atomic uint64_t returned_count; /* ghosts that were found */
    size_t ghosts_debt;              /* bytes of ghosts that evictions have yet to pay for */
};

struct gf_heap {
    struct gf_slab slab;
    struct gf_list keyspaces; /* gf_keyspace.heap_link; whose objects are in the slab; changed
                                 between gf_slab_enter and gf_slab_leave */
    struct gf_list retired; /* values to be freed, oldest first; owned; changed like `keyspaces` */
    _Atomic uint32_t *retired_count;    /* how many; borrowed, or ... */
    _Atomic uint32_t retired_count_own; /* ... this one */
    struct gf_pages *pages;
    uint32_t pinned;      /* times that its objects must stay where they are */
    gf_heap_route *route; /* NULL: all keyspaces are searched, which only serves a few */
    void *route_context;
    uint64_t freed_count; /* retired values and flushed keys that were freed in slices */
    uint64_t moved_count; /* objects that were moved off sparse pages */
    bool pages_owned;
    bool shares_strings; /* replies may point at long strings (sharing.h) */
    uint32_t observers_count;
    const struct gf_observer *observers[GF_HEAP_OBSERVERS_MAX]; /* of all its keyspaces */
    struct gf_evicted evicted;
    struct gf_stub_store *stubs; /* or NULL; borrowed */
    /* Whether the object must stay for now, though the heap's own core finds it GF_EVENT_EXPIRED,
     * wants it GF_EVENT_EVICTED, or would purge its fields (GF_EVENT_HASH). NULL: none must. */
    bool (*keeps)(const struct gf_keyspace *keyspace, const struct gf_object *object,
                  uint32_t class);
};

/* gf_heap_create - a heap without objects.
 *
 * pages      where its pages come from, meant to be one source for the whole program; NULL: a
 *            source of its own (2 MiB at least: for tests)
 */
struct gf_heap *gf_heap_create(struct gf_pages *pages);
/* gf_heap_set_route - how evacuation finds the keyspace of an object. */
void gf_heap_set_route(struct gf_heap *heap, gf_heap_route *route, void *context);
/* gf_heap_set_counter - count retired values in `count`, which is 0: for other cores, which may
 * read it after the heap is gone. Before the first value is retired. */
void gf_heap_set_counter(struct gf_heap *heap, _Atomic uint32_t *count);
/* gf_heap_destroy - its keyspaces must have been destroyed. Frees what is retired. */
void gf_heap_destroy(struct gf_heap *heap);

/* gf_heap_lend, gf_heap_return - another core may, and may no more, work on keyspaces of this heap.
 * They count. Called by the heap's core only. */
static inline void gf_heap_lend(struct gf_heap *heap)
{
    gf_slab_share(&heap->slab);
}
static inline void gf_heap_return(struct gf_heap *heap)
{
    gf_slab_unshare(&heap->slab);
}
static inline bool gf_heap_is_lent(const struct gf_heap *heap)
{
    return gf_slab_is_shared(&heap->slab);
}

/* gf_heap_pin, gf_heap_unpin - somebody keeps, and no longer keeps, pointers to objects from one
 * turn to another. They count. Called by the heap's core only. */
static inline void gf_heap_pin(struct gf_heap *heap)
{
    heap->pinned++;
}
static inline void gf_heap_unpin(struct gf_heap *heap)
{
    GF_ASSERT(heap->pinned > 0);
    heap->pinned--;
}

/* gf_heap_retire - takes a value whose type has free_slice. Any core that may use the heap. */
void gf_heap_retire(struct gf_heap *heap, const struct gf_type *type, void *value);

static inline bool gf_heap_has_retired(const struct gf_heap *heap)
{
    return atomic_load_explicit(heap->retired_count, memory_order_relaxed) > 0;
}

/* gf_heap_free_slice - free about `budget` elements of retired values, also while the heap is lent
 * or pinned. Returns true when there is more to do. */
bool gf_heap_free_slice(struct gf_heap *heap, uint32_t budget);

/* gf_heap_work_slice - give pages back that few objects are on: moves the objects of up to `budget`
 * pages, but none while anything is lent or pinned. Pointers to objects are then no longer good.
 * Returns true when there is more to do. */
bool gf_heap_work_slice(struct gf_heap *heap, uint32_t budget);

/* gf_heap_free_size - bytes of its pages that hold no object: what evacuation may win. Exact while
 * nothing is lent. */
size_t gf_heap_free_size(const struct gf_heap *heap);
