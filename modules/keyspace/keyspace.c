/* One key at a time: find, store, change, remove. */
#include "modules/keyspace/keyspace.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/extent.h"
#include "core/hash.h"
#include "core/reserve.h"
#include "modules/keyspace/disposal.h"
#include "modules/keyspace/keyspace_parts.h"
#include "modules/keyspace/observer.h"
#include "modules/keyspace/pieces.h"
#include "modules/keyspace/prepared.h"
#include "modules/keyspace/sharing.h"
#include "modules/keyspace/table_directory.h"
#include "modules/keyspace/type.h"
#include "modules/keyspace/uses.h"

#define FREE_AT_ONCE_MAX 64u        /* elements; larger structures are freed in slices */
#define SLACK_MAX ((size_t)1 << 20) /* bytes */
/* A write may have to copy a shared string, and cannot pause for that: 0.2 ms at most. */
#define SHARED_SIZE_MAX ((size_t)1 << 20)

_Static_assert(offsetof(struct gf_keyspace, table) == 0, "gf_keyspace_prefetch_* count on it");

struct gf_keyspace *gf_keyspace_create(const struct gf_keyspace_context *context)
{
    struct gf_keyspace *keyspace = gf_alloc_zero(GF_MEMORY_DATA, sizeof(*keyspace));

    keyspace->context = context;
    keyspace->heap_owned = context->heap == NULL;
    keyspace->heap = context->heap ? context->heap : gf_heap_create(NULL);
    keyspace->random = context->hash_seed;
    gf_table_init(&keyspace->table, keyspace->heap->pages, context->hash_seed);
    gf_slab_enter(&keyspace->heap->slab);
    gf_list_push_back(&keyspace->heap->keyspaces, &keyspace->heap_link);
    gf_slab_leave(&keyspace->heap->slab);
    gf_keyspace_begin_observers(keyspace);
    return keyspace;
}

void gf_keyspace_destroy(struct gf_keyspace *keyspace)
{
    if (!keyspace)
        return;
    while (keyspace->table.count > 0)
        (void)gf_keyspace_clear_slice(keyspace, UINT32_MAX);
    gf_keyspace_end_observers(keyspace);
    gf_table_deinit(&keyspace->table);
    gf_buf_deinit(&keyspace->uses);
    gf_ghosts_deinit(&keyspace->ghosts);
    gf_slab_enter(&keyspace->heap->slab);
    gf_list_remove(&keyspace->heap_link);
    gf_slab_leave(&keyspace->heap->slab);
    if (keyspace->heap_owned)
        gf_heap_destroy(keyspace->heap);
    gf_free(GF_MEMORY_DATA, keyspace);
}

/* Not inlined: finding an object at once would save registers for it. */
static __attribute__((noinline)) struct gf_object *find_slow(const struct gf_table *table,
                                                             uint64_t hash, struct gf_bytes key)
{
    return gf_table_find(table, hash, key, NULL);
}

uint64_t gf_keyspace_hash(uint64_t hash_seed, struct gf_bytes key)
{
    return gf_hash64(key.data, key.size, hash_seed);
}

static __attribute__((noinline)) struct gf_object *
find_cold(struct gf_keyspace *keyspace, struct gf_object *stub, uint64_t now_ms)
{
    uint64_t idle_ms = keyspace->context->untouched
                           ? GF_STUB_NOT_USED
                           : gf_object_unused_ms(keyspace->context, stub, now_ms);

    gf_object_access_touch(keyspace, stub, now_ms);
    return gf_stub_load(keyspace, gf_table_hash(&keyspace->table, stub), stub, idle_ms);
}

static inline struct gf_object *object_find(struct gf_keyspace *keyspace, uint64_t hash,
                                            struct gf_bytes key, uint64_t now_ms, bool loads)
{
    /* Nearly always it is the one. */
    struct gf_object *object = (struct gf_object *)gf_table_guess(&keyspace->table, hash);

