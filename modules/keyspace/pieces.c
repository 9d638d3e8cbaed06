/* Taps and drafts: what the pieces of all types have in common. See pieces.h. */
#include "modules/keyspace/pieces.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "modules/keyspace/keyspace_parts.h"

#define PATCH_SIZE 8u /* bytes of a patch beside its elements, about */

void gf_tap_attach(struct gf_keyspace *keyspace, const struct gf_object *object,
                   const struct gf_piece_type *type, size_t patches_size_max)
{
    struct gf_bytes key = gf_object_key(object);
    struct gf_tap *tap = gf_alloc(GF_MEMORY_LOG, sizeof(*tap) + key.size);

    GF_ASSERT(object->flags & (GF_OBJECT_POINTER | GF_OBJECT_BLOCK));
    gf_tap_detach(keyspace);
    *tap = (struct gf_tap){
        .type = type,
        .keyspace = keyspace,
        .value = object->flags & GF_OBJECT_POINTER ? gf_object_pointer(object) : NULL,
        .hash = gf_table_hash(&keyspace->table, object),
        .key = {.data = memcpy(tap + 1, key.data, key.size), .size = key.size},
        .saver = {.chain = &tap->patches},
        .patches_size_max = patches_size_max,
    };
    keyspace->tap = tap;
    if (tap->value)
        type->attach(tap->value, tap);
}

void gf_tap_detach(struct gf_keyspace *keyspace)
{
    struct gf_tap *tap = keyspace->tap;

    if (!tap)
        return;
    if (tap->value)
        tap->type->attach(tap->value, NULL);
    gf_chain_clear(&tap->patches);
    gf_free(GF_MEMORY_LOG, tap);
    keyspace->tap = NULL;
}

struct gf_tap *gf_keyspace_tap(const struct gf_keyspace *keyspace)
{
    return keyspace->tap;
}

struct gf_tap *gf_tap_of(const struct gf_keyspace *keyspace, const struct gf_object *object)
{
    struct gf_tap *tap = keyspace->tap;

    return GF_UNLIKELY(tap != NULL) && gf_object_key_is(object, tap->key) ? tap : NULL;
}

struct gf_saver *gf_tap_patch(struct gf_tap *tap, size_t size)
{
    tap->patches_size += PATCH_SIZE + size;
    if (tap->patches_size <= tap->patches_size_max)
        return &tap->saver;
    gf_tap_detach(tap->keyspace);
    return NULL;
}

struct gf_value gf_value_of(const struct gf_object *object)
{
    struct gf_value value = {.type = object->type, .encoding = object->encoding};

    if (object->flags & GF_OBJECT_POINTER)
        value.pointer = gf_object_pointer(object);
    else
        value.bytes = gf_object_bytes(object);
    return value;
}

static bool piece_save(struct gf_tap *tap, const struct gf_value *value, struct gf_chain *chain,
                       size_t size)
{
    struct gf_saver saver = {.chain = chain};

    gf_save_u64(&saver, value->type);
    gf_chain_splice(chain, &tap->patches);
    tap->patches_size = 0;
    tap->has_begun = true;
    return tap->type->save(value, tap, &saver, gf_chain_size(chain) + size);
}

struct gf_piece gf_tap_save(struct gf_tap *tap, struct gf_chain *chain, size_t size)
{
    struct gf_piece piece = {
        .object = gf_table_find(&tap->keyspace->table, tap->hash, tap->key, NULL),
        .is_first = !tap->has_begun,
    };
    struct gf_value value;

    GF_ASSERT(piece.object != NULL);
    value = gf_value_of(piece.object);
    /* Each piece is logged with its key, which must stay the smaller part. */
    piece.is_last = piece_save(tap, &value, chain, size + tap->key.size);
    if (piece.is_last)
        gf_tap_detach(tap->keyspace);
    return piece;
}

void gf_tap_open(struct gf_tap *tap, const struct gf_value *value, const struct gf_piece_type *type)
{
    *tap = (struct gf_tap){
        .type = type,
        .value = value->pointer,
        .saver = {.chain = &tap->patches},
        .patches_size_max = SIZE_MAX,
    };
    if (tap->value)
        type->attach(tap->value, tap);
}

bool gf_tap_next(struct gf_tap *tap, const struct gf_value *value, struct gf_chain *chain,
                 size_t size)
{
    GF_ASSERT(!tap->keyspace);
    if (!piece_save(tap, value, chain, size))
        return false;
    if (tap->value)
        tap->type->attach(tap->value, NULL);
    return true;
}

bool gf_piece_load(const struct gf_piece_type *type, struct gf_loader *loader, bool is_last,
                   struct gf_value *draft)
{
    uint64_t id = gf_load_u64(loader);
    uint64_t operation;

    if (gf_draft_is_begun(draft) && id != draft->type)
        return false;
    draft->type = (uint8_t)id;
    if (type->create && !draft->pointer)
        draft->pointer = type->create(loader->hash_seed);
    while ((operation = gf_load_u64(loader)) != GF_PIECE_END) {
        if (!type->load(draft, operation, loader))
            return false;
    }
    return gf_loader_ok(loader) && gf_draft_is_begun(draft) &&
           (!is_last || type->finish(loader, draft)) && gf_loader_ok(loader) &&
           gf_loader_left(loader) == 0;
}

void gf_draft_drop(struct gf_value *draft, struct gf_heap *heap, const struct gf_type *const *types)
{
    if (draft->pointer)
        gf_heap_retire(heap, types[draft->type], draft->pointer);
    else
        gf_free(GF_MEMORY_DATA, (char *)draft->bytes.data);
    *draft = (struct gf_value){0};
}
