/* Builds the rooms of one core, wires them together, and takes them down. */
#include "shards/worker.h"

#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "modules/keyspace/freed.h"
#include "modules/registry.h"
#include "modules/subkeys.h"
#include "shards/admin/commands/acl_edits.h"
#include "shards/admin/commands/client_command.h"
#include "shards/admin/commands/config_apply.h"
#include "shards/admin/commands/config_log.h"
#include "shards/admin/commands/conversion_record.h"
#include "shards/admin/http/client.h"
#include "shards/base/settings/list_option.h"
#include "shards/base/stats/usage.h"
#include "shards/cluster/one_leader/gate.h"
#include "shards/cluster/one_leader/node.h"
#include "shards/cluster/one_leader/tunnel_request.h"
#include "shards/cluster/routing/blocked.h"
#include "shards/cluster/routing/events.h"
#include "shards/cluster/routing/route.h"
#include "shards/cluster/routing/spread.h"
#include "shards/cluster/routing/watches.h"
#include "shards/engine.h"
#include "shards/execution/batches/batching.h"
#include "shards/execution/batches/loan.h"
#include "shards/execution/batches/scan_relay.h"
#include "shards/execution/batches/order.h"
#include "shards/execution/clients/listener.h"
#include "shards/execution/dispatch/admission.h"
#include "shards/execution/dispatch/handover.h"
#include "shards/execution/dispatch/receive.h"
#include "shards/execution/dispatch/route.h"
#include "shards/execution/jobs/job_fiber.h"
#include "shards/execution/pubsub/barrier.h"
#include "shards/execution/pubsub/monitor.h"
#include "shards/execution/pubsub/notify.h"
#include "shards/execution/pubsub/pubsub.h"
#include "shards/execution/pubsub/tracking.h"
#include "shards/execution/requests/pipeline.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/requests/waves.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/execution/script_store/library_change.h"
#include "shards/execution/script_store/library_record.h"
#include "shards/execution/script_store/script_record.h"
#include "shards/execution/scripts/scripts.h"
#include "shards/execution/transactions/transaction.h"
#include "shards/server.h"
#include "shards/services/courier/couriers.h"
#include "shards/services/from_redis/source.h"
#include "shards/services/indexes/indexes.h"
#include "shards/services/indexes/readiness.h"
#include "shards/services/search/cursor_command.h"
#include "shards/services/search/nodes.h"
#include "shards/services/search/search.h"
#include "shards/services/to_redis/sync_command.h"
#include "shards/services/to_redis/tap.h"
#include "shards/spreading.h"
#include "shards/storage/cold/cold.h"
#include "shards/storage/hints/departure.h"
#include "shards/storage/hints/hints.h"
#include "shards/storage/log/upkeep.h"
#include "shards/storage/memory/background.h"
#include "shards/tick.h"

static void messages_receive(struct gf_core *core, struct gf_message **messages, uint32_t count)
{
    struct gf_worker *worker = gf_worker_of(core);

    gf_timing_turn(worker);
    for (uint32_t i = 0; i < count; i++) {
        const struct gf_message_kind *kind = messages[i]->kind;

        (messages[i]->home == core->id ? kind->home : kind->arrive)(worker, messages[i]);
    }
    gf_timing_batch(worker);
}

static bool circuit_step(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    return gf_spread_step(conn, words, count) || gf_search_step(conn, words, count) ||
           gf_cursor_step(conn, words, count);
}

static const struct gf_request_hooks request_hooks = {
    .admit_user = gf_admit_user,
    .postpone = gf_route_to_slices,
    .scan_goes_on = gf_scan_relay_goes_on,
    .row_home = gf_batching_row_home,
    .monitor = gf_monitor_feed,
    .publish = gf_publish_dispatch,
    .has_heard_all = gf_publish_has_heard_all,
    .subscriptions_count = gf_pubsub_total,
    .script = gf_scripts_dispatch,
    .start_command = gf_scripts_start_command,
    .script_is_missing = gf_scripts_is_missing,
    .why_no_search = gf_search_why_no_exec,
    .awaits_index = gf_backlog_delays,
    .gate = gf_gate_admit,
    .tunnel = gf_tunnel_request,
    .route = gf_spread_route,
    .foresee_write = gf_indexes_foresee_write,
    .is_indexing = gf_readiness_is_indexing,
    .step = circuit_step,
    .unwatch = gf_watches_forget,
    .send_away = gf_blocked_send_away,
};

