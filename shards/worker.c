/* One core's share of the server: made, wired to the core's door, taken down. */
#include "shards/worker.h"

#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "modules/registry.h"
#include "shards/clients/listener.h"
#include "shards/figures/slow_event.h"
#include "shards/memory/background.h"
#include "shards/map/detached.h"
#include "shards/map/fanout.h"
#include "shards/requests/handover.h"
#include "shards/requests/multi.h"
#include "shards/requests/partition_task.h"
#include "shards/requests/prefetch.h"
#include "shards/requests/request.h"
#include "shards/server.h"

static const struct gf_request_hooks request_hooks = {
    .monitor = gf_monitor_feed,
    .publish_run = gf_publish_run,
    .publish = gf_publish_dispatch,
    .broadcast = gf_tracking_broadcast,
};

/* Longer words are refused whatever proto-max-bulk-len says: what a packed value can hold. */
#define WORD_SIZE_MAX UINT32_MAX

struct gf_command_stats *gf_worker_stats_of(struct gf_worker *worker,
                                            const struct gf_command *command)
{
    return &worker->commands[gf_registry_row_id(worker->plugins->registry, command)];
}

static void receive_one(struct gf_worker *worker, struct gf_message *message);

/* What is said of requests that wait for keys, and messages that wait for anything. */
static void receive_of_waiting(struct gf_worker *worker, struct gf_message *message, bool home)
{
    if (message->kind == GF_MESSAGE_WAIT && home)
        gf_wait_step_home(worker, message);
    else if (message->kind == GF_MESSAGE_WAIT)
        gf_wait_step_arrive(worker, message);
    else if (message->kind == GF_MESSAGE_REATTACH && home)
        gf_reattach_home(worker, (struct gf_reattach *)message);
    else if (message->kind == GF_MESSAGE_REATTACH)
        receive_one(worker, gf_reattach_arrive(worker, (struct gf_reattach *)message));
}

static void receive_one(struct gf_worker *worker, struct gf_message *message)
{
    bool home = message->home == worker->core->id;

    switch ((enum gf_message_kind)message->kind) {
    case GF_MESSAGE_REQUEST:
        if (home)
            gf_request_home(worker, (struct gf_request *)message);
        else
            gf_request_arrive(worker, (struct gf_request *)message);
        return;
    case GF_MESSAGE_PART:
        if (home)
            gf_part_home(worker, (struct gf_part *)message);
        else
            gf_part_arrive(worker, (struct gf_part *)message);
        return;
    case GF_MESSAGE_FANOUT:
        if (home)
            gf_fanout_home((struct gf_fanout_leg *)message);
        else
            gf_fanout_arrive(worker, (struct gf_fanout_leg *)message);
        return;
    case GF_MESSAGE_HANDOVER:
        if (home)
            gf_handover_home(worker, (struct gf_handover *)message);
        else
            gf_handover_arrive(worker, (struct gf_handover *)message);
        return;
    case GF_MESSAGE_PRESSURE:
        if (home)
            gf_pressure_home(worker, (struct gf_pressure *)message);
        else
            gf_pressure_arrive(worker, (struct gf_pressure *)message);
        return;
    case GF_MESSAGE_MONITOR:
        if (home)
            gf_monitor_batch_home(worker, (struct gf_monitor_batch *)message);
        else
            gf_monitor_batch_arrive(worker, (struct gf_monitor_batch *)message);
        return;
    case GF_MESSAGE_PARTITION_TASK:
        if (home)
            gf_partition_task_home(worker, (struct gf_partition_task *)message);
        else
            gf_partition_task_arrive(worker, (struct gf_partition_task *)message);
        return;
    case GF_MESSAGE_PUBLISH:
        if (home)
            gf_publish_leg_home(worker, (struct gf_publish_leg *)message);
        else
            gf_publish_leg_arrive(worker, (struct gf_publish_leg *)message);
        return;
    case GF_MESSAGE_WAIT:
    case GF_MESSAGE_DETACHED:
    case GF_MESSAGE_REATTACH:
        receive_of_waiting(worker, message, home);
        return;
    }
    GF_ASSERT(message->kind <= GF_MESSAGE_REATTACH);
}

static void worker_receive(struct gf_core *core, struct gf_message **messages, uint32_t count)
{
    struct gf_worker *worker = gf_worker_of(core);

    gf_timing_turn(worker);
    gf_prefetch_requests(worker, messages, count);
    for (uint32_t i = 0; i < count; i++)
        receive_one(worker, messages[i]);
    gf_timing_batch(worker);
}

