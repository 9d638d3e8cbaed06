/* Gathering the figures of all cores. */
#include "shards/admin/commands/report.h"

#include <stdlib.h>
#include <string.h>

#include "core/assert.h"
#include "core/core.h"
#include "core/extent.h"
#include "core/histogram.h"
#include "core/text.h"
#include "modules/keyspace/cursor.h"
#include "modules/keyspace/keyspace.h"
#include "modules/registry.h"
#include "raft/quiet.h"
#include "shards/base/stats/bounds.h"
#include "shards/cluster/ownership/copies.h"
#include "shards/cluster/ownership/map_group.h"
#include "shards/cluster/ownership/map_margin.h"
#include "shards/cluster/ownership/move_out.h"
#include "shards/cluster/routing/blocked.h"
#include "shards/cluster/transport/seat_query.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/execution/pubsub/pubsub.h"
#include "shards/execution/requests/plan.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/execution/scripts/scripts.h"
#include "shards/server.h"
#include "shards/services/from_redis/source.h"
#include "shards/services/indexes/indexes.h"
#include "shards/storage/cold/cold.h"
#include "shards/storage/log/scrub.h"
#include "shards/storage/memory/activity.h"
#include "shards/storage/memory/usage.h"
#include "shards/worker.h"

#define ROUNDS_MAX 200u /* a partition that is on loan in all of them is not counted */

struct report_fanout {
    struct gf_fanout_command fanout; /* first */
    uint32_t rounds_left;
    bool has_only_commands;
    bool has_all_keys;            /* a script asks: struct gf_script_caller */
    struct gf_seat_query *others; /* or NULL; owned */
    void (*note_write)(struct gf_worker *worker, struct gf_buf *text); /* or NULL */
    struct gf_buf note;                                                /* core 0 writes it; owned */
    void (*write)(const struct gf_report *report, struct gf_reply *reply);
};

/* Partitions that are on loan are left for a later round, unless the caller has them. */
static void count_keys(const struct gf_worker *worker, struct gf_report_core *core,
                       bool has_all_keys)
{
    uint64_t now_ms = gf_core_now_ms(worker->core);

    for (uint32_t i = 0; i < worker->owned_count; i++) {
        const struct gf_partition *partition = worker->partitions[worker->owned[i]];

        if ((partition->owner != worker->core->id && !has_all_keys) ||
            !gf_partition_is_new(core->counted, partition->id))
            continue;
        core->uncounted--;
        for (uint32_t db = 0; db < worker->settings.databases; db++) {
            const struct gf_keyspace *keyspace = partition->databases[db];
            struct gf_report_db *sum = &core->databases[db];

            if (!keyspace)
                continue;
            sum->keys += gf_keyspace_count(keyspace);
            sum->expires += gf_keyspace_volatile_count(keyspace);
            sum->going += gf_keyspace_going_count(keyspace);
            sum->table_size += gf_table_memory(gf_keyspace_table(keyspace));
            sum->stale += worker->stats.stale_share * (double)gf_keyspace_volatile_count(keyspace);
            sum->ttl_sum_ms += (double)gf_keyspace_average_ttl_ms(keyspace, now_ms) *
                               (double)gf_keyspace_volatile_count(keyspace);
        }
    }
}

static uint64_t thread_cpu_ns(const struct gf_worker *worker, bool system)
{
    return worker->core->driver->ops->thread_cpu_ns(worker->core->driver, system);
}

/* Another core may be allocating in the heap, for a partition that it has on loan. */
static uint64_t heap_free_size(const struct gf_worker *worker)
{
    uint64_t size;

    gf_slab_enter(&worker->heap->slab);
    size = gf_heap_free_size(worker->heap);
    gf_slab_leave(&worker->heap->slab);
    return size;
}

static void gauge_sum(uint64_t *gauge, uint64_t value)
{
    *gauge += value;
}

static void gauge_max(uint64_t *gauge, uint64_t value)
{
    if (value > *gauge)
        *gauge = value;
}

static void read_gauges(const struct gf_worker *worker, struct gf_report_core *core)
{
    const struct gf_cold_figures cold = gf_cold_figures_of(worker);

#define GAUGE_READ(name, section, how, value) gauge_##how(&core->name, (value));
    core->source = gf_source_progress(worker);
    GF_CORE_GAUGES(GAUGE_READ)
    for (struct gf_link *link = gf_list_peek_front(&worker->conns); link;
         link = gf_list_next(&worker->conns, link)) {
        const struct gf_conn *conn = gf_container(link, struct gf_conn, link);

        GF_CONN_GAUGES(GAUGE_READ)
    }
    if (worker->durable.open) {
        const struct gf_journal *journal = worker->durable.journal;

        GF_LOG_GAUGES(GAUGE_READ)
    }
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        const struct gf_partition *partition = worker->partitions[worker->owned[i]];

        if (partition->owner != worker->core->id)
            continue;
        GF_PARTITION_GAUGES(GAUGE_READ)
    }
