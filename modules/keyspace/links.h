/* Which keys have values that refer to other keys, as the series of a compaction rule do.
 *
 * A core must choose a command's way before it sees the value. So each heap has a bit for each hash
 * of such a key, which any core may read. A bit is never cleared: a key that has it by mistake only
 * takes a slower way.
 *
 * A value of such a type begins with a pointer, which is NULL while it has no links. The keyspace
 * notes each one that arrives with links. A command that gives a value links calls gf_links_note.
 */
#pragma once

#include <stdatomic.h>

#include "modules/keyspace/keyspace.h"

#define GF_LINKS_BITS (1u << 19)

struct gf_links {
    _Atomic(_Atomic uint64_t *) bits; /* NULL until the first is set; owned */
};

static inline bool gf_type_may_link(enum gf_type_id id)
{
    return id == GF_TYPE_SERIES;
}

struct gf_links *gf_heap_links(struct gf_heap *heap);
void gf_links_deinit(struct gf_links *links);

/* gf_links_note - on the core that has the keyspace now. */
void gf_links_note(struct gf_keyspace *keyspace, const struct gf_object *object);

/* gf_links_may_have - false: no key of this hash has links. */
static inline bool gf_links_may_have(struct gf_links *links, uint64_t hash)
{
    const _Atomic uint64_t *bits = atomic_load_explicit(&links->bits, memory_order_acquire);

    return bits && (atomic_load(&bits[hash % GF_LINKS_BITS / 64]) >> hash % 64 & 1);
}
