/* Finds the nodes of a request's keys. See where.h. */
#include "shards/cluster/routing/where.h"

#include "modules/row.h"
#include "shards/base/placement/directory.h"
#include "shards/server.h"
#include "shards/worker.h"

void gf_where_add_partition(struct gf_where *where, const struct gf_worker *worker, uint32_t id)
{
    uint16_t owner = worker->directory->map.partitions[id].owner;

    where->is_down |= gf_directory_is_down(worker, id);
    if (owner == GF_NO_NODE) {
        where->must_wait = true;
        return;
    }
    where->must_wait |= owner == worker->directory->self && worker->homes[id] == GF_NOT_HERE;
    where->is_several |= where->node != GF_NO_NODE && where->node != owner;
    if (where->node == GF_NO_NODE)
        where->node = owner;
}

void gf_where_add_key(struct gf_where *where, const struct gf_worker *worker, struct gf_bytes key)
{
    uint32_t slot = gf_slot_of(key);

    if (where->node == GF_NO_NODE)
        where->first_slot = slot;
    gf_where_add_partition(where, worker, slot >> worker->server->router.slot_shift);
}

void gf_where_add_command(struct gf_where *where, const struct gf_worker *worker,
                          const struct gf_command *command, const struct gf_bytes *words,
                          uint32_t count)
{
    struct gf_keys keys;

    gf_keys_init(&keys, command, words, count);
    for (uint32_t i = 0; i < keys.count; i++)
        gf_where_add_key(where, worker, words[keys.indexes[i]]);
    where->is_several |=
        (command->flags & (GF_ALL_KEYS | GF_CURSOR)) ||
        (keys.count > 0 && command->finds_more && command->finds_more(words, count));
    gf_keys_deinit(&keys);
}

bool gf_where_is_here(const struct gf_where *where, const struct gf_worker *worker)
{
    return !where->is_several && !where->must_wait &&
           (where->node == GF_NO_NODE || where->node == worker->directory->self);
}

bool gf_where_is_away(const struct gf_where *where, const struct gf_worker *worker)
{
    return !where->is_several && !where->must_wait && !gf_where_is_here(where, worker);
}
