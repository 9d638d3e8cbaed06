/* Recording which clients have read which keys. See readers.h. */
#include "shards/execution/run/readers.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "modules/registry.h"
#include "modules/trait.h"
#include "shards/base/partitions/keys.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/run/execute.h"
#include "shards/server.h"
#include "shards/worker.h"

static bool remembers(const struct gf_tracking *tracking)
{
    if (tracking->bcast)
        return false;
    if (tracking->optin)
        return tracking->caching;
    return !(tracking->optout && tracking->caching);
}

void gf_readers_wait(struct gf_conn *conn)
{
    GF_ASSERT(conn->barrier);
    conn->tracking->holds_conn = conn->requests_count == 0;
    if (conn->tracking->holds_conn)
        gf_conn_hold(conn);
    else
        gf_conn_drain(conn);
}

void gf_readers_begin(struct gf_conn *conn)
{
    conn->tracks = remembers(conn->tracking);
}

void gf_readers_end(struct gf_conn *conn, const struct gf_command *command, bool ran)
{
    bool is_client = command && (command->traits & GF_KEEPS_CACHING);

    conn->tracks = false;
    /* What CLIENT CACHING says holds for one command that is no CLIENT, or one transaction; of one
     * that is suspended, gf_readers_end_queued still has to see it. */
    if (conn->tracking && ran && !is_client && !conn->transaction && !conn->executing)
        conn->tracking->caching = false;
}

/* The connection forgets CLIENT CACHING when EXEC is admitted, which may be before the transaction
 * runs. This restores it from `tracks`. */
void gf_readers_begin_queued(struct gf_conn *conn, bool tracks)
{
    struct gf_tracking *tracking = conn->tracking;

    if (tracking)
        tracking->caching = tracking->optin ? tracks : tracking->optout && !tracks;
}

bool gf_readers_end_queued(struct gf_conn *conn)
{
    struct gf_tracking *tracking = conn->tracking;
    bool tracks = tracking && remembers(tracking);

    if (tracking)
        tracking->caching = false;
    return tracks;
}

static void tracked_add(struct gf_partition *partition, struct gf_tracked *tracked,
                        struct gf_reader reader)
{
    for (uint32_t i = 0; i < tracked->readers_count; i++) {
        if (tracked->readers[i].client == reader.client)
            return;
    }
    if (tracked->readers_count == tracked->readers_capacity) {
        uint32_t capacity = tracked->readers_capacity ? 2 * tracked->readers_capacity : 1;
        struct gf_reader *grown = gf_alloc(GF_MEMORY_OTHER, capacity * sizeof(*grown));

        if (tracked->readers)
            memcpy(grown, tracked->readers, tracked->readers_count * sizeof(*grown));
        gf_free(GF_MEMORY_OTHER, tracked->readers);
        tracked->readers = grown;
        tracked->readers_capacity = capacity;
    }
    tracked->readers[tracked->readers_count++] = reader;
    partition->tracked_items++;
}

static void remember_key(struct gf_worker *worker, struct gf_bytes key, struct gf_reader reader)
{
    const struct gf_server *server = worker->server;
    struct gf_partition *partition = worker->partitions[gf_router_partition(&server->router, key)];
    uint64_t hash = gf_keyspace_hash(server->hash_seed, key);
    struct gf_key_node *found;

    gf_core_assert_here(partition->owner);
    found = gf_key_table_find(&partition->tracked, 0, hash, key);
    if (!found) {
        found = gf_key_node_create(sizeof(struct gf_tracked), 0, hash, key);
        gf_key_table_add(&partition->tracked, found);
    }
    tracked_add(partition, gf_container(found, struct gf_tracked, node), reader);
}

void gf_readers_add(struct gf_worker *worker, const struct gf_run *run)
{
    struct gf_reader reader = {.client = run->caller.client, .core = run->caller.core};
    struct gf_keys keys;

    if (!(run->command->flags & GF_READ) || (run->command->traits & GF_ROUTED_ONLY))
        return;
    gf_keys_init(&keys, run->command, run->words, run->words_count);
    for (uint32_t i = 0; i < keys.count; i++)
        remember_key(worker, run->words[keys.indexes[i]], reader);
    gf_keys_deinit(&keys);
    gf_events_want(&worker->events, worker->readers.sink, GF_EVENT_CHANGED);
}

void gf_readers_returned(struct gf_worker *worker, const struct gf_partition *partition)
{
    if (GF_UNLIKELY(partition->tracked.count > 0))
        gf_events_want(&worker->events, worker->readers.sink, GF_EVENT_CHANGED);
}