#undef GAUGE_READ
}

/* The same channel may be known to several cores: which ones there are is told by their hashes. */
static void count_channels(const struct gf_worker *worker, struct gf_report_core *core)
{
    const struct gf_pubsub *pubsub = worker->pubsub;

    for (int kind = 0; kind < GF_SUBSCRIPTION_KINDS; kind++) {
        const struct gf_list *list = &pubsub->channels[kind];
        uint64_t count = 0;
        uint64_t *hashes =
            gf_alloc(GF_MEMORY_OTHER, (pubsub->channels_count[kind] + 1) * sizeof(*hashes));

        for (struct gf_link *link = gf_list_peek_front(list); link; link = gf_list_next(list, link))
            hashes[count++] = gf_container(link, struct gf_channel, link)->named.hash;
        core->channels[kind] = count;
        core->channel_hashes[kind] = hashes;
    }
}

static int hash_compare(const void *a, const void *b)
{
    const uint64_t *left = a;
    const uint64_t *right = b;

    return (*left > *right) - (*left < *right);
}

/* How many different channels of a kind all cores know. */
static uint64_t channels_of_all(const struct gf_report *report, int kind)
{
    uint64_t count = 0;
    uint64_t different = 0;
    uint64_t *hashes;

    for (uint32_t core = 0; core < report->cores_count; core++)
        count += report->cores[core]->channels[kind];
    hashes = gf_alloc(GF_MEMORY_OTHER, (count + 1) * sizeof(*hashes));
    count = 0;
    for (uint32_t core = 0; core < report->cores_count; core++) {
        const struct gf_report_core *one = report->cores[core];

        memcpy(hashes + count, one->channel_hashes[kind], one->channels[kind] * sizeof(*hashes));
        count += one->channels[kind];
    }
    qsort(hashes, count, sizeof(*hashes), hash_compare);
    for (uint64_t i = 0; i < count; i++)
        different += i == 0 || hashes[i] != hashes[i - 1];
    gf_free(GF_MEMORY_OTHER, hashes);
    return different;
}

static void report_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    struct report_fanout *asked = gf_container(fanout, struct report_fanout, fanout);
    struct gf_report_core *core = gf_fanout_command_slot(fanout, worker->core->id);
    size_t commands_size =
        gf_registry_rows_max(worker->plugins->registry) * sizeof(*core->commands);

    if (core->databases) {
        count_keys(worker, core, asked->has_all_keys);
        return;
    }
    gf_timing_batch(worker); /* counts what ran just now */
    core->commands =
        memcpy(gf_alloc(GF_MEMORY_OTHER, commands_size), worker->commands, commands_size);
    if (asked->has_only_commands)
        return;
    if (asked->note_write && worker->core->id == 0)
        asked->note_write(worker, &asked->note);
    core->uncounted = worker->owned_count;
    core->counters = worker->counters;
    core->counters.fields_expired += worker->key_counts.lookups.fields_expired;
    for (int rate = 0; rate < GF_RATES_COUNT; rate++)
        core->rates[rate] = gf_stats_rate(&worker->rates, (enum gf_rate)rate);
    core->busy_share = worker->rates.busy_share;
    for (int kind = 0; kind < GF_MEMORY_KINDS_COUNT; kind++)
        core->memory[kind] =
            atomic_load_explicit(&worker->core->memory.bytes[kind], memory_order_relaxed);
    memcpy(core->errors, worker->errors, sizeof(core->errors));
    memcpy(core->hints, worker->hints->figures, sizeof(core->hints));
    if (worker->stats.script_errors)
        core->script_errors = *worker->stats.script_errors;
    core->databases =
        gf_alloc_zero(GF_MEMORY_OTHER, worker->settings.databases * sizeof(*core->databases));
    read_gauges(worker, core);
    count_channels(worker, core);
    count_keys(worker, core, asked->has_all_keys);
}

static bool report_again(struct gf_fanout_command *fanout)
{
    struct report_fanout *asked = gf_container(fanout, struct report_fanout, fanout);
    bool awaits_others = asked->others && !gf_seat_query_is_over(asked->others);
    uint32_t uncounted = 0;

    fanout->rest_ns = awaits_others ? GF_SEAT_QUERY_REST_NS : 0;
    if (awaits_others)
        return true;
    for (uint32_t core = 0; core < fanout->cores_count; core++)
        uncounted += ((struct gf_report_core *)gf_fanout_command_slot(fanout, core))->uncounted;
    return uncounted > 0 && asked->rounds_left-- > 0;
}