/* How accesses are noted follows from the eviction policy. */
static void worker_set_access(const struct gf_worker *worker, struct gf_keyspace_context *context)
{
    int policy = worker->settings.maxmemory_policy;

    context->lfu = policy == GF_ALLKEYS_LFU || policy == GF_VOLATILE_LFU;
    context->lfu_log_factor = (uint32_t)worker->settings.lfu_log_factor;
    context->lfu_decay_min = (uint32_t)worker->settings.lfu_decay_time;
}

void gf_worker_apply_settings(struct gf_worker *worker)
{
    const struct gf_settings *settings = &worker->settings;
    int64_t slow_us = settings->slowlog_log_slower_than;
    uint64_t size_max = settings->proto_max_bulk_len;

    if (size_max > WORD_SIZE_MAX)
        size_max = WORD_SIZE_MAX;
    worker->parser_limits = (struct gf_parser_limits)GF_PARSER_LIMITS_DEFAULT;
    worker->parser_limits.bulk_size_max = size_max;
    worker->limits = (struct gf_limits){
        .bulk_size_max = size_max,
        .hash_max_listpack_entries = settings->hash_max_listpack_entries,
        .hash_max_listpack_value = settings->hash_max_listpack_value,
        .list_max_listpack_size = settings->list_max_listpack_size,
        .set_max_intset_entries = settings->set_max_intset_entries,
        .set_max_listpack_entries = settings->set_max_listpack_entries,
        .set_max_listpack_value = settings->set_max_listpack_value,
        .zset_max_listpack_entries = settings->zset_max_listpack_entries,
        .zset_max_listpack_value = settings->zset_max_listpack_value,
        .hll_sparse_max_bytes = settings->hll_sparse_max_bytes,
        .stream_node_max_bytes = settings->stream_node_max_bytes,
        .stream_node_max_entries = settings->stream_node_max_entries,
    };
    worker->at_once = settings->command_slice_elements > 0 ? 0 : GF_SLICE_ELEMENTS;
    worker->record.limits++; /* the logs have to say so */
    (void)gf_output_limit_parse(settings->client_output_buffer_limit, worker->output_limits);
    worker->attention &= ~(uint32_t)GF_ATTENTION_TIMING;
    if (slow_us >= 0 && slow_us < 1000)
        worker->attention |= GF_ATTENTION_TIMING;
    for (uint32_t i = 0; i < worker->owned_count; i++)
        worker_set_access(worker, &worker->partitions[worker->owned[i]]->context);
    gf_listeners_apply_settings(worker);
    gf_notify_apply(worker);
    gf_slow_event_settings(worker);
    gf_maxmemory_apply(worker);
}

/* Where the heap looks for an object's keyspace when it moves the object. */
static struct gf_keyspace *heap_route(void *context, struct gf_bytes key, uint32_t index)
{
    const struct gf_worker *worker = context;
    const struct gf_partition *partition =
        worker->partitions[gf_router_partition(&worker->server->router, key)];
    uint32_t seen = 0;

    for (uint32_t db = 0; db < partition->databases_count; db++) {
        if (partition->databases[db] && seen++ == index)
            return partition->databases[db];
    }
    return NULL;
}

/* The index of a database of one of this core's partitions. */
static uint32_t database_of(const struct gf_worker *worker,
                            const struct gf_keyspace_context *context,
                            const struct gf_keyspace *keyspace)
{
    const struct gf_partition *partition =
        gf_container((uintptr_t)context, struct gf_partition, context);
    uint32_t db = 0;

    GF_ASSERT(partition->owner == worker->core->id);
    while (partition->databases[db] != keyspace)
        db++;
    return db;
}

/* A key of one of this core's partitions goes without a command. */
static void key_gone(const struct gf_keyspace_context *context, const struct gf_keyspace *keyspace,
                     const struct gf_object *object, uint32_t class)
{
    struct gf_worker *worker = gf_worker_of(gf_core_here());

    if (GF_UNLIKELY(worker->record.on) && class == GF_EVENT_EVICTED)
        gf_record_evicted(worker, database_of(worker, context, keyspace), gf_object_key(object));
    gf_events_gone(&worker->events, database_of(worker, context, keyspace), gf_object_key(object),
                   class, class == GF_EVENT_EXPIRED ? "expired" : "evicted");
}