static uint64_t keyless_size(const struct gf_worker *keeper)
{
    return gf_libraries_size(keeper) + gf_script_record_size(keeper) +
           gf_settings_users(&keeper->settings)->size +
           gf_settings_indexes(&keeper->settings)->size;
}

static void keyless_rewrite(struct gf_worker *keeper)
{
    gf_libraries_rewrite(keeper);
    gf_script_record_rewrite(keeper);
    gf_config_log_rewrite(keeper);
}

static bool keyless_replay(struct gf_worker *keeper, const struct gf_bytes *words, uint32_t count)
{
    if (gf_bytes_is(words[0], "FUNCTION"))
        return gf_library_record_replay(keeper, words, count);
    if (gf_bytes_is(words[0], "SCRIPT") || gf_bytes_is(words[0], "EVAL"))
        return gf_script_record_replay(keeper, words, count);
    if (gf_bytes_is(words[0], "CLUSTER"))
        return gf_conversion_record_replay(keeper, words, count);
    return gf_config_log_replay(keeper, words, count);
}

static void keyless_forget(struct gf_worker *keeper)
{
    gf_library_record_forget(keeper);
    gf_script_record_forget(keeper);
    gf_config_log_forget(keeper);
}

static void keyless_replayed(struct gf_worker *keeper)
{
    gf_libraries_share(keeper);
    gf_config_log_share(keeper);
}

static void keyless_adopt(struct gf_worker *worker, const struct gf_worker *keeper)
{
    gf_libraries_adopt(worker, keeper);
    gf_config_log_adopt(worker, keeper);
}

static const struct gf_library_hooks library_hooks = {
    .size = keyless_size,
    .rewrite = keyless_rewrite,
    .replay = keyless_replay,
    .forget = keyless_forget,
    .replayed = keyless_replayed,
    .adopt = keyless_adopt,
    .adopted = gf_libraries_adopted,
};

/* Everything that keeps state for a connection. */
/* clang-format off */
static void (*const conn_leave[])(struct gf_conn *conn) = {
    gf_spread_conn_leave,
    gf_gate_leave,
    gf_conn_wake,
    gf_bulk_close,
    gf_waiters_leave,
    gf_pipeline_leave,
    gf_transaction_end,
    gf_watch_forget,
    gf_pubsub_leave,
    gf_tracking_leave,
    gf_export_leave,
    gf_monitor_remove,
};
/* clang-format on */

static size_t conn_queued_size(const struct gf_conn *conn)
{
    return gf_transaction_queued_size(conn) + gf_http_client_held_size(conn) + gf_waves_size(conn);
}

static const struct gf_conn_hooks conn_hooks = {
    .received = gf_receive_done,
    .resumed = gf_receive_resume,
    .sent = gf_receive_sent,
    .holds_output = gf_barrier_holds,
    .queued_size = conn_queued_size,
    .describe = gf_client_describe,
    .check = gf_pipeline_check,
    .leave = conn_leave,
    .leave_count = GF_COUNT(conn_leave),
};

static void serve_waiters(struct gf_worker *worker)
{
    gf_waiters_after(worker);
}

static const struct gf_memory_hooks memory_hooks = {
    .has_log = gf_upkeep_has_log,
    .is_replaying = gf_upkeep_is_replaying,
    .limit_log = gf_upkeep_limit_log,
    .follows = gf_worker_follows,
    .followed = gf_serving_followed,
    .keeps_expired = gf_upkeep_keeps_expired,
    .expiry_limit_ms = gf_upkeep_expiry_limit_ms,
    .expired = gf_upkeep_expired,
    .announce = gf_upkeep_announce,
    .slice_done = serve_waiters,
    .spill = gf_cold_spill,
    .deliver = gf_couriers_hurry,
};