/* Both structs hold nothing but uint64_t. */
static void add_counters(uint64_t *sum, const uint64_t *more, size_t size)
{
    for (size_t i = 0; i < size / sizeof(*sum); i++)
        sum[i] += more[i];
}

static void add_commands(struct gf_command_stats *sum, const struct gf_command_stats *more,
                         uint32_t rows)
{
    for (uint32_t row = 0; row < rows; row++) {
        sum[row].calls += more[row].calls;
        sum[row].duration_ns += more[row].duration_ns;
        sum[row].rejected += more[row].rejected;
        sum[row].failed += more[row].failed;
    }
}

static void add_core(const struct gf_report *report, struct gf_report_core *sum,
                     const struct gf_report_core *core)
{
    add_counters((uint64_t *)&sum->counters, (const uint64_t *)&core->counters,
                 sizeof(sum->counters));
#define GAUGE_ADD(name, section, how, value) gauge_##how(&sum->name, core->name);
    GF_GAUGES(GAUGE_ADD)
#undef GAUGE_ADD
    add_counters(sum->rates, core->rates, sizeof(sum->rates));
    add_counters(sum->errors, core->errors, sizeof(sum->errors));
    sum->busy_share += core->busy_share;
    for (int kind = 0; kind < GF_MEMORY_KINDS_COUNT; kind++)
        sum->memory[kind] += core->memory[kind];
    for (uint64_t db = 0; db < report->settings->databases; db++) {
        sum->databases[db].keys += core->databases[db].keys;
        sum->databases[db].expires += core->databases[db].expires;
        sum->databases[db].going += core->databases[db].going;
        sum->databases[db].table_size += core->databases[db].table_size;
        sum->databases[db].stale += core->databases[db].stale;
        sum->databases[db].ttl_sum_ms += core->databases[db].ttl_sum_ms;
    }
    add_commands(sum->commands, core->commands,
                 gf_registry_rows(report->worker->plugins->registry));
}

static void report_sum(struct gf_report *report)
{
    const struct gf_worker *worker = report->worker;
    struct gf_report_core *sum = &report->sum;

    sum->databases =
        gf_alloc_zero(GF_MEMORY_OTHER, worker->settings.databases * sizeof(*sum->databases));
    sum->commands = gf_alloc_zero(GF_MEMORY_OTHER, gf_registry_rows_max(worker->plugins->registry) *
                                                       sizeof(*sum->commands));
    for (uint32_t core = 0; core < report->cores_count; core++)
        add_core(report, sum, report->cores[core]);
    for (int kind = 0; kind < GF_SUBSCRIPTION_KINDS; kind++)
        sum->channels[kind] = channels_of_all(report, kind);
    report->shown = gf_conn_sees_one_core(report->conn) ? report->cores[worker->core->id] : sum;
}

static void report_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    const struct report_fanout *asked = gf_container(fanout, struct report_fanout, fanout);
    struct gf_worker *worker = fanout->worker;
    struct gf_report_core *cores[GF_CORES_MAX];
    struct gf_report report = {
        .worker = worker,
        .settings = &worker->settings,
        .conn = fanout->conn,
        .now_ms = gf_core_now_ms(worker->core),
        .cores_count = fanout->cores_count,
        .cores = cores,
        .others = asked->others,
        .note = gf_buf_bytes(&asked->note),
        .words = fanout->words,
        .words_count = fanout->words_count,
        .argument = fanout->argument,
    };

    for (uint32_t core = 0; core < fanout->cores_count; core++)
        cores[core] = gf_fanout_command_slot(fanout, core);
    if (!asked->has_only_commands)
        report_sum(&report);
    asked->write(&report, reply);
    gf_free(GF_MEMORY_OTHER, report.sum.databases);
    gf_free(GF_MEMORY_OTHER, report.sum.commands);
}

static void report_deinit(struct gf_fanout_command *fanout)
{
    gf_seat_query_destroy(gf_container(fanout, struct report_fanout, fanout)->others);
    gf_buf_deinit(&gf_container(fanout, struct report_fanout, fanout)->note);
    for (uint32_t core = 0; core < fanout->cores_count; core++) {
        struct gf_report_core *slot = gf_fanout_command_slot(fanout, core);

        gf_free(GF_MEMORY_OTHER, slot->databases);
        gf_free(GF_MEMORY_OTHER, slot->commands);
        for (int kind = 0; kind < GF_SUBSCRIPTION_KINDS; kind++)
            gf_free(GF_MEMORY_OTHER, slot->channel_hashes[kind]);
    }
}