    if (GF_UNLIKELY(!object || !gf_object_key_is(object, key)))
        object = find_slow(&keyspace->table, hash, key);
    if (!object || gf_keyspace_is_expired(keyspace, object, now_ms))
        return NULL;
    if (GF_UNLIKELY(loads && gf_object_is_stub(object)))
        return find_cold(keyspace, object, now_ms);
    gf_object_access_touch(keyspace, object, now_ms);
    return object;
}

__attribute__((flatten)) struct gf_object *
gf_keyspace_find(struct gf_keyspace *keyspace, uint64_t hash, struct gf_bytes key, uint64_t now_ms)
{
    return object_find(keyspace, hash, key, now_ms, true);
}

__attribute__((flatten)) struct gf_object *gf_keyspace_find_key(struct gf_keyspace *keyspace,
                                                                uint64_t hash, struct gf_bytes key,
                                                                uint64_t now_ms)
{
    return object_find(keyspace, hash, key, now_ms, false);
}

struct gf_object *gf_keyspace_peek_key(const struct gf_keyspace *keyspace, uint64_t hash,
                                       struct gf_bytes key, uint64_t now_ms)
{
    struct gf_object *object = gf_table_find(&keyspace->table, hash, key, NULL);

    return object && !gf_keyspace_is_expired(keyspace, object, now_ms) ? object : NULL;
}

/* Loading changes nothing that a caller can see. */
struct gf_object *gf_keyspace_peek(const struct gf_keyspace *keyspace, uint64_t hash,
                                   struct gf_bytes key, uint64_t now_ms)
{
    struct gf_object *object = gf_keyspace_peek_key(keyspace, hash, key, now_ms);

    if (object && GF_UNLIKELY(gf_object_is_stub(object)))
        return gf_stub_load((struct gf_keyspace *)keyspace, hash, object, GF_STUB_NOT_USED);
    return object;
}

bool gf_keyspace_value_is_gone(const struct gf_keyspace *keyspace, const struct gf_object *object,
                               uint64_t now_ms)
{
    const struct gf_type *type = keyspace->context->types[gf_object_type(object)];

    if (gf_object_is_stub(object))
        return gf_stub_deadlines(object).last_ms <= now_ms;
    return type->gone && type->gone(object, now_ms);
}

/* Under a cap, the copy that a later write needs could be refused. */
struct gf_share *gf_keyspace_share(const struct gf_keyspace *keyspace, struct gf_object *object)
{
    GF_ASSERT(object->type == GF_TYPE_STRING);
    GF_ASSERT(object->flags & GF_OBJECT_BLOCK);
    if (!keyspace->heap->shares_strings || gf_reserve_is_capped() ||
        gf_object_block(object).size - 1 >= (keyspace->heap->stubs ? UINT32_MAX : SHARED_SIZE_MAX))
        return NULL;
    return gf_object_share(object);
}

/* Accounts of expiries, and observers. */

static inline void account_add(struct gf_keyspace *keyspace, struct gf_object *object,
                               enum gf_heed heed)
{
    if (object->flags & GF_OBJECT_EXPIRE) {
        keyspace->volatile_count++;
        keyspace->expire_sum_ms += gf_object_expire_ms(object);
    }
    if (GF_UNLIKELY(keyspace->heeds[gf_object_form(object)] & heed))
        gf_keyspace_heed(keyspace, object, 1);
}

static inline void account_remove(struct gf_keyspace *keyspace, struct gf_object *object)
{
    if (object->flags & GF_OBJECT_EXPIRE) {
        GF_ASSERT(keyspace->volatile_count > 0);
        keyspace->volatile_count--;
        keyspace->expire_sum_ms -= gf_object_expire_ms(object);
    }
    if (GF_UNLIKELY(keyspace->heeds[gf_object_form(object)] & GF_HEED_KNOWN))
        gf_keyspace_heed(keyspace, object, -1);
}

/* Structures. */

void gf_keyspace_retire(struct gf_keyspace *keyspace, uint8_t type_id, void *value)
{
    const struct gf_type *type = keyspace->context->types[type_id];

    GF_ASSERT(type != NULL);
    GF_ASSERT(type->free != NULL);
    if (!type->free_slice || !type->length || type->length(value) <= FREE_AT_ONCE_MAX) {
        gf_disposal_free(type, value);
        return;
    }
    gf_heap_retire(keyspace->heap, type, value);
}