/* Where the heap looks for an object's keyspace when it moves the object. */
static struct gf_keyspace *heap_route(void *context, struct gf_bytes key, uint32_t index)
{
    const struct gf_worker *worker = context;
    uint32_t id = gf_router_partition(&worker->server->router, key);
    const struct gf_partition *partition = worker->partitions[id];
    uint32_t seen = 0;

    if (worker->server->router.owners[id] != worker->core->id)
        return NULL; /* a refused entry of a peer has left this key behind */
    if (!gf_serving_has(worker->durable.serving, (uint16_t)id))
        partition = worker->replay.partitions[id];
    for (uint32_t db = 0; db < partition->databases_count; db++) {
        if (partition->databases[db] && seen++ == index)
            return partition->databases[db];
    }
    return NULL;
}

/* The index of a database of one of this core's partitions. A keyspace that a move is still filling
 * has none, and gets the number of databases. */
static uint32_t database_of(const struct gf_worker *worker,
                            const struct gf_keyspace_context *context,
                            const struct gf_keyspace *keyspace)
{
    const struct gf_partition *partition =
        gf_container((uintptr_t)context, struct gf_partition, context);
    uint32_t db = 0;

    GF_ASSERT(partition->owner == worker->core->id);
    while (db < partition->databases_count && partition->databases[db] != keyspace)
        db++;
    return db;
}

/* A key of one of this core's partitions goes without a command. */
static void key_gone(const struct gf_keyspace_context *context, const struct gf_keyspace *keyspace,
                     const struct gf_object *object, uint32_t class)
{
    struct gf_worker *worker = gf_worker_of(gf_core_here());
    uint32_t db = database_of(worker, context, keyspace);
    struct gf_moment outer;

    if (db >= worker->settings.databases)
        return;
    outer = gf_moment_keep(worker, (struct gf_moment){0}); /* a late command may be making room */
    if (GF_UNLIKELY(worker->destinations != NULL) && db == 0)
        gf_departure_note(worker, object, class);
    if (GF_UNLIKELY(worker->record.on) && class == GF_EVENT_EVICTED)
        gf_record_evicted(worker, db, gf_object_key(object));
    gf_events_gone(&worker->events, db, gf_object_key(object), class,
                   class == GF_EVENT_EXPIRED ? "expired" : "evicted");
    (void)gf_moment_keep(worker, outer);
}

/* Fields of a hash, or members of a set, go without a command, and it with the last of them. */
static void fields_gone(const struct gf_keyspace_context *context,
                        const struct gf_keyspace *keyspace, const struct gf_object *object,
                        uint64_t count, bool ended)
{
    struct gf_worker *worker = gf_worker_of(gf_core_here());
    uint32_t db = database_of(worker, context, keyspace);
    struct gf_bytes key = gf_object_key(object);
    struct gf_purge_event it = gf_purge_event_of(object);

    if (db >= worker->settings.databases)
        return;
    if (GF_UNLIKELY(worker->destinations != NULL) && db == 0)
        gf_departure_note_fields(worker, object, ended);
    worker->counters.fields_expired += count;
    gf_events_gone(&worker->events, db, key, it.class, it.name);
    gf_subkeys_emit(&worker->events.events, NULL,
                    (struct gf_subkey_event){it.subkeys, it.name, db, key},
                    gf_keyspace_purged_names(keyspace));
    if (ended)
        gf_events_gone(&worker->events, db, key, GF_EVENT_GENERIC, "del");
}

static void heap_take_observers(struct gf_heap *heap, const struct gf_plugin_set *plugins)
{
    _Static_assert(GF_PLUGINS_MAX <= GF_HEAP_OBSERVERS_MAX, "each module may have one");

    for (uint32_t i = 0; i < plugins->count; i++) {
        const struct gf_observer *observer = gf_module_observer(plugins->plugins[i].module);

        if (observer)
            heap->observers[heap->observers_count++] = observer;
    }
}

