/* Taps and drafts: what the pieces of all types have in common. See pieces.h. */
#include "modules/keyspace/pieces.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/pace.h"
#include "modules/keyspace/disposal.h"
#include "modules/keyspace/keyspace_parts.h"
#include "modules/keyspace/type.h"

#define PATCH_SIZE 8u             /* bytes of a patch beside its elements, about */
#define LONG_OPERATION UINT64_MAX /* of no type; an enum long_step follows */
#define LONG_FORGETS_MAX 2u /* more lose the tap: the writer must notice that it gets nowhere */

enum long_step {
    LONG_PART,    /* which string, its size, its next bytes */
    LONG_ELEMENT, /* what load_long reads */
    LONG_FORGET,
};

void gf_tap_attach(struct gf_keyspace *keyspace, const struct gf_object *object,
                   const struct gf_piece_type *type, size_t patches_size_max)
{
    struct gf_bytes key = gf_object_key(object);
    struct gf_tap *tap = gf_alloc(GF_MEMORY_LOG, sizeof(*tap) + key.size);

    GF_ASSERT(object->flags & (GF_OBJECT_POINTER | GF_OBJECT_BLOCK));
    gf_tap_detach(keyspace);
    *tap = (struct gf_tap){
        .type = type,
        .type_name = gf_keyspace_context_of(keyspace)->types[gf_object_type(object)]->name,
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

uint64_t *gf_tap_cursor(struct gf_tap *tap)
{
    return tap->cursor;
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
    struct gf_value value = {.type = gf_object_type(object),
                             .encoding = gf_object_encoding(object)};

    GF_ASSERT(!gf_object_is_stub(object));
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
    if (gf_type_is_plugin(value->type))
        gf_save_bytes(&saver, gf_bytes_of(tap->type_name));
    gf_chain_splice(chain, &tap->patches);
    tap->patches_size = 0;
    if (!tap->has_begun)
        tap->long_size_min = size * GF_WHOLE_PIECES;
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

void gf_tap_open(struct gf_tap *tap, const struct gf_value *value, const struct gf_piece_type *type,
                 const char *type_name)
{
    *tap = (struct gf_tap){
        .type = type,
        .type_name = type_name,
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

/* ---- long elements --------------------------------------------------------------------------- */

/* A type without load_long could not read the parts again, so its elements stay whole. */
bool gf_tap_is_long(const struct gf_tap *tap, size_t size)
{
    return size >= GF_LONG_SIZE_MIN && size >= tap->long_size_min && tap->type->load_long;
}

static void long_step_save(struct gf_saver *saver, enum long_step step)
{
    gf_save_u64(saver, LONG_OPERATION);
    gf_save_u64(saver, step);
}

/* Returns how many bytes from `offset` on the piece has taken. */
static size_t part_save(struct gf_saver *saver, size_t end, uint32_t index, struct gf_bytes string,
                        size_t offset)
{
    size_t used = gf_chain_size(saver->chain);
    struct gf_bytes part = {.data = string.data + offset, .size = string.size - offset};

    if (used >= end)
        return 0;
    if (part.size > end - used)
        part.size = end - used;
    long_step_save(saver, LONG_PART);
    gf_save_u64(saver, index);
    gf_save_u64(saver, string.size);
    gf_save_bytes(saver, part);
    return part.size;
}

bool gf_tap_save_long(struct gf_tap *tap, struct gf_saver *saver, size_t end,
                      struct gf_bytes strings[GF_LONG_STRINGS_MAX])
{
    size_t before = 0; /* bytes of the long strings before this one */

    GF_ASSERT(tap->type->load_long != NULL);
    for (uint32_t i = 0; i < GF_LONG_STRINGS_MAX; i++) {
        if (!gf_tap_is_long(tap, strings[i].size))
            continue;
        if (tap->long_size < before + strings[i].size)
            tap->long_size += part_save(saver, end, i, strings[i], tap->long_size - before);
        before += strings[i].size;
        if (tap->long_size < before)
            return false;
        strings[i].size = 0;
    }
    long_step_save(saver, LONG_ELEMENT);
    tap->long_size = 0;
    tap->long_forgets = 0;
    return true;
}

void gf_tap_forget_long(struct gf_tap *tap)
{
    struct gf_saver *saver;

    if (tap->long_size == 0)
        return;
    tap->long_size = 0;
    saver = gf_tap_patch(tap, ++tap->long_forgets > LONG_FORGETS_MAX ? tap->patches_size_max : 0);
    if (saver)
        long_step_save(saver, LONG_FORGET);
}

static bool part_load(const struct gf_piece_type *type, struct gf_loader *loader,
                      struct gf_long_string *strings)
{
    uint64_t index = gf_load_u64(loader);
    uint64_t size = gf_load_u64(loader);
    struct gf_bytes part = gf_load_bytes(loader);
    struct gf_long_string *string;

    if (!gf_loader_ok(loader) || index >= GF_LONG_STRINGS_MAX || size < GF_LONG_SIZE_MIN ||
        size > UINT32_MAX)
        return false;
    string = &strings[index];
    if (!string->block) {
        string->size = size;
        string->block =
            gf_alloc_try(GF_MEMORY_DATA, type->long_front_size + size + type->long_back_size);
    }
    if (!string->block || size != string->size || part.size > size - string->filled_size)
        return false;
    gf_pace_copy(loader->pace, string->block + type->long_front_size + string->filled_size, part);
    string->filled_size += part.size;
    return true;
}

static bool element_load(const struct gf_piece_type *type, struct gf_loader *loader,
                         struct gf_piece_draft *draft)
{
    for (uint32_t i = 0; i < GF_LONG_STRINGS_MAX; i++) {
        if (draft->strings[i].filled_size != draft->strings[i].size)
            return false;
    }
    return type->load_long(&draft->value, draft->strings, loader);
}

static void strings_free(struct gf_piece_draft *draft)
{
    for (uint32_t i = 0; i < GF_LONG_STRINGS_MAX; i++) {
        gf_free(GF_MEMORY_DATA, draft->strings[i].block);
        draft->strings[i] = (struct gf_long_string){0};
    }
}

static bool long_step_load(const struct gf_piece_type *type, struct gf_loader *loader,
                           struct gf_piece_draft *draft)
{
    uint64_t step = gf_load_u64(loader);
    bool is_good;

    if (!type->load_long)
        return false;
    if (step == LONG_PART)
        return part_load(type, loader, draft->strings);
    is_good = step == LONG_ELEMENT ? element_load(type, loader, draft) : step == LONG_FORGET;
    strings_free(draft);
    return is_good;
}

/* ---- the reader ------------------------------------------------------------------------------ */

static bool is_begun(const struct gf_value *value)
{
    return value->pointer || value->bytes.data;
}

bool gf_piece_load(const struct gf_piece_type *type, const char *type_name,
                   struct gf_loader *loader, bool is_last, struct gf_piece_draft *draft)
{
    struct gf_value *value = &draft->value;
    uint64_t id = gf_load_u64(loader);
    uint64_t operation;

    if ((is_begun(value) && id != value->type) ||
        (gf_type_is_plugin(id) && !gf_bytes_equal(gf_load_bytes(loader), gf_bytes_of(type_name))))
        return false;
    value->type = (uint8_t)id;
    if (type->create && !value->pointer)
        value->pointer = type->create(loader->hash_seed);
    while ((operation = gf_load_u64(loader)) != GF_PIECE_END) {
        if (!(operation == LONG_OPERATION ? long_step_load(type, loader, draft)
                                          : type->load(value, operation, loader)))
            return false;
    }
    return gf_loader_ok(loader) && is_begun(value) && (!is_last || type->finish(loader, value)) &&
           gf_loader_ok(loader) && gf_loader_left(loader) == 0;
}

void gf_draft_drop(struct gf_piece_draft *draft, struct gf_heap *heap,
                   const struct gf_type *const *types)
{
    struct gf_value *value = &draft->value;

    strings_free(draft);
    if (!value->pointer)
        gf_free(GF_MEMORY_DATA, (char *)value->bytes.data);
    else if (types[value->type]->free_slice)
        gf_heap_retire(heap, types[value->type], value->pointer);
    else
        gf_disposal_free(types[value->type], value->pointer);
    *value = (struct gf_value){0};
}
