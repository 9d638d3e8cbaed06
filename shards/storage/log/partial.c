/* Looks for a restore's key, or hears of it. See partial.h. */
#include "shards/storage/log/partial.h"

#include "modules/keyspace/keyspace.h"
#include "modules/keyspace/stub.h"
#include "shards/base/placement/local_map.h"
#include "shards/base/settings/replicaof.h"
#include "shards/server.h"
#include "shards/storage/log/serving.h"
#include "shards/storage/log/upkeep.h"
#include "shards/worker.h"

uint16_t gf_partial_partition(const struct gf_worker *worker)
{
    return (uint16_t)gf_router_partition(&worker->server->router, GF_BYTES(GF_PARTIAL_KEY));
}

static bool is_keeper(const struct gf_worker *worker)
{
    return worker->server->router.owners[gf_partial_partition(worker)] == worker->core->id;
}

static bool serves(const struct gf_worker *worker)
{
    uint16_t id = gf_partial_partition(worker);

    if (!is_keeper(worker) || gf_upkeep_is_replaying(worker) || gf_worker_follows(worker))
        return false;
    return worker->layout.has_copies ? gf_serving_has(worker->durable.serving, id)
                                     : gf_local_state(worker, id) == GF_PARTITION_SERVED;
}

static bool key_look(const struct gf_worker *worker, bool otherwise)
{
    const struct gf_partition *partition = worker->partitions[gf_partial_partition(worker)];
    struct gf_bytes key = GF_BYTES(GF_PARTIAL_KEY);

    if (!gf_locks_let_tidy(&worker->locks, partition->id))
        return otherwise;
    return partition->databases[0] &&
           gf_keyspace_peek_key(partition->databases[0],
                                gf_keyspace_hash(worker->server->hash_seed, key), key,
                                gf_core_now_ms(worker->core));
}

static bool others_hear(const struct gf_worker *worker, bool otherwise)
{
    const struct gf_view *view = &worker->view;

    if (worker->layout.splits_keys)
        return gf_local_map(worker)->is_partial;
    if (view->leader == GF_NO_SEAT || view->leader == view->self)
        return otherwise;
    return view->seats[view->leader].status.flags & GF_NODE_PARTIAL;
}

void gf_partial_tick(struct gf_worker *worker)
{
    bool was_partial = atomic_load(&worker->server->is_partial), is_partial;

    if (!is_keeper(worker))
        return;
    is_partial = serves(worker) ? key_look(worker, was_partial) : others_hear(worker, was_partial);
    if (is_partial == was_partial)
        return;
    atomic_store(&worker->server->is_partial, is_partial);
    gf_incident_log(worker, GF_INCIDENT_RESTORE, "%s",
                    is_partial ? "a restore is unfinished: the data is not whole"
                               : "no restore is unfinished any more");
}

bool gf_partial_is_known(const struct gf_worker *worker)
{
    const struct gf_settings *settings = &worker->settings;

    return atomic_load(&worker->server->is_partial) ||
           (settings->replicaof[0] &&
            gf_source_status_parse(settings->replicaof_status).is_partial);
}

bool gf_partial_is_here(struct gf_worker *worker)
{
    gf_partial_tick(worker);
    return serves(worker) && gf_partial_is_known(worker);
}