/* The object's value goes, or changes without a patch. */
static void tap_lose(struct gf_keyspace *keyspace, const struct gf_object *object)
{
    if (GF_UNLIKELY(keyspace->tap != NULL) && gf_tap_of(keyspace, object))
        gf_tap_detach(keyspace);
}

void gf_keyspace_object_free(struct gf_keyspace *keyspace, struct gf_object *object)
{
    if (object->flags & (GF_OBJECT_POINTER | GF_OBJECT_BLOCK)) {
        tap_lose(keyspace, object);
        if (gf_object_is_stub(object)) {
            keyspace->heap->stubs->release(keyspace->heap->stubs, gf_stub_place(object));
            atomic_fetch_sub_explicit(&keyspace->heap->stubs->keys_size, gf_object_key(object).size,
                                      memory_order_relaxed);
            atomic_fetch_sub_explicit(&keyspace->heap->stubs->keys_count, 1, memory_order_relaxed);
            gf_object_forget_block(object);
        } else if (object->flags & GF_OBJECT_POINTER) {
            gf_keyspace_retire(keyspace, gf_object_type(object), gf_object_pointer(object));
        }
    }
    gf_object_destroy(&keyspace->heap->slab, object);
}

/* Storing. */

/* The searches for expired data learn of an object that has changed. */
static inline void place_note(struct gf_keyspace *keyspace, const struct gf_table_place *place,
                              const struct gf_object *object)
{
    if (gf_object_is_volatile(object))
        gf_half_note(&keyspace->table.half[place->half], place->index, object);
}

/* Another object with the same key: into the bucket with it, away with the old one. */
static inline __attribute__((always_inline)) void
object_swap(struct gf_keyspace *keyspace, const struct gf_table_place *place, struct gf_object *old,
            struct gf_object *object, enum gf_heed heed)
{
    object->access = old->access;
    account_remove(keyspace, old);
    account_add(keyspace, object, heed);
    gf_table_replace(place, object);
    place_note(keyspace, place, object);
    gf_keyspace_object_free(keyspace, old);
}

static struct gf_object *put_new(struct gf_keyspace *keyspace, uint64_t hash,
                                 const struct gf_object_draft *draft, uint64_t now_ms)
{
    struct gf_object *object = gf_object_create(&keyspace->heap->slab, draft);

    if (!object)
        return NULL;
    gf_object_access_init(keyspace, hash, object, now_ms);
    account_add(keyspace, object, GF_HEED_NEW);
    gf_table_insert(&keyspace->table, hash, object);
    return object;
}

static bool object_overwrite(struct gf_keyspace *keyspace, const struct gf_table_place *place,
                             struct gf_object *object, const struct gf_object_draft *draft)
{
    bool is_done;

    /* Most values are short and never expire: no account, bucket, tap or observer needs to know. */
    if (object->flags == 0 && draft->expire_ms == 0 && object->type == draft->type &&
        !(keyspace->heeds[gf_object_form(object)] | (draft->encoding & GF_ENCODING_GOES)))
        return gf_object_overwrite(object, draft);
    tap_lose(keyspace, object);
    account_remove(keyspace, object);
    is_done = gf_object_overwrite(object, draft);
    account_add(keyspace, object, GF_HEED_NEW);
    if (is_done)
        place_note(keyspace, place, object);
    return is_done;
}

/* Make the object at `place` hold `draft`, in place or as another object. */
static struct gf_object *object_change(struct gf_keyspace *keyspace,
                                       const struct gf_table_place *place,
                                       const struct gf_object_draft *draft)
{
    struct gf_object *old = gf_bucket_object(place->bucket, place->slot);
    struct gf_object *object;

    if (object_overwrite(keyspace, place, old, draft))
        return old;
    object = gf_object_create(&keyspace->heap->slab, draft);
    if (object)
        object_swap(keyspace, place, old, object, GF_HEED_NEW);
    return object;
}