static const struct gf_fanout_command_kind report_kind = {
    .size = sizeof(struct report_fanout),
    .slot_size = sizeof(struct gf_report_core),
    .on_core = report_on_core,
    .again = report_again,
    .answer = report_answer,
    .deinit = report_deinit,
};

static struct report_fanout *report_create(struct gf_exec *x,
                                           void (*write)(const struct gf_report *report,
                                                         struct gf_reply *reply))
{
    struct gf_fanout_command *fanout = gf_fanout_command_create(x, &report_kind);
    struct report_fanout *asked = gf_container(fanout, struct report_fanout, fanout);

    asked->rounds_left = gf_session_of(x)->queued ? 0 : ROUNDS_MAX; /* the loan may be its own */
    asked->has_all_keys = gf_scripts_caller(fanout->conn).has_all_keys;
    asked->write = write;
    return asked;
}

struct gf_fanout_command *gf_report_gather(struct gf_exec *x,
                                           void (*write)(const struct gf_report *report,
                                                         struct gf_reply *reply))
{
    struct report_fanout *asked = report_create(x, write);

    gf_fanout_command_start(&asked->fanout);
    return &asked->fanout;
}

void gf_report_gather_noted(struct gf_exec *x,
                            void (*note)(struct gf_worker *worker, struct gf_buf *text),
                            void (*write)(const struct gf_report *report, struct gf_reply *reply))
{
    struct report_fanout *asked = report_create(x, write);

    asked->note_write = note;
    gf_fanout_command_start(&asked->fanout);
}

void gf_report_gather_commands(struct gf_exec *x, void (*write)(const struct gf_report *report,
                                                                struct gf_reply *reply))
{
    struct report_fanout *asked = report_create(x, write);

    asked->has_only_commands = true;
    gf_fanout_command_keep_words(&asked->fanout, x);
    gf_fanout_command_start(&asked->fanout);
}

/* A histogram stays its core's, and is readable by all. */
uint64_t gf_report_histogram(const struct gf_report *report, uint32_t row,
                             struct gf_histogram *ret_sum)
{
    bool any = false;

    for (uint32_t core = 0; core < report->cores_count; core++) {
        const struct gf_histogram *histogram = report->cores[core]->commands[row].histogram;

        if (!histogram)
            continue;
        if (!any)
            memset(ret_sum, 0, sizeof(*ret_sum));
        any = true;
        gf_histogram_merge(ret_sum, histogram);
    }
    return any ? gf_histogram_count(ret_sum) : 0;
}

uint64_t gf_report_free_memory(const struct gf_report *report)
{
    return report->settings->maxmemory ? gf_maxmemory_free_size(report->worker) : 0;
}

uint64_t gf_report_free_capacity(const struct gf_report *report)
{
    return report->settings->maxmemory ? gf_ledger_capacity(report->worker) : 0;
}

void gf_report_await(struct gf_fanout_command *fanout, struct gf_seat_query *query)
{
    gf_container(fanout, struct report_fanout, fanout)->others = query;
}

static int64_t memory_counted(const struct gf_report *report, const struct gf_report_memory *memory)
{
    if (report->settings->maxmemory == 0)
        return gf_at_least(memory->resident, memory->used);
    return gf_at_least(gf_usage_limit(report->worker) - gf_usage_room(report->worker), 0);
}

/* The cores were asked at different moments, so a sum or a difference may come out below zero. */
struct gf_report_memory gf_report_memory(const struct gf_report *report)
{
    struct gf_server *server = report->worker->server;
    struct gf_driver *driver = report->worker->core->driver;
    int64_t pages_free_size =
        (int64_t)gf_pages_held_size(server->pages) - (int64_t)gf_pages_used_size(server->pages);
    struct gf_report_memory memory = {
        .dataset = gf_at_least(report->sum.memory[GF_MEMORY_DATA], 0),
        .resident = (int64_t)driver->ops->resident_size(driver),
    };

    for (int kind = 0; kind < GF_MEMORY_KINDS_COUNT; kind++)
        memory.used += report->sum.memory[kind];
    memory.used = gf_at_least(memory.used, memory.dataset);
    memory.peak = gf_at_least((int64_t)atomic_load(&server->memory_peak), memory.used);
    memory.active = memory.used + (int64_t)report->sum.heap_free_size;
    memory.held = memory.active + gf_at_least(pages_free_size, 0) + (int64_t)gf_extent_free_size();
    memory.counted = memory_counted(report, &memory);
    return memory;
}

uint64_t gf_report_keys(const struct gf_report *report, const struct gf_report_core *core)
{
    uint64_t keys = 0;

    for (uint64_t db = 0; db < report->settings->databases; db++)
        keys += core->databases[db].keys;
    return keys;
}
