/* Writes and reads parcels. See parcel.h. */
#include "shards/cluster/ownership/parcel.h"

#include "modules/keyspace/payload.h"
#include "modules/keyspace/pieces.h"
#include "modules/keyspace/stub.h"
#include "modules/keyspace/uses.h"
#include "modules/registry.h"
#include "shards/base/placement/wire_format.h"
#include "shards/storage/cold/cold.h"
#include "shards/storage/log/draft.h"
#include "shards/worker.h"

#define VALUE_INSIDE 512 /* bytes of a value that need no allocation */

static uint64_t hash_of(const struct gf_keyspace *keyspace, struct gf_bytes key)
{
    return gf_keyspace_hash(gf_keyspace_context_of(keyspace)->hash_seed, key);
}

const struct gf_object *gf_parcel_find(const struct gf_parcel_place *place)
{
    if (!place->keyspace)
        return NULL;
    return gf_keyspace_peek_key(place->keyspace, hash_of(place->keyspace, place->key), place->key,
                                place->now_ms);
}

static const struct gf_type *type_of(const struct gf_parcel_place *place,
                                     const struct gf_object *object)
{
    return gf_keyspace_context_of(place->keyspace)->types[gf_object_type(object)];
}

size_t gf_parcel_memory(const struct gf_parcel_place *place, const struct gf_object *object)
{
    const struct gf_type *type = type_of(place, object);

    if (gf_object_is_stub(object))
        return gf_object_memory(object) + gf_object_cold_size(object);
    return gf_type_memory(type, object, gf_type_samples(type, gf_value_of(object).pointer), NULL);
}

/* Only a value outside its object can have a tap. */
bool gf_parcel_is_large(const struct gf_worker *worker, const struct gf_parcel_place *place,
                        const struct gf_object *object)
{
    struct gf_value value;

    if (!object || !(object->flags & (GF_OBJECT_POINTER | GF_OBJECT_BLOCK)))
        return false;
    if (gf_object_is_stub(object))
        return gf_object_is_long_stub(object);
    value = gf_value_of(object);
    return gf_draft_is_large(worker, &value, gf_parcel_memory(place, object));
}

static void head_save(struct gf_saver *saver, enum gf_parcel_kind kind,
                      const struct gf_parcel_place *place)
{
    gf_save_u64(saver, kind);
    gf_save_u64(saver, place->db);
    gf_save_bytes(saver, place->key);
}

static void rest_save(struct gf_saver *saver, const struct gf_parcel_place *place,
                      const struct gf_object *object, struct gf_chain *bytes)
{
    const struct gf_keyspace_context *context = gf_keyspace_context_of(place->keyspace);

    gf_save_u64(saver, gf_object_expire_ms(object));
    gf_save_u64(saver, gf_object_use(context, object, place->now_ms));
    gf_save_u64(saver, gf_chain_size(bytes));
    gf_chain_seal(bytes);
    for (const struct gf_chunk *chunk = bytes->first; chunk; chunk = chunk->next)
        gf_chain_append(saver->chain, gf_chunk_bytes(chunk));
    gf_chain_clear(bytes);
}

void gf_parcel_save(struct gf_chain *out, const struct gf_parcel_place *place,
                    const struct gf_object *object)
{
    _Alignas(8) char inside[sizeof(struct gf_chunk) + VALUE_INSIDE];
    struct gf_saver saver = {.chain = out};
    struct gf_chain bytes;

    gf_chain_init_inside(&bytes, (struct gf_chunk *)(void *)inside, VALUE_INSIDE);
    if (object && !gf_object_is_stub(object))
        gf_payload_write(type_of(place, object), object,
                         &(struct gf_saver){.chain = &bytes, .pace = place->pace});
    else if (object && !gf_stub_save(place->keyspace, object, &bytes))
        object = NULL;
    head_save(&saver, object ? GF_PARCEL_WHOLE : GF_PARCEL_MISSING, place);
    if (object)
        rest_save(&saver, place, object, &bytes);
}

