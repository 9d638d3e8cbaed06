/* Turns objects into stubs and back. See stub.h. */
#include "modules/keyspace/stub.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/reserve.h"
#include "modules/keyspace/event_class.h"
#include "modules/keyspace/keyspace_parts.h"
#include "modules/keyspace/observer.h"
#include "modules/keyspace/payload.h"
#include "modules/keyspace/pieces.h"

_Static_assert(sizeof(void *) == sizeof(uint64_t), "a place is where a pointer would be");

static struct gf_table_place slot_of(const struct gf_keyspace *keyspace, uint64_t hash,
                                     const struct gf_object *object)
{
    struct gf_table_place slot;
    bool is_found = gf_table_locate(&keyspace->table, hash, object, &slot);

    GF_ASSERT(is_found);
    return slot;
}

/* Both have the same key and expiry, so no account of the keyspace changes. */
static void object_replace(struct gf_keyspace *keyspace, uint64_t hash, struct gf_object *old,
                           struct gf_object *object)
{
    struct gf_table_place slot = slot_of(keyspace, hash, old);

    gf_table_replace(&slot, object);
    gf_keyspace_object_free(keyspace, old);
}

struct gf_object *gf_keyspace_find_hash(const struct gf_keyspace *keyspace, uint64_t hash)
{
    struct gf_table_place slot;

    return gf_table_find_hash(&keyspace->table, hash, &slot)
               ? gf_bucket_object(slot.bucket, slot.slot)
               : NULL;
}

struct gf_object *gf_stub_find(const struct gf_keyspace *keyspace, uint64_t hash)
{
    struct gf_object *object = gf_keyspace_find_hash(keyspace, hash);

    return object && gf_object_is_stub(object) ? object : NULL;
}

/* ---- going out ------------------------------------------------------------------------------- */

/* The deadlines must fit behind the key. */
static bool parts_may_go(const struct gf_object *object)
{
    return (gf_object_type(object) == GF_TYPE_HASH || gf_object_type(object) == GF_TYPE_SET) &&
           gf_object_key(object).size < GF_SLAB_SIZE_MAX / 2;
}

bool gf_stub_suits(const struct gf_keyspace *keyspace, const struct gf_object *object)
{
    const struct gf_stub_store *store = keyspace->heap->stubs;
    size_t size;

    if (gf_object_is_stub(object) || gf_object_is_unevictable(object) ||
        (gf_object_goes(object) && !parts_may_go(object)) ||
        (keyspace->tap && gf_tap_of(keyspace, object)))
        return false;
    if (gf_object_is_structure(object))
        return true;
    size = gf_object_bytes(object).size;
    if (size > store->size_max)
        return size <= store->long_size_max && gf_object_type(object) == GF_TYPE_STRING &&
               (object->flags & GF_OBJECT_BLOCK);
    return size >= store->size_min;
}

bool gf_stub_may_go(const struct gf_keyspace *keyspace, const struct gf_object *object, size_t size)
{
    const struct gf_stub_store *store = keyspace->heap->stubs;

    return gf_stub_suits(keyspace, object) &&
           (!gf_object_is_structure(object) || size <= store->size_max ||
            gf_stub_pager_of(store, object));
}

bool gf_stub_make(struct gf_keyspace *keyspace, uint64_t hash, struct gf_object *object,
                  uint64_t place)
{
    bool goes = gf_object_goes(object);
    char room[sizeof(place) + sizeof(struct gf_deadlines)] = {0};
    const struct gf_object_draft draft = {.key = gf_object_key(object),
                                          .bytes = {room, goes ? sizeof(room) : 0},
                                          .pointer = goes ? NULL : room,
                                          .expire_ms = gf_object_expire_ms(object),
                                          .type = gf_object_type(object),
                                          .encoding = gf_object_encoding(object)};
    struct gf_object *stub = gf_object_create(&keyspace->heap->slab, &draft);

    GF_ASSERT(!gf_object_is_stub(object));
    if (!stub)
        return false;
    memcpy(gf_object_value(stub), &place, sizeof(place));
    if (goes) {
        struct gf_deadlines deadlines = keyspace->heap->stubs->deadlines_of(object);

        memcpy(gf_object_value(stub) + sizeof(place), &deadlines, sizeof(deadlines));
    }
    stub->flags |= GF_OBJECT_BLOCK | GF_OBJECT_POINTER;
    stub->access = object->access;
    atomic_fetch_add_explicit(&keyspace->heap->stubs->keys_size, draft.key.size,
                              memory_order_relaxed);
    atomic_fetch_add_explicit(&keyspace->heap->stubs->keys_count, 1, memory_order_relaxed);
    object_replace(keyspace, hash, object, stub);
    return true;
}

