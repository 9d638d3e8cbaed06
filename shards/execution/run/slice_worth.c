/* Whether the values of a command are large enough for slices. See slice.h. */
#include "core/core.h"
#include "modules/keyspace/keyspace.h"
#include "modules/keyspace/stub.h"
#include "modules/registry.h"
#include "shards/base/partitions/keys.h"
#include "shards/execution/run/slice.h"
#include "shards/server.h"
#include "shards/storage/cold/command.h"
#include "shards/worker.h"

/* About how many elements a command has to go through. */
static uint64_t key_elements(const struct gf_worker *worker, const struct gf_command *command,
                             const struct gf_partition *partition, uint32_t db, uint64_t hash,
                             struct gf_bytes key)
{
    const struct gf_type *type;
    const struct gf_object *object = NULL;

    gf_core_assert_here(partition->owner);
    if (partition->databases[db])
        object =
            gf_keyspace_peek_key(partition->databases[db], hash, key, gf_core_now_ms(worker->core));
    if (!object)
        return 0;
    type = gf_registry_types(worker->plugins->registry)[gf_object_type(object)];
    return command->flags & GF_WRITE ? gf_type_copy_steps(type, object)
                                     : gf_type_steps(type, object);
}

bool gf_slice_is_worth(const struct gf_worker *worker, const struct gf_command *command,
                       uint32_t db, const struct gf_bytes *words, uint32_t count)
{
    const struct gf_server *server = worker->server;
    uint64_t elements = 0;
    struct gf_keys keys;

    if (command->flags & GF_ALL_KEYS)
        return gf_cold_is_walked_by(worker, command);
    if (GF_UNLIKELY(worker->settings.command_slice_elements > 0))
        return true;
    if (worker->cold && command->finds_more && command->finds_more(words, count))
        return true; /* it may have to pause for the disk */
    gf_keys_init(&keys, command, words, count);
    for (uint32_t i = 0; i < keys.count && elements <= GF_SLICE_ELEMENTS; i++) {
        struct gf_bytes key = words[keys.indexes[i]];

        elements += key_elements(worker, command,
                                 worker->partitions[gf_router_partition(&server->router, key)], db,
                                 gf_keyspace_hash(server->hash_seed, key), key);
    }
    gf_keys_deinit(&keys);
    return elements > GF_SLICE_ELEMENTS;
}
