/* Stubs: keys whose values are on disk.
 *
 * A stub is an object with a *place* of 8 bytes instead of its value, marked by BLOCK and POINTER
 * together. It keeps its type, encoding, expiry and access field.
 *
 * No function of the installed keyspace.h returns a stub: it loads the value first, like a page
 * fault. That blocks the core unless the server has read the value ahead. Only the functions here,
 * gf_keyspace_scan_while and gf_keyspace_guess show stubs. A stub may be removed, overwritten, or
 * given another expiry.
 *
 * A *long* stub has a string that is too large for one record. Its place points to a list of
 * extents, which begins with the string's size.
 *
 * The stub of a value whose parts expire (gf_object_goes) has their first and last deadline behind
 * its place. The value comes back when the first is due.
 *
 * Going out and coming in are no changes, so no observer hears of them. Both move the object.
 */
#pragma once

#include <stdatomic.h>

#include "core/buf.h"
#include "modules/keyspace/keyspace.h"

#define GF_STUB_SIZE_BITS 21
#define GF_STUB_FULL_PERCENT 80u /* of a store may be live; with more, cleaning copies too much */
#define GF_STUB_NOT_USED UINT64_MAX
#define GF_STUB_NO_GUEST (UINT64_MAX - 1)

struct gf_exec;
struct gf_pager;

/* Unix times in ms; UINT64_MAX: never. */
struct gf_deadlines {
    uint64_t first_ms; /* a part expires */
    uint64_t last_ms;  /* all have */
};

/* Keys that a command has found on its way, in its database. */
struct gf_found_keys {
    /* May pause. The key is valid until the next call. false: there are no more. */
    bool (*next)(struct gf_found_keys *keys, struct gf_bytes *ret_key);
};

/* Where a heap's values go. Its functions run on the core that has the keyspace. A read returns
 * false if the value is lost, which only a cache survives. */
struct gf_stub_store {
    /* Reads the value for a caller who leaves the stub in place. */
    bool (*copy)(struct gf_stub_store *store, const struct gf_keyspace *keyspace,
                 const struct gf_object *stub, struct gf_value *ret_value);
    /* Reads the value that replaces the stub. idle_ms is the time since the key's previous use;
     * GF_STUB_NOT_USED if this read is no use; GF_STUB_NO_GUEST if there is no memory to keep the
     * record beside the value. */
    bool (*load)(struct gf_stub_store *store, const struct gf_keyspace *keyspace,
                 const struct gf_object *stub, uint64_t idle_ms, struct gf_value *ret_value);
    /* The value of that `load` has replaced its stub. */
    void (*loaded)(struct gf_stub_store *store, struct gf_keyspace *keyspace,
                   struct gf_object *object);
    /* Copies a part of a long stub's string. It may pause, as gf_extent_store.read does. */
    bool (*copy_part)(const struct gf_object *stub, size_t offset, size_t size, char *to);
    /* Appends what gf_payload_write wrote. */
    bool (*save)(struct gf_stub_store *store, const struct gf_object *stub, struct gf_chain *out);
    /* Pauses the command, if it can pause, until these values are in memory. false: they cannot
     * fit. May be NULL. */
    bool (*page_in)(struct gf_exec *x, struct gf_found_keys *keys);
    /* Visits all keys, for a command that has their partition to itself. If it can pause, it does
     * so until gf_stub_open need not block. May be NULL. */
    void (*walk)(struct gf_exec *x, struct gf_keyspace *keyspace,
                 void (*visit)(void *context, struct gf_object *object), void *context);
    /* Brings the value into memory soon, in the background. */
    void (*warm)(struct gf_stub_store *store, const struct gf_keyspace *keyspace,
                 const struct gf_object *stub);
    /* Of a hash in memory. */
    struct gf_deadlines (*deadlines_of)(const struct gf_object *hash);
    /* No stub points to the place any more. */
    void (*release)(struct gf_stub_store *store, uint64_t place);
    size_t size_min, size_max;                  /* of values that go out in one record */
    size_t long_size_max;                       /* of strings that go out in extents */
    const struct gf_pager *pagers[GF_TYPE_IDS]; /* NULL where a type has none */
    _Atomic uint64_t live_size;                 /* of all places that stubs point to */
    _Atomic uint64_t keys_size;                 /* bytes of the names of those stubs */
    _Atomic uint64_t keys_count;
    bool is_full; /* values wait for room in it; for the heap's own core */
};

/* gf_stubs_size - bytes of memory that the stubs take, with their share of the tables; about. */
static inline uint64_t gf_stubs_size(const struct gf_stub_store *store)
{
    return atomic_load_explicit(&store->keys_size, memory_order_relaxed) +
           atomic_load_explicit(&store->keys_count, memory_order_relaxed) * 26;
}

static inline bool gf_object_is_stub(const struct gf_object *object)
{
    return (~(uint32_t)object->flags & (GF_OBJECT_BLOCK | GF_OBJECT_POINTER)) == 0;
}

/* gf_object_is_structure - gf_object_pointer may be used, also where stubs occur. */
static inline bool gf_object_is_structure(const struct gf_object *object)
{
    return (object->flags & (GF_OBJECT_BLOCK | GF_OBJECT_POINTER)) == GF_OBJECT_POINTER;
}

/* gf_stub_place - its low bits are the bytes on disk; the others are the store's own. */
static inline uint64_t gf_stub_place(const struct gf_object *stub)
{
    return (uintptr_t)gf_object_pointer(stub);
}