void gf_stub_move(struct gf_keyspace *keyspace, struct gf_object *stub, uint64_t place)
{
    struct gf_stub_store *store = keyspace->heap->stubs;

    GF_ASSERT(gf_object_is_stub(stub));
    store->release(store, gf_stub_place(stub));
    memcpy(gf_object_value(stub), &place, sizeof(place));
}

/* ---- coming in ------------------------------------------------------------------------------- */

/* The stub's key with `value`, which it takes. */
static struct gf_object *object_make(struct gf_keyspace *keyspace, const struct gf_object *stub,
                                     struct gf_value *value)
{
    const struct gf_object_draft draft = {
        .key = gf_object_key(stub),
        .bytes = value->bytes,
        .block = value->pointer ? NULL : (char *)value->bytes.data,
        .pointer = value->pointer,
        .expire_ms = gf_object_expire_ms(stub),
        .type = value->type,
        .encoding = value->encoding,
    };
    struct gf_object *object = gf_object_create(&keyspace->heap->slab, &draft);

    GF_ASSERT(gf_object_is_stub(stub));
    GF_ASSERT(value->type == gf_object_type(stub));
    if (!object) {
        gf_reserve_open();
        object = gf_object_create(&keyspace->heap->slab, &draft);
        gf_reserve_close();
    }
    if (!object)
        gf_reserve_give_up(draft.key.size + draft.bytes.size);
    GF_ASSERT(gf_object_goes(object) == gf_object_goes(stub));
    if (!(object->flags & GF_OBJECT_BLOCK))
        gf_free(GF_MEMORY_DATA, draft.block); /* short: it was copied */
    if (stub->type == GF_TYPE_HASH && (stub->encoding & GF_HASH_OBSERVED))
        object->encoding |= GF_HASH_OBSERVED;
    object->access = stub->access;
    *value = (struct gf_value){0};
    return object;
}

struct gf_object *gf_stub_fill(struct gf_keyspace *keyspace, uint64_t hash, struct gf_object *stub,
                               struct gf_value *value)
{
    struct gf_object *object = object_make(keyspace, stub, value);

    object_replace(keyspace, hash, stub, object);
    return object;
}

__attribute__((noinline)) struct gf_object *
gf_stub_load(struct gf_keyspace *keyspace, uint64_t hash, struct gf_object *stub, uint64_t idle_ms)
{
    struct gf_stub_store *store = keyspace->heap->stubs;
    struct gf_value value;

    if (store->load(store, keyspace, stub, idle_ms, &value)) {
        struct gf_object *object = gf_stub_fill(keyspace, hash, stub, &value);

        store->loaded(store, keyspace, object);
        return object;
    }
    gf_keyspace_going(keyspace, stub, GF_EVENT_EVICTED);
    gf_keyspace_remove(keyspace, hash, stub);
    return NULL;
}

struct gf_object *gf_stub_load_due(struct gf_keyspace *keyspace, uint64_t hash,
                                   struct gf_object *object, uint64_t now_ms)
{
    if (!gf_object_is_stub(object))
        return object;
    return gf_stub_deadlines(object).first_ms <= now_ms
               ? gf_stub_load(keyspace, hash, object, GF_STUB_NOT_USED)
               : NULL;
}

struct gf_object *gf_stub_load_long(struct gf_keyspace *keyspace, const struct gf_object *object)
{
    if (!object || !gf_object_is_long_stub(object))
        return (struct gf_object *)object;
    return gf_stub_load(keyspace, gf_table_hash(&keyspace->table, object),
                        (struct gf_object *)object, GF_STUB_NOT_USED);
}

/* ---- staying on disk ------------------------------------------------------------------------- */

struct gf_object *gf_stub_open(struct gf_keyspace *keyspace, struct gf_object *object)
{
    struct gf_stub_store *store = keyspace->heap->stubs;
    struct gf_value value;

    if (!gf_object_is_stub(object))
        return object;
    return store->copy(store, keyspace, object, &value) ? object_make(keyspace, object, &value)
                                                        : NULL;
}

void gf_stub_close(struct gf_keyspace *keyspace, const struct gf_object *object,
                   struct gf_object *opened)
{
    if (opened && opened != object)
        gf_keyspace_object_free(keyspace, opened);
}

bool gf_stub_save(const struct gf_keyspace *keyspace, const struct gf_object *object,
                  struct gf_chain *out)
{
    if (gf_object_is_stub(object))
        return keyspace->heap->stubs->save(keyspace->heap->stubs, object, out);
    gf_payload_write(keyspace->context->types[gf_object_type(object)], object,
                     &(struct gf_saver){.chain = out});
    return true;
}
