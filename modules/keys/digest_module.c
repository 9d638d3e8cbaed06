/* Makes do with the functions that a type has. See digest_module.h. */
#include "modules/keys/digest_module.h"

#include "core/hash.h"
#include "modules/keyspace/catch_up.h"
#include "modules/keyspace/dump.h"
#include "modules/keyspace/heap.h"
#include "modules/keyspace/pieces.h"
#include "modules/keyspace/type.h"
#include "modules/registry.h"

#define PIECE_SIZE 8192u /* holds about GF_DIGEST_COST_MAX small elements */

/* Clears the chain. Where its chunks end makes no difference. */
static uint64_t chain_hash(struct gf_chain *chain, uint64_t seed)
{
    struct gf_buf saved = {0};
    uint64_t hash;

    gf_chain_seal(chain);
    for (const struct gf_chunk *chunk = chain->first; chunk; chunk = chunk->next)
        gf_buf_add(&saved, (struct gf_bytes){chunk->data, chunk->used});
    gf_chain_clear(chain);
    hash = gf_hash64(saved.data, saved.size, seed);
    gf_buf_deinit(&saved);
    return hash;
}

static uint64_t value_digest(const struct gf_type *type, const struct gf_object *object)
{
    struct gf_chain chain = {0};

    if (type->digest || !(object->flags & GF_OBJECT_POINTER))
        return gf_digest_value(type, object, 0, 0);
    type->save(object, &(struct gf_saver){.chain = &chain});
    return chain_hash(&chain, 0);
}

/* Puts a copy into `scratch`, without its expired parts. NULL: no memory, or nothing is left. */
static const struct gf_object *copy_purged(struct gf_keyspace *scratch,
                                           const struct gf_object *object, uint64_t now_ms)
{
    const struct gf_keyspace_context *context = gf_keyspace_context_of(scratch);
    struct gf_value value = {.type = (uint8_t)gf_object_type(object), .encoding = object->encoding};
    struct gf_bytes key = gf_object_key(object);
    uint64_t hash = gf_keyspace_hash(context->hash_seed, key);

    if (!(object->flags & GF_OBJECT_POINTER))
        value.bytes = gf_object_bytes(object);
    else if (!(value.pointer = context->types[value.type]->copy(gf_object_pointer(object), NULL)))
        return NULL;
    if (!gf_keyspace_put(scratch, hash, key, &value, 0, now_ms) && value.pointer)
        gf_value_deinit(&value, context);
    while (gf_keyspace_catch_up(scratch, hash, key, now_ms) == GF_CATCH_UP_MORE)
        continue;
    return gf_keyspace_peek(scratch, hash, key, now_ms);
}

/* Each node purges expired parts in its own time. The core's heap would tell its observers. */
uint64_t gf_digest_module_value(const struct gf_digest *digest, const struct gf_object *object)
{
    const struct gf_keyspace_context *own = digest->context;
    const struct gf_type *type = own->types[gf_object_type(object)];
    struct gf_keyspace_context context = {.types = own->types, .hash_seed = own->hash_seed};
    struct gf_keyspace *scratch;
    uint64_t hash;

    if (!type->purge || !gf_object_goes(object))
        return value_digest(type, object);
    context.heap = gf_heap_create(own->heap ? own->heap->pages : NULL);
    scratch = gf_keyspace_create(&context);
    object = copy_purged(scratch, object, digest->now_ms);
    hash = object ? value_digest(type, object) : 0;
    gf_keyspace_destroy(scratch);
    gf_heap_destroy(context.heap);
    return hash;
}

/* The tap only carries the cursor. It is not attached, because the log may have one there. */
bool gf_digest_module_part(const struct gf_digest *digest, const struct gf_object *object,
                           uint64_t at[3], uint64_t *hash)
{
    const struct gf_piece_type *pieces =
        gf_registry_pieces(digest->registry, gf_object_type(object));
    struct gf_value value = gf_value_of(object);
    struct gf_tap tap = {.type = pieces,
                         .value = value.pointer,
                         .cursor = {at[0], at[1]},
                         .long_size = at[2],
                         .long_size_min = PIECE_SIZE};
    struct gf_chain chain = {0};
    bool is_last;

    if (!pieces || !value.pointer) {
        *hash += gf_digest_module_value(digest, object);
        return false;
    }
    is_last = pieces->save(&value, &tap, &(struct gf_saver){.chain = &chain}, PIECE_SIZE);
    *hash = chain_hash(&chain, *hash);
    at[0] = tap.cursor[0];
    at[1] = tap.cursor[1];
    at[2] = tap.long_size;
    return !is_last;
}