static void made_note(struct gf_keyspace *keyspace, uint64_t hash, uint64_t now_ms, bool expired)
{
    keyspace->made_hash = hash;
    keyspace->made_ms = now_ms;
    keyspace->made_over_expired = expired;
}

enum gf_made gf_keyspace_made(struct gf_keyspace *keyspace, uint64_t hash, uint64_t now_ms)
{
    if (keyspace->made_hash != hash || keyspace->made_ms != now_ms)
        return GF_MADE_NOT;
    keyspace->made_ms = 0;
    return keyspace->made_over_expired ? GF_MADE_OVER_EXPIRED : GF_MADE_NEW;
}

/* Stores `draft`, whose expiry may be GF_KEEP_EXPIRE. */
static struct gf_object *draft_put(struct gf_keyspace *keyspace, uint64_t hash,
                                   struct gf_object_draft *draft, uint64_t now_ms)
{
    bool keep = draft->expire_ms == GF_KEEP_EXPIRE;
    struct gf_table_place place;
    struct gf_object *old = gf_table_find(&keyspace->table, hash, draft->key, &place);
    struct gf_object *object;

    if (keep)
        draft->expire_ms = 0;
    if (!old) {
        made_note(keyspace, hash, now_ms, false);
        return put_new(keyspace, hash, draft, now_ms);
    }
    if (GF_UNLIKELY(gf_keyspace_is_expired(keyspace, old, now_ms)))
        made_note(keyspace, hash, now_ms, true);
    else if (keep)
        draft->expire_ms = gf_object_expire_ms(old);
    draft->key = gf_object_key(old);
    object = object_change(keyspace, &place, draft);
    if (object && GF_UNLIKELY(gf_access_is_slow(keyspace->context)) && keyspace->context->lrm)
        gf_object_access_init(keyspace, hash, object, now_ms);
    else if (object)
        gf_object_access_touch(keyspace, object, now_ms);
    return object;
}

/* `inline` keeps it inside SET, in a build with link-time optimization. */
inline struct gf_object *gf_keyspace_put(struct gf_keyspace *keyspace, uint64_t hash,
                                         struct gf_bytes key, const struct gf_value *value,
                                         uint64_t expire_ms, uint64_t now_ms)
{
    struct gf_object_draft draft = {.key = key,
                                    .bytes = value->bytes,
                                    .pointer = value->pointer,
                                    .expire_ms = expire_ms,
                                    .type = value->type,
                                    .encoding = value->encoding};

    return draft_put(keyspace, hash, &draft, now_ms);
}

struct gf_object *gf_keyspace_give(struct gf_keyspace *keyspace, uint64_t hash, struct gf_bytes key,
                                   struct gf_value *value, uint64_t expire_ms, uint64_t now_ms)
{
    char *block = value->pointer ? NULL : (char *)value->bytes.data;
    struct gf_object_draft draft = {.key = key,
                                    .bytes = value->bytes,
                                    .block = block,
                                    .pointer = value->pointer,
                                    .expire_ms = expire_ms,
                                    .type = value->type,
                                    .encoding = value->encoding};
    struct gf_object *object = draft_put(keyspace, hash, &draft, now_ms);

    if (!object)
        return NULL;
    if (block && gf_object_bytes(object).data != block)
        gf_free(GF_MEMORY_DATA, block); /* short: it was copied */
    *value = (struct gf_value){0};
    return object;
}

struct gf_object *gf_keyspace_prepare(struct gf_keyspace *keyspace, uint64_t hash,
                                      struct gf_bytes key, struct gf_value *value, uint64_t now_ms)
{
    const struct gf_object *old = gf_keyspace_peek_key(keyspace, hash, key, now_ms);
    struct gf_object_draft draft = {.key = key,
                                    .bytes = value->bytes,
                                    .block = (char *)value->bytes.data,
                                    .expire_ms = old ? gf_object_expire_ms(old) : 0,
                                    .type = value->type,
                                    .encoding = value->encoding};
    struct gf_object *object = gf_object_create(&keyspace->heap->slab, &draft);

