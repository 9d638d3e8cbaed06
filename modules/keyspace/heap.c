/* The heap, and how it moves objects. Only one bucket points to an object, and the object's key
 * leads to that bucket. So any object can be moved. */
#include "modules/keyspace/heap.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "modules/keyspace/disposal.h"
#include "modules/keyspace/keyspace_parts.h"
#include "modules/keyspace/links.h"
#include "modules/keyspace/type.h"

#define FREE_STEP 16u /* elements of one call of gf_type.free_slice */

struct retired {
    struct gf_link link; /* gf_heap.retired */
    const struct gf_type *type;
    void *value;
};

/* All cores read the links, so they share no cache line with what the heap's own core writes. */
struct heap_with_links {
    struct gf_heap heap;
    char before[64];
    struct gf_links links;
    char behind[64];
};

struct gf_links *gf_heap_links(struct gf_heap *heap)
{
    return &gf_container(heap, struct heap_with_links, heap)->links;
}

struct gf_heap *gf_heap_create(struct gf_pages *pages)
{
    struct gf_heap *heap = gf_alloc_zero(GF_MEMORY_DATA, sizeof(struct heap_with_links));

    heap->pages_owned = pages == NULL;
    heap->pages = pages ? pages : gf_pages_create();
    gf_slab_init(&heap->slab, heap->pages);
    gf_list_init(&heap->keyspaces);
    gf_list_init(&heap->retired);
    heap->retired_count = &heap->retired_count_own;
    return heap;
}

void gf_heap_destroy(struct gf_heap *heap)
{
    if (!heap)
        return;
    GF_ASSERT(gf_list_empty(&heap->keyspaces));
    while (gf_heap_free_slice(heap, UINT32_MAX))
        continue;
    gf_slab_deinit(&heap->slab);
    gf_links_deinit(gf_heap_links(heap));
    if (heap->pages_owned)
        gf_pages_destroy(heap->pages);
    gf_free(GF_MEMORY_DATA, heap);
}

void gf_heap_set_route(struct gf_heap *heap, gf_heap_route *route, void *context)
{
    heap->route = route;
    heap->route_context = context;
}

void gf_heap_set_counter(struct gf_heap *heap, _Atomic uint32_t *count)
{
    GF_ASSERT(!gf_heap_has_retired(heap));
    heap->retired_count = count;
}

void gf_heap_retire(struct gf_heap *heap, const struct gf_type *type, void *value)
{
    struct retired *retired = gf_alloc(GF_MEMORY_DATA, sizeof(*retired));

    GF_ASSERT(type->free_slice != NULL);
    *retired = (struct retired){.type = type, .value = value};
    gf_slab_enter(&heap->slab);
    gf_list_push_back(&heap->retired, &retired->link);
    atomic_fetch_add_explicit(heap->retired_count, 1, memory_order_relaxed);
    gf_slab_leave(&heap->slab);
}

/* The value is off the list while it is worked on, so the lock is not held for that long. */
static void retired_step(struct gf_heap *heap)
{
    struct retired *retired;
    struct gf_link *link;

    gf_slab_enter(&heap->slab);
    link = gf_list_pop_front(&heap->retired);
    gf_slab_leave(&heap->slab);
    if (!link)
        return;
    retired = gf_container(link, struct retired, link);
    if (gf_disposal_free_slice(retired->type, retired->value, FREE_STEP)) {
        gf_free(GF_MEMORY_DATA, retired);
        heap->freed_count++;
        atomic_fetch_sub_explicit(heap->retired_count, 1, memory_order_relaxed);
        return;
    }
    gf_slab_enter(&heap->slab);
    gf_list_push_front(&heap->retired, link);
    gf_slab_leave(&heap->slab);
}

bool gf_heap_free_slice(struct gf_heap *heap, uint32_t budget)
{
    for (uint64_t spent = 0; spent < budget && gf_heap_has_retired(heap); spent += FREE_STEP)
        retired_step(heap);
    return gf_heap_has_retired(heap);
}

/* The place that refers to `object`: in a keyspace that its key leads to, or in one that is out of
 * use and being cleared. */
static struct gf_table_place heap_locate(const struct gf_heap *heap, const struct gf_object *object)
{
    struct gf_bytes key = gf_object_key(object);
    struct gf_table_place place = {0};
    const struct gf_keyspace *routed;

    for (uint32_t index = 0; heap->route; index++) {
        routed = heap->route(heap->route_context, key, index);
        if (!routed)
            break;
        if (gf_table_locate(&routed->table, gf_table_hash(&routed->table, object), object, &place))
            return place;
    }
    for (struct gf_link *link = gf_list_peek_front(&heap->keyspaces); link;
         link = gf_list_next(&heap->keyspaces, link)) {
        const struct gf_keyspace *keyspace = gf_container(link, struct gf_keyspace, heap_link);

        if (keyspace->table.count > 0 &&
            gf_table_locate(&keyspace->table, gf_table_hash(&keyspace->table, object), object,
                            &place))
            return place;
    }
    gf_panic(__FILE__, __LINE__, "a block of the heap that no keyspace refers to");
}

static void object_move(void *context, void *block)
{
    struct gf_heap *heap = context;
    struct gf_table_place place = heap_locate(heap, block);
    size_t size = gf_slab_block_size(block); /* slack included */
    void *moved = gf_slab_alloc(&heap->slab, size);

    GF_ASSERT(moved != NULL); /* its size has free blocks, or evacuation would not have begun */
    memcpy(moved, block, size);
    gf_table_replace(&place, moved);
    gf_slab_free(&heap->slab, block);
    heap->moved_count++;
}

bool gf_heap_work_slice(struct gf_heap *heap, uint32_t budget)
{
    bool moved = heap->pinned == 0;

    for (; budget > 0 && moved; budget--)
        moved = gf_slab_evacuate(&heap->slab, object_move, heap);
    gf_pages_trim(heap->pages);
    return moved;
}

size_t gf_heap_free_size(const struct gf_heap *heap)
{
    return gf_slab_pages_size(&heap->slab) - gf_slab_used_size(&heap->slab);
}
