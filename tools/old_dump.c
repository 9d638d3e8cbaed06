/* The value is loaded into a private keyspace, and dumped from there. */
#include "tools/old_dump.h"

#include <time.h>

#include "core/assert.h"
#include "core/error.h"
#include "modules/builtin/builtin.h"
#include "modules/exec.h"
#include "modules/keys/rdb_dump.h"
#include "modules/keyspace/heap.h"

void old_dump_init(struct old_dump *old)
{
    char why[256];
    int error = gf_registry_create(NULL, 0, &old->registry, why, sizeof(why));

    GF_ASSERT(error == GF_OK);
    old->context = (struct gf_keyspace_context){.types = gf_registry_types(old->registry),
                                                .heap = gf_heap_create(NULL)};
    old->keyspace = gf_keyspace_create(&old->context);
}

void old_dump_deinit(struct old_dump *old)
{
    gf_keyspace_destroy(old->keyspace);
    gf_heap_destroy(old->context.heap);
    gf_registry_destroy(old->registry);
}

static uint64_t wall_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static enum gf_payload_result value_dump(struct old_dump *old, struct gf_value *value,
                                         struct gf_chain *chain)
{
    struct gf_exec x = {.keyspace = old->keyspace, .now_ms = wall_ms()};
    struct gf_bytes key = GF_BYTES("old");
    uint64_t hash = gf_keyspace_hash(old->context.hash_seed, key);
    struct gf_object *object;

    if (!gf_keyspace_give(x.keyspace, hash, key, value, 0, x.now_ms)) {
        gf_value_deinit(value, &old->context);
        return GF_PAYLOAD_ODD;
    }
    object = gf_keyspace_peek(x.keyspace, hash, key, x.now_ms);
    if (object == NULL)
        return GF_PAYLOAD_EXPIRED;
    if (gf_object_type(object) == GF_TYPE_SET)
        gf_rdb_dump_members(&x, object, chain);
    else if (!gf_rdb_dump(&x, object, chain))
        return GF_PAYLOAD_ODD;
    return GF_PAYLOAD_OK;
}

enum gf_payload_result old_dump_convert(struct old_dump *old, struct gf_buf *payload)
{
    struct gf_bytes bytes = {.data = payload->data, .size = payload->size};
    struct gf_chain chain = {0};
    struct gf_value value;
    enum gf_payload_result result = gf_payload_load(&old->context, bytes, NULL, &value);

    if (result != GF_PAYLOAD_OK)
        return result;
    result = value_dump(old, &value, &chain);
    while (gf_heap_free_slice(old->context.heap, UINT32_MAX)) /* the value before this one */
        continue;
    if (result != GF_PAYLOAD_OK)
        return result;
    payload->size = 0;
    gf_chain_seal(&chain);
    for (const struct gf_chunk *chunk = chain.first; chunk != NULL; chunk = chunk->next)
        gf_buf_add(payload, (struct gf_bytes){.data = chunk->data, .size = chunk->used});
    gf_chain_clear(&chain);
    return GF_PAYLOAD_OK;
}