    if (!object)
        return NULL;
    if (!(object->flags & GF_OBJECT_BLOCK))
        gf_free(GF_MEMORY_DATA, draft.block); /* short: it was copied */
    *value = (struct gf_value){0};
    return object;
}

void gf_keyspace_install(struct gf_keyspace *keyspace, uint64_t hash, struct gf_object *object,
                         uint64_t now_ms)
{
    struct gf_table_place place;
    struct gf_object *old = gf_table_find(&keyspace->table, hash, gf_object_key(object), &place);

    if (!old || gf_keyspace_is_expired(keyspace, old, now_ms))
        made_note(keyspace, hash, now_ms, old != NULL);
    if (old) {
        object_swap(keyspace, &place, old, object, GF_HEED_NEW);
        gf_object_access_touch(keyspace, object, now_ms);
    } else {
        gf_object_access_init(keyspace, hash, object, now_ms);
        account_add(keyspace, object, GF_HEED_NEW);
        gf_table_insert(&keyspace->table, hash, object);
    }
    gf_keyspace_changed(keyspace, object);
}

void gf_keyspace_discard(struct gf_keyspace *keyspace, struct gf_object *object)
{
    gf_object_destroy(&keyspace->heap->slab, object);
}

static struct gf_table_place place_of(const struct gf_keyspace *keyspace, uint64_t hash,
                                      const struct gf_object *object)
{
    struct gf_table_place place;
    bool found = gf_table_locate(&keyspace->table, hash, object, &place);

    GF_ASSERT(found);
    return place;
}

/* The bytes of a value that is about to be `size` long and can become so without moving. */
static char *value_in_place(struct gf_object *object, size_t size)
{
    if (object->flags & GF_OBJECT_BLOCK) {
        struct gf_object_block block = gf_object_block(object);
        size_t capacity = gf_alloc_size(block.data);

        if (size > capacity || (size < capacity / 2 && size < block.size))
            return NULL;
        block.size = size;
        memcpy(gf_object_value(object), &block, sizeof(block));
        return block.data;
    }
    size_t offset = (size_t)(gf_object_value(object) - (char *)object);

    if (offset + size > gf_object_block_size(object) || size > UINT16_MAX)
        return NULL;
    object->value_size = (uint16_t)size;
    return gf_object_value(object);
}

/* A larger block for the bytes of an object that has one; zeroes behind them. */
static char *block_grow(struct gf_object *object, size_t size, size_t slack)
{
    struct gf_object_block block = gf_object_block(object);
    char *data = gf_realloc_zero_try(GF_MEMORY_DATA, block.data, block.size, size + slack);

    if (!data)
        return NULL;
    block.data = data;
    block.size = size;
    memcpy(gf_object_value(object), &block, sizeof(block));
    return data;
}

/* Another object with the same bytes, `size` of them; zeroes behind the old ones. */
static struct gf_object *object_with_size(struct gf_keyspace *keyspace,
                                          const struct gf_table_place *place, size_t size,
                                          size_t slack)
{
    struct gf_object *old = gf_bucket_object(place->bucket, place->slot);
    struct gf_bytes bytes = gf_object_bytes(old);
    struct gf_object_draft draft = {.key = gf_object_key(old),
                                    .bytes = {.size = size},
                                    .expire_ms = gf_object_expire_ms(old),
                                    .size_slack = slack,
                                    .type = gf_object_type(old),
                                    .encoding = gf_object_encoding(old)};
    struct gf_object *object = gf_object_create(&keyspace->heap->slab, &draft);

    if (!object)
        return NULL;
    memcpy((char *)gf_object_bytes(object).data, bytes.data, bytes.size < size ? bytes.size : size);
    object_swap(keyspace, place, old, object, GF_HEED_KNOWN);
    return object;
}

/* A value that was grown before will grow again: an eighth more makes that O(1) a byte. The largest
 * blocks grow where they are, and need less. */
