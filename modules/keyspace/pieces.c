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

struct gf_piece gf_tap_save(struct gf_tap *tap, struct gf_chain *chain, size_t size)
{
    struct gf_saver saver = {.chain = chain};
    struct gf_piece piece = {
        .object = gf_table_find(&tap->keyspace->table, tap->hash, tap->key, NULL),
        .is_first = !tap->has_begun,
    };

    GF_ASSERT(piece.object != NULL);
    gf_save_u64(&saver, gf_object_type(piece.object));
    gf_chain_splice(chain, &tap->patches);
    tap->patches_size = 0;
    tap->has_begun = true;
    /* Each piece is logged with its key, which must stay the smaller part. */
    piece.is_last =
        tap->type->save(piece.object, tap, &saver, gf_chain_size(chain) + size + tap->key.size);
    if (piece.is_last)
        gf_tap_detach(tap->keyspace);
    return piece;
}

bool gf_piece_load(const struct gf_piece_type *type, struct gf_loader *loader, bool is_last,
                   struct gf_value *draft)
{
    uint64_t id = gf_load_u64(loader);

    if (gf_draft_is_begun(draft) && id != draft->type)
        return false;
    draft->type = (uint8_t)id;
    return type->load(loader, draft) && (!is_last || type->finish(loader, draft)) &&
           gf_loader_ok(loader) && gf_loader_left(loader) == 0;
}

void gf_draft_drop(struct gf_keyspace *keyspace, struct gf_value *draft)
{
    if (draft->pointer)
        gf_keyspace_retire(keyspace, draft->type, draft->pointer);
    else
        gf_free(GF_MEMORY_DATA, (char *)draft->bytes.data);
    *draft = (struct gf_value){0};
}