static void worker_take_partitions(struct gf_worker *worker)
{
    struct gf_server *server = worker->server;
    struct gf_keyspace_context context = {
        .types = gf_registry_types(worker->plugins->registry),
        .hash_seed = server->hash_seed,
        .gone = key_gone,
        .purged = fields_gone,
    };

    worker->partitions = server->partitions;
    worker->heap = gf_heap_create(server->pages);
    gf_heap_set_route(worker->heap, heap_route, worker);
    heap_take_observers(worker->heap, server->plugins);
    /* A module from outside may write to a string without telling the keyspace. */
    worker->heap->shares_strings =
        server->plugins->count == 0 && server->settings.enable_module_command == GF_DEBUG_NO;
    context.heap = worker->heap;
    worker->owned =
        gf_alloc(GF_MEMORY_OTHER, server->router.partitions_count * sizeof(*worker->owned));
    for (uint32_t p = 0; p < server->router.partitions_count; p++) {
        if (server->router.owners[p] != worker->core->id)
            continue;
        worker->owned[worker->owned_count++] = (uint16_t)p;
        server->partitions[p] = gf_alloc(GF_MEMORY_OTHER, sizeof(struct gf_partition));
        gf_partition_init(server->partitions[p], (uint16_t)p, worker->core->id,
                          (uint32_t)worker->settings.databases + GF_HIDDEN_COUNT, &context,
                          &server->garbage_count);
    }
    gf_partition_space_init(&worker->space, &server->router, server->partitions, worker->core->id);
    worker->space.space.databases = (uint32_t)worker->settings.databases;
    worker->space.given = worker->owned;
    worker->space.given_count = worker->owned_count;
    worker->space.events = &worker->events;
    worker->space.untouched = &worker->slicing.untouched;
    worker->events.hidden_first = (uint32_t)worker->settings.databases;
}

int gf_worker_init(struct gf_worker *worker, struct gf_core *core, struct gf_server *server)
{
    gf_core_assert_here(core->id);
    *worker = (struct gf_worker){.core = core,
                                 .server = server,
                                 .plugins = server->plugins,
                                 .layout = server->layout,
                                 .engine = &gf_engine_alone,
                                 .homes = server->router.owners,
                                 .requests_generation = 1};
    core->owner = worker;
    core->may_buffer = gf_conn_may_buffer;
    core->receive = messages_receive;
    worker->conn_hooks = &conn_hooks;
    worker->memory_hooks = &memory_hooks;
    gf_settings_copy(&worker->settings, &server->settings);
    gf_node_init(worker);
    gf_access_init(worker);
    gf_list_init(&worker->conns);
    gf_list_init(&worker->requests_free);
    gf_list_init(&worker->corked);
    gf_throttle_init(&worker->throttle);
    gf_client_memory_init(worker);
    gf_list_init(&worker->epoch.waiting);
    gf_list_init(&worker->epoch.answers);
    gf_list_init(&worker->epoch.answers_later);
    worker->cork_timer.fired = gf_conn_uncork_fired;
    gf_denials_init(&worker->denials);
    for (uint32_t kind = 0; kind < GF_SLOWLOG_KINDS; kind++)
        gf_slowlog_init(&worker->slowlogs[kind]);
    gf_listeners_init(worker, gf_handover_spread);
    worker->listeners.open_http = gf_http_client_open;
    worker->request_hooks = &request_hooks;
    worker->txn_hooks = &gf_loan_txn_hooks;
    worker->library_hooks = &library_hooks;
    worker->catalog = gf_catalog_create(worker);
    gf_pubsub_init(worker);
    gf_locks_init(&worker->locks, server->router.partitions_count);
    worker->locks.intents = &server->intents;
    core->driver->ops->random(core->driver, &worker->seed, sizeof(worker->seed));
    worker->commands =
        gf_alloc_zero(GF_MEMORY_OTHER,
                      gf_registry_rows_max(worker->plugins->registry) * sizeof(*worker->commands));
    worker->settings_versions =
        gf_alloc_zero(GF_MEMORY_OTHER, gf_settings_count() * sizeof(*worker->settings_versions));
    gf_events_init(&worker->events);
    gf_notify_init(worker);
    gf_tracking_init(worker);
    gf_watch_init(worker);
    gf_usage_init(worker);
    gf_slicing_init(worker);
    gf_source_init(worker);
    gf_balance_init(worker);
    worker->borrowing.at_hand[worker->core->id] = worker;
    gf_batching_init(worker);
    gf_scripts_init(worker);
    worker_take_partitions(worker);
    gf_hints_init(worker);
    gf_couriers_init(worker);
    gf_indexes_init(worker);
    gf_waiters_init(worker);
    gf_maxmemory_init(worker);
    worker->background = gf_background_create(worker);
    worker->loading.accept_clients = gf_listeners_accept;
    gf_tick_start(worker);
    gf_worker_apply_settings(worker);
    gf_searches_init(worker);
    gf_acl_edits_init(worker);
    gf_stats_init(worker);
    return GF_OK;
}