static size_t slack_of(const struct gf_object *object, size_t size)
{
    bool is_raw = object->type == GF_TYPE_STRING && object->encoding == GF_STRING_RAW;

    if (!is_raw && (size <= UINT16_MAX || gf_object_type(object) != GF_TYPE_JSON))
        return 0;
    return size / 8 > SLACK_MAX && size <= GF_EXTENT_SIZE_MAX ? SLACK_MAX : size / 8;
}

static struct gf_object *object_resize(struct gf_keyspace *keyspace, uint64_t hash,
                                       struct gf_object *object, size_t size, char **ret_data)
{
    size_t before = gf_object_bytes(object).size;
    size_t slack = size > before ? slack_of(object, size) : 0;
    char *data;

    GF_ASSERT(!(object->flags & GF_OBJECT_POINTER));
    if (GF_UNLIKELY(object->flags & GF_OBJECT_BLOCK))
        gf_object_unshare(object);
    data = value_in_place(object, size);
    if (data && size > before)
        memset(data + before, 0, size - before);
    if (!data && object->flags & GF_OBJECT_BLOCK && size > before)
        data = block_grow(object, size, slack);
    if (!data) {
        struct gf_table_place place = place_of(keyspace, hash, object);

        object = object_with_size(keyspace, &place, size, slack);
        if (!object)
            return NULL;
        data = (char *)gf_object_bytes(object).data;
    }
    *ret_data = data;
    return object;
}

/* An extended id lives where the encoding would (object.h). */
static void encoding_write(struct gf_object *object, uint8_t encoding)
{
    if (object->type != GF_TYPE_STREAM)
        object->encoding = encoding & 15u;
}

struct gf_object *gf_keyspace_resize(struct gf_keyspace *keyspace, uint64_t hash,
                                     struct gf_object *object, size_t size, uint8_t encoding,
                                     char **ret_data)
{
    GF_ASSERT(object->type == GF_TYPE_STREAM ||
              (encoding & GF_ENCODING_GOES) == (object->encoding & GF_ENCODING_GOES));
    tap_lose(keyspace, object);
    object = object_resize(keyspace, hash, object, size, ret_data);
    if (object)
        encoding_write(object, encoding);
    return object;
}

struct gf_object *gf_keyspace_grow_tapped(struct gf_keyspace *keyspace, uint64_t hash,
                                          struct gf_object *object, size_t size, char **ret_data)
{
    GF_ASSERT(2 * size >= gf_object_bytes(object).size);
    return object_resize(keyspace, hash, object, size, ret_data);
}

void gf_keyspace_set_int(struct gf_keyspace *keyspace, struct gf_object *object, int64_t value)
{
    (void)keyspace;
    GF_ASSERT(object->type == GF_TYPE_STRING);
    GF_ASSERT(object->encoding == GF_STRING_INT);
    memcpy(gf_object_value(object), &value, sizeof(value));
}

void gf_keyspace_set_encoding(struct gf_keyspace *keyspace, uint64_t hash, struct gf_object *object,
                              uint8_t encoding)
{
    bool went = gf_object_goes(object);

    keyspace->going_count -= went;
    encoding_write(object, encoding);
    keyspace->going_count += gf_object_goes(object);
    if (gf_object_goes(object) && !went) {
        struct gf_table_place place = place_of(keyspace, hash, object);

        place_note(keyspace, &place, object);
    }
}

struct gf_object *gf_keyspace_set_expire(struct gf_keyspace *keyspace, uint64_t hash,
                                         struct gf_object *object, uint64_t expire_ms)
{
    struct gf_table_place place;
    struct gf_object *moved;

    if (expire_ms != 0 && object->flags & GF_OBJECT_EXPIRE) {
        bool is_earlier = expire_ms < gf_object_expire_ms(object);

        account_remove(keyspace, object);
        memcpy(object + 1, &expire_ms, sizeof(expire_ms));
        account_add(keyspace, object, GF_HEED_KNOWN);
        if (is_earlier) {
            place = place_of(keyspace, hash, object);
            place_note(keyspace, &place, object);
        }
        return object;
    }
    if (expire_ms == gf_object_expire_ms(object))
        return object;
    place = place_of(keyspace, hash, object);
    account_remove(keyspace, object);
    moved = gf_object_with_expire(&keyspace->heap->slab, object, expire_ms);
    account_add(keyspace, moved, GF_HEED_KNOWN);
    gf_table_replace(&place, moved);
    place_note(keyspace, &place, moved);
    return moved;
}