void gf_parcel_save_piece(struct gf_chain *out, const struct gf_parcel_place *place,
                          const struct gf_piece *piece, struct gf_chain *bytes)
{
    struct gf_saver saver = {.chain = out};

    head_save(&saver, GF_PARCEL_PIECE, place);
    gf_save_u64(&saver, piece->is_first);
    gf_save_u64(&saver, piece->is_last);
    rest_save(&saver, place, piece->object, bytes);
}

bool gf_parcel_load(struct gf_loader *loader, uint32_t databases, struct gf_parcel *ret_parcel)
{
    struct gf_parcel parcel = {.kind = (enum gf_parcel_kind)gf_load_up_to(loader, GF_PARCEL_PIECE)};

    parcel.db = (uint32_t)gf_load_up_to(loader, databases - 1);
    parcel.key = gf_load_bytes(loader);
    if (parcel.kind == GF_PARCEL_PIECE) {
        parcel.is_first = gf_load_up_to(loader, 1);
        parcel.is_last = gf_load_up_to(loader, 1);
    }
    if (parcel.kind != GF_PARCEL_MISSING) {
        parcel.expire_ms = gf_load_up_to(loader, INT64_MAX);
        parcel.use = gf_load_up_to(loader, INT64_MAX);
        parcel.bytes = gf_load_bytes(loader);
    }
    *ret_parcel = parcel;
    return gf_loader_ok(loader);
}

/* An expired key is removed, too: overwriting it would announce its expiry. */
static void key_remove(struct gf_keyspace *keyspace, uint64_t hash, struct gf_bytes key)
{
    struct gf_object *old = gf_keyspace_peek_key(keyspace, hash, key, 0);

    if (old)
        gf_keyspace_remove(keyspace, hash, old);
}

bool gf_parcel_store(const struct gf_parcel *parcel, const struct gf_parcel_place *place,
                     struct gf_value *value)
{
    const struct gf_keyspace_context *context = gf_keyspace_context_of(place->keyspace);
    uint64_t hash = hash_of(place->keyspace, parcel->key);
    struct gf_object *object;
    struct gf_value read;

    if (parcel->kind == GF_PARCEL_WHOLE &&
        gf_payload_read(context, parcel->bytes, place->pace, &read))
        value = &read;
    key_remove(place->keyspace, hash, parcel->key);
    if (!value)
        return parcel->kind == GF_PARCEL_MISSING;
    object = gf_keyspace_give(place->keyspace, hash, parcel->key, value, parcel->expire_ms,
                              place->now_ms);
    (void)gf_keyspace_made(place->keyspace, hash, place->now_ms); /* no command has made it */
    if (!object)
        gf_value_deinit(value, context);
    else
        gf_object_set_use(context, object, parcel->use, place->now_ms);
    return object != NULL;
}

bool gf_parcel_store_piece(const struct gf_parcel *parcel, const struct gf_parcel_place *place,
                           const struct gf_registry *registry, struct gf_piece_draft *draft)
{
    uint8_t id = parcel->bytes.size > 0 ? (uint8_t)parcel->bytes.data[0] : GF_TYPE_IDS;
    const struct gf_piece_type *type = gf_registry_pieces(registry, id);
    struct gf_loader loader = gf_loader_of(parcel->bytes);
    struct gf_value value;

    loader.hash_seed = gf_keyspace_context_of(place->keyspace)->hash_seed;
    loader.pace = place->pace;
    if (!type || !gf_piece_load(type, gf_registry_types(registry)[id]->name, &loader,
                                parcel->is_last, draft))
        return false;
    (void)gf_cold_relieve(gf_worker_of(gf_core_here()), &draft->value);
    if (!parcel->is_last)
        return true;
    value = draft->value;
    draft->value = (struct gf_value){0};
    return gf_parcel_store(parcel, place, &value);
}
