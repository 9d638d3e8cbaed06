/* See links.h. Cores that have borrowed keyspaces of one heap may note keys at the same time. */
#include "modules/keyspace/links.h"

#include "core/alloc.h"
#include "modules/keyspace/keyspace_parts.h"
#include "modules/keyspace/stub.h"

static _Atomic uint64_t *bits_of(struct gf_links *links)
{
    _Atomic uint64_t *bits = atomic_load(&links->bits), *made;

    if (bits)
        return bits;
    made = gf_alloc_zero(GF_MEMORY_OTHER, GF_LINKS_BITS / 8);
    if (atomic_compare_exchange_strong(&links->bits, &bits, made))
        return made;
    gf_free(GF_MEMORY_OTHER, (void *)made);
    return bits;
}

/* A stub was noted before its value went to disk. */
void gf_links_note(struct gf_keyspace *keyspace, const struct gf_object *object)
{
    const void *first = NULL;
    uint64_t hash;

    if (gf_object_is_structure(object))
        memcpy((void *)&first, gf_object_pointer(object), sizeof(first));
    if (!first)
        return;
    hash = gf_keyspace_hash(gf_keyspace_context_of(keyspace)->hash_seed, gf_object_key(object));
    atomic_fetch_or(&bits_of(gf_heap_links(keyspace->heap))[hash % GF_LINKS_BITS / 64],
                    UINT64_C(1) << hash % 64);
}

void gf_links_deinit(struct gf_links *links)
{
    gf_free(GF_MEMORY_OTHER, (void *)atomic_load(&links->bits));
}