/* Removing. */

/* Out of the table and the accounts; the object is the caller's. */
static struct gf_object *object_unlink(struct gf_keyspace *keyspace, uint64_t hash,
                                       const struct gf_table_place *place)
{
    struct gf_object *object = gf_bucket_object(place->bucket, place->slot);

    account_remove(keyspace, object);
    gf_table_remove(&keyspace->table, hash, place);
    return object;
}

size_t gf_keyspace_drop(struct gf_keyspace *keyspace, uint64_t hash,
                        const struct gf_table_place *place)
{
    struct gf_object *object = object_unlink(keyspace, hash, place);
    size_t size = gf_object_memory(object);

    gf_keyspace_object_free(keyspace, object);
    return size;
}

void gf_keyspace_remove(struct gf_keyspace *keyspace, uint64_t hash, struct gf_object *object)
{
    struct gf_table_place place = place_of(keyspace, hash, object);

    gf_keyspace_object_free(keyspace, object_unlink(keyspace, hash, &place));
}

void gf_keyspace_take(struct gf_keyspace *keyspace, uint64_t hash, struct gf_object *object,
                      struct gf_value *ret_value, uint64_t *ret_expire_ms)
{
    struct gf_table_place place = place_of(keyspace, hash, object);
    struct gf_value value = {.type = gf_object_type(object),
                             .encoding = gf_object_encoding(object)};

    GF_ASSERT(!gf_object_is_stub(object));
    *ret_expire_ms = gf_object_expire_ms(object);
    tap_lose(keyspace, object);
    (void)object_unlink(keyspace, hash, &place);
    if (object->flags & GF_OBJECT_POINTER) {
        value.pointer = gf_object_pointer(object);
    } else if (object->flags & GF_OBJECT_BLOCK) {
        /* The block changes hands instead of being copied. */
        gf_object_unshare(object);
        value.bytes = gf_object_bytes(object);
        gf_object_forget_block(object);
    } else {
        struct gf_bytes bytes = gf_object_bytes(object);
        char *copy = gf_alloc(GF_MEMORY_DATA, bytes.size);

        memcpy(copy, bytes.data, bytes.size);
        value.bytes = (struct gf_bytes){.data = copy, .size = bytes.size};
    }
    gf_object_destroy(&keyspace->heap->slab, object);
    *ret_value = value;
}

void gf_value_deinit(struct gf_value *value, const struct gf_keyspace_context *context)
{
    if (value->pointer)
        gf_disposal_free(context->types[value->type], value->pointer);
    else
        gf_free(GF_MEMORY_DATA, (char *)value->bytes.data);
    *value = (struct gf_value){0};
}

/* Figures. */

uint64_t gf_keyspace_count(const struct gf_keyspace *keyspace)
{
    return keyspace->table.count;
}

uint64_t gf_keyspace_volatile_count(const struct gf_keyspace *keyspace)
{
    return keyspace->volatile_count;
}

uint64_t gf_keyspace_going_count(const struct gf_keyspace *keyspace)
{
    return keyspace->going_count;
}

uint64_t gf_keyspace_average_ttl_ms(const struct gf_keyspace *keyspace, uint64_t now_ms)
{
    uint64_t mean_ms;

    if (keyspace->volatile_count == 0)
        return 0;
    mean_ms = (uint64_t)(keyspace->expire_sum_ms / keyspace->volatile_count);
    return mean_ms > now_ms ? mean_ms - now_ms : 0;
}

void gf_keyspace_set_context(struct gf_keyspace *keyspace,
                             const struct gf_keyspace_context *context)
{
    keyspace->context = context;
}

const struct gf_keyspace_context *gf_keyspace_context_of(const struct gf_keyspace *keyspace)
{
    return keyspace->context;
}
