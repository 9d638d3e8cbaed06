/* See hints.h. */
#include "shards/storage/hints/hints.h"

#include "core/alloc.h"
#include "modules/keyspace/heap.h"
#include "shards/server.h"
#include "shards/storage/hints/capture.h"
#include "shards/storage/hints/departure.h"
#include "shards/storage/log/upkeep.h"
#include "shards/worker.h"

uint32_t gf_hints_defined(const struct gf_worker *worker)
{
    return worker->destinations ? worker->destinations->defined : 0;
}

uint32_t gf_hints_covering(const struct gf_worker *worker, struct gf_bytes key)
{
    return worker->destinations ? gf_destinations_covering(worker->destinations, key) : 0;
}

const struct gf_destination *gf_hints_destination(const struct gf_worker *worker, uint32_t index)
{
    GF_ASSERT(index < GF_DESTINATIONS_MAX);
    return gf_hints_defined(worker) >> index & 1 ? &worker->destinations->all[index] : NULL;
}

const struct gf_destination *gf_hints_site_of(const struct gf_worker *worker, struct gf_bytes key)
{
    const struct gf_destination *site = gf_hints_destination(worker, GF_SITE_INDEX);

    return site && gf_destination_has_prefix_of(site, key) ? site : NULL;
}

uint32_t gf_hints_db(const struct gf_worker *worker, uint32_t hidden)
{
    GF_ASSERT(hidden < GF_HIDDEN_COUNT);
    return (uint32_t)worker->settings.databases + hidden;
}

const char *gf_hints_tag(const struct gf_worker *worker, uint32_t partition)
{
    const struct gf_router *router = &worker->server->router;
    struct gf_hints *hints = worker->hints;

    if (!hints->tags)
        hints->tags =
            gf_alloc_zero(GF_MEMORY_OTHER, router->partitions_count * sizeof(*hints->tags));
    if (!hints->tags[partition][0])
        gf_slot_make_tag((uint16_t)gf_router_slot_first(router, partition), hints->tags[partition]);
    return hints->tags[partition];
}

bool gf_hints_is_served(const struct gf_worker *worker, uint16_t partition)
{
    return worker->homes[partition] == worker->core->id && !gf_worker_follows(worker) &&
           gf_serving_has(worker->durable.serving, partition) && !gf_loading_is_on(worker);
}

struct gf_keyspace *gf_hints_keyspace(const struct gf_worker *worker, uint16_t partition,
                                      uint32_t hidden)
{
    struct gf_keyspace *keyspace;

    if (gf_locks_is_away(&worker->locks, partition))
        return NULL;
    keyspace = worker->partitions[partition]->databases[gf_hints_db(worker, hidden)];
    if (!keyspace || gf_keyspace_count(keyspace) == 0 || !gf_hints_is_served(worker, partition))
        return NULL;
    return keyspace;
}

void gf_hints_apply_settings(struct gf_worker *worker)
{
    struct gf_bytes text = gf_bytes_of(worker->settings.hint_destinations);

    gf_destinations_destroy(worker->destinations);
    worker->destinations = text.size > 0 ? gf_destinations_create(text) : NULL;
    GF_ASSERT(worker->destinations || text.size == 0); /* the option has checked it */
    worker->heap->keeps = worker->destinations ? gf_departure_keeps : NULL;
    gf_captures_listen(worker);
}

void gf_hints_init(struct gf_worker *worker)
{
    worker->hints = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*worker->hints));
}

void gf_hints_deinit(struct gf_worker *worker)
{
    struct gf_hints *hints = worker->hints;

    GF_ASSERT(!hints->captures);
    gf_destinations_destroy(worker->destinations);
    worker->destinations = NULL;
    gf_buf_deinit(&hints->overdue);
    gf_free(GF_MEMORY_OTHER, hints->tags);
    gf_free(GF_MEMORY_OTHER, hints->survey);
    gf_free(GF_MEMORY_OTHER, hints);
    worker->hints = NULL;
}