/* Fields of a hash go without a command, and it with the last of them. */
static void fields_gone(const struct gf_keyspace_context *context,
                        const struct gf_keyspace *keyspace, const struct gf_object *object,
                        uint64_t count, bool ended)
{
    struct gf_worker *worker = gf_worker_of(gf_core_here());
    uint32_t db = database_of(worker, context, keyspace);
    struct gf_bytes key = gf_object_key(object);

    worker->counters.fields_expired += count;
    gf_events_gone(&worker->events, db, key, GF_EVENT_HASH, "hexpired");
    if (ended)
        gf_events_gone(&worker->events, db, key, GF_EVENT_GENERIC, "del");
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
    context.heap = worker->heap;
    worker_set_access(worker, &context);
    worker->owned =
        gf_alloc(GF_MEMORY_OTHER, server->router.partitions_count * sizeof(*worker->owned));
    for (uint32_t p = 0; p < server->router.partitions_count; p++) {
        if (server->router.owners[p] != worker->core->id)
            continue;
        worker->owned[worker->owned_count++] = (uint16_t)p;
        server->partitions[p] = gf_alloc(GF_MEMORY_OTHER, sizeof(struct gf_partition));
        gf_partition_init(server->partitions[p], (uint16_t)p, worker->core->id,
                          (uint32_t)worker->settings.databases, &context, &server->garbage_count);
    }
    gf_partition_space_init(&worker->space, &server->router, server->partitions, worker->core->id);
    worker->space.space.databases = (uint32_t)worker->settings.databases;
    worker->space.given = worker->owned;
    worker->space.given_count = worker->owned_count;
    worker->space.events = &worker->events;
}

int gf_worker_init(struct gf_worker *worker, struct gf_core *core, struct gf_server *server)
{
    gf_core_assert_here(core->id);
    *worker = (struct gf_worker){.core = core, .server = server, .plugins = server->plugins};
    core->owner = worker;
    core->receive = worker_receive;
    gf_settings_copy(&worker->settings, &server->settings);
    gf_list_init(&worker->conns);
    gf_list_init(&worker->requests_free);
    gf_list_init(&worker->outbox);
    gf_list_init(&worker->corked);
    gf_list_init(&worker->epoch.waiting);
    worker->cork_timer.fired = gf_conn_uncork_fired;
    gf_slowlog_init(&worker->slowlog);
    gf_listeners_init(worker, gf_handover_spread);
    worker->request_hooks = &request_hooks;
    gf_monitors_init(worker);
    gf_pubsub_init(worker);
    gf_locks_init(&worker->locks, server->router.partitions_count);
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
    gf_slicing_init(worker);
    worker_take_partitions(worker);
    gf_waiters_init(worker);
    gf_maxmemory_init(worker);
    worker->background = gf_background_create(worker);
    gf_worker_apply_settings(worker);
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
    gf_heap_destroy(worker->heap);
}

void gf_worker_deinit(struct gf_worker *worker)
{
    if (!worker->core)
        return;
    gf_core_assert_here(worker->core->id);
    GF_ASSERT(gf_list_empty(&worker->conns));
    gf_incidents_stop(worker);
    gf_durable_stop(worker);
    gf_background_destroy(worker->background);
    gf_monitors_deinit(worker);
    gf_tracking_deinit(worker);
    gf_notify_deinit(worker);
    gf_pubsub_deinit(worker);
    gf_waiters_deinit(worker);
    gf_slicing_deinit(worker);
    gf_watch_deinit(worker);
    gf_core_defer_cancel(worker->core, &worker->outbox_op);
    gf_timer_stop(worker->core, &worker->cork_timer);
    if (!worker->server->leaves_data)
        worker_free_data(worker);
    gf_requests_deinit(worker);
    for (uint32_t i = 0; i < gf_registry_rows_max(worker->plugins->registry); i++)
        gf_free(GF_MEMORY_OTHER, worker->commands[i].histogram);
    gf_free(GF_MEMORY_OTHER, worker->commands);
    gf_free(GF_MEMORY_OTHER, worker->settings_versions);
    gf_slowlog_clear(&worker->slowlog);
    gf_free(GF_MEMORY_OTHER, worker->owned);
    gf_locks_deinit(&worker->locks);
    gf_words_deinit(&worker->words);
    gf_settings_deinit(&worker->settings);
    worker->core = NULL; /* the rest stays: cores that still run read the shared figures */
}

void gf_worker_space_from(const struct gf_worker *worker, uint32_t partition,
                          struct gf_partition_space *ret_space)
{
    uint32_t first = 0;
    uint32_t count = 1;

    *ret_space = worker->space;
    while (first < worker->owned_count && worker->owned[first] != partition)
        first++;
    GF_ASSERT(first < worker->owned_count);
    while (first + count < worker->owned_count &&
           gf_locks_free_names(&worker->locks, worker->owned[first + count]))
        count++;
    ret_space->given = worker->owned + first;
    ret_space->given_count = count;
}
