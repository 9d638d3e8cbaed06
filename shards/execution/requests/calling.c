/* See calling.h. */
#include "shards/execution/requests/calling.h"

#include "modules/keyspace/links.h"
#include "shards/base/partitions/keys.h"
#include "shards/base/placement/directory.h"
#include "shards/server.h"
#include "shards/worker.h"

bool gf_calling_may_link(const struct gf_worker *worker, uint32_t partition, uint64_t hash)
{
    uint16_t core = worker->homes[partition];

    return core == GF_NOT_HERE ||
           gf_links_may_have(gf_heap_links(worker->server->workers[core].heap), hash);
}

bool gf_calling_keys_need(const struct gf_worker *worker, const struct gf_command *command,
                          const struct gf_bytes *words, uint32_t count)
{
    bool is_needed = !(command->more_flags & GF_CALLS_IF_LINKED);
    struct gf_keys keys;

    gf_keys_init(&keys, command, words, count);
    for (uint32_t i = 0; i < keys.count && !is_needed; i++) {
        struct gf_bytes key = words[keys.indexes[i]];

        is_needed = gf_calling_may_link(worker, gf_router_partition(&worker->server->router, key),
                                        gf_keyspace_hash(worker->server->hash_seed, key));
    }
    gf_keys_deinit(&keys);
    return is_needed;
}