static void worker_free_data(struct gf_worker *worker)
{
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        struct gf_partition *partition = worker->partitions[worker->owned[i]];

        gf_partition_deinit(partition);
        gf_free(GF_MEMORY_OTHER, partition);
    }
    gf_cold_close(worker);
    gf_heap_destroy(worker->heap);
}

void gf_worker_deinit(struct gf_worker *worker)
{
    if (!worker->core)
        return;
    gf_core_assert_here(worker->core->id);
    GF_ASSERT(gf_list_empty(&worker->conns));
    gf_acl_edits_deinit(worker);
    gf_searches_deinit(worker);
    gf_source_deinit(worker);
    gf_couriers_deinit(worker);
    gf_indexes_deinit(worker);
    gf_incidents_stop(worker);
    gf_spreading_stop(worker);
    worker->engine->stop(worker);
    gf_durable_stop(worker);
    gf_tick_stop(worker);
    gf_background_destroy(worker->background);
    gf_tracking_deinit(worker);
    gf_taps_deinit(worker);
    gf_notify_deinit(worker);
    gf_pubsub_deinit(worker);
    gf_waiters_deinit(worker);
    gf_inputs_deinit(&worker->core->inputs);
    gf_slicing_deinit(worker);
    gf_scripts_deinit(worker);
    gf_watch_deinit(worker);
    gf_stamps_stop(worker);
    gf_hints_deinit(worker);
    gf_timer_stop(worker->core, &worker->cork_timer);
    gf_timer_stop(worker->core, &worker->throttle.rest);
    gf_timer_stop(worker->core, &worker->client_memory.recount);
    if (!worker->server->leaves_data || atomic_load(&worker->server->restarts))
        worker_free_data(worker);
    else
        gf_cold_close(worker);
    gf_batching_deinit(worker);
    gf_requests_deinit(worker);
    gf_catalog_destroy(worker->catalog);
    gf_usage_deinit(worker);
    gf_config_log_forget(worker);
    for (uint32_t i = 0; i < gf_registry_rows_max(worker->plugins->registry); i++)
        gf_free(GF_MEMORY_OTHER, worker->commands[i].histogram);
    gf_free(GF_MEMORY_OTHER, worker->stats.script_errors);
    gf_free(GF_MEMORY_OTHER, worker->commands);
    gf_free(GF_MEMORY_OTHER, worker->settings_versions);
    gf_denials_trim(&worker->denials, 0);
    gf_access_file_deinit(&worker->access.file);
    gf_users_deinit(&worker->users);
    for (uint32_t kind = 0; kind < GF_SLOWLOG_KINDS; kind++)
        gf_slowlog_clear(&worker->slowlogs[kind]);
    gf_free(GF_MEMORY_OTHER, worker->owned);
    gf_locks_deinit(&worker->locks);
    gf_words_deinit(&worker->words);
    gf_settings_deinit(&worker->settings);
    worker->core = NULL; /* the rest stays: cores that still run read the shared figures */
}