static inline uint32_t gf_stub_place_size(uint64_t place)
{
    return (uint32_t)place & ((1u << GF_STUB_SIZE_BITS) - 1);
}

/* gf_stub_deadlines - only with gf_object_goes. */
static inline struct gf_deadlines gf_stub_deadlines(const struct gf_object *stub)
{
    struct gf_deadlines deadlines;

    __builtin_memcpy(&deadlines, gf_object_value(stub) + sizeof(uint64_t), sizeof(deadlines));
    return deadlines;
}

#define GF_LONG_PLACE_ALIGNMENT 64u

static inline bool gf_place_is_long(uint64_t place)
{
    return gf_stub_place_size(place) == 0;
}

static inline uint32_t *gf_long_place_of(uint64_t place)
{
    return (uint32_t *)(uintptr_t)((place >> GF_STUB_SIZE_BITS) * GF_LONG_PLACE_ALIGNMENT);
}

static inline bool gf_object_is_long_stub(const struct gf_object *object)
{
    return gf_object_is_stub(object) && gf_place_is_long(gf_stub_place(object));
}

/* gf_object_cold_size - bytes on disk; 0 unless it is a stub. Of a long one: of its string. */
static inline uint32_t gf_object_cold_size(const struct gf_object *object)
{
    if (!gf_object_is_stub(object))
        return 0;
    return gf_stub_place_size(gf_stub_place(object)) ?: *gf_long_place_of(gf_stub_place(object));
}

/* gf_stub_pager_of - NULL unless it is a structure whose inner blocks may go to disk. */
static inline const struct gf_pager *gf_stub_pager_of(const struct gf_stub_store *store,
                                                      const struct gf_object *object)
{
    return gf_object_is_structure(object) ? store->pagers[gf_object_type(object)] : NULL;
}

/* ---- for callers that need no value: like their namesakes, but they may return a stub ---- */

struct gf_object *gf_keyspace_find_key(struct gf_keyspace *keyspace, uint64_t hash,
                                       struct gf_bytes key, uint64_t now_ms);
struct gf_object *gf_keyspace_peek_key(const struct gf_keyspace *keyspace, uint64_t hash,
                                       struct gf_bytes key, uint64_t now_ms);
struct gf_object *gf_keyspace_random_key(struct gf_keyspace *keyspace, uint64_t seed,
                                         uint64_t now_ms);
uint64_t gf_keyspace_scan_keys(struct gf_keyspace *keyspace, uint64_t cursor, uint32_t count,
                               uint64_t now_ms,
                               void (*visit)(void *context, struct gf_object *object),
                               void *context);

/* ---- for walks, which leave values on disk. They take any object ---- */

/* gf_stub_open - the object itself, or for a stub a private copy with its value. NULL: the value is
 * lost. gf_stub_close must follow before the heap moves objects. */
struct gf_object *gf_stub_open(struct gf_keyspace *keyspace, struct gf_object *object);
void gf_stub_close(struct gf_keyspace *keyspace, const struct gf_object *object,
                   struct gf_object *opened);

/* gf_stub_save - gf_payload_write, without parsing a value on disk. false: the value is lost. */
bool gf_stub_save(const struct gf_keyspace *keyspace, const struct gf_object *object,
                  struct gf_chain *out);

/* ---- for the keyspace and the store ---- */

/* gf_keyspace_find_hash - any object with this hash, even if it has expired; or NULL. */
struct gf_object *gf_keyspace_find_hash(const struct gf_keyspace *keyspace, uint64_t hash);

/* gf_stub_find - the stub with this hash, even if it has expired; or NULL. */
struct gf_object *gf_stub_find(const struct gf_keyspace *keyspace, uint64_t hash);

/* gf_stub_suits - the value may go out, as far as the object itself tells. */
bool gf_stub_suits(const struct gf_keyspace *keyspace, const struct gf_object *object);

/* gf_stub_may_go - the same, for a key that takes `size` bytes: whole, or its inner blocks. */
bool gf_stub_may_go(const struct gf_keyspace *keyspace, const struct gf_object *object,
                    size_t size);

/* gf_stub_make - frees the value, which the store now has at `place`. false: no memory. */
bool gf_stub_make(struct gf_keyspace *keyspace, uint64_t hash, struct gf_object *object,
                  uint64_t place);

/* gf_stub_move - the store has copied the value to another place. Releases the old one. */
void gf_stub_move(struct gf_keyspace *keyspace, struct gf_object *stub, uint64_t place);

/* gf_stub_fill - takes the stub's value, and returns the object that replaces the stub. */
struct gf_object *gf_stub_fill(struct gf_keyspace *keyspace, uint64_t hash, struct gf_object *stub,
                               struct gf_value *value);

/* gf_stub_load - reads the value and fills the stub. NULL: it is lost, and the key is evicted. */
struct gf_object *gf_stub_load(struct gf_keyspace *keyspace, uint64_t hash, struct gf_object *stub,
                               uint64_t idle_ms);

/* gf_stub_load_due - an object with gf_object_goes, in memory if a part of it has expired by then.
 * NULL: none has, or the value is lost. */
struct gf_object *gf_stub_load_due(struct gf_keyspace *keyspace, uint64_t hash,
                                   struct gf_object *object, uint64_t now_ms);

/* gf_stub_load_long - for who saves a large value in pieces, and has fetched it: the object itself,
 * or gf_stub_load for a long stub. It may be NULL. */
struct gf_object *gf_stub_load_long(struct gf_keyspace *keyspace, const struct gf_object *object);
