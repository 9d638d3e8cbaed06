/* The MEMORY subcommands about the whole node: STATS, DOCTOR, MALLOC-STATS, PURGE, SAMPLE. USAGE
 * and HELP are in modules/keys/object_command.c. */
#include <stdio.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/buf.h"
#include "core/text.h"
#include "modules/command/command.h"
#include "shards/admin/commands/memory_sample.h"
#include "shards/admin/commands/reply_field.h"
#include "shards/admin/commands/report.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/server.h"
#include "shards/storage/cold/file.h"
#include "shards/worker.h"

#define MB (1024.0 * 1024.0)
#define SMALL_SIZE (5u << 20) /* below, ratios mean nothing */
#define FRAGMENTED_RATIO 1.4  /* resident to accounted memory */

static void reply_ratio(struct gf_reply *reply, const char *name, int64_t part, int64_t whole)
{
    gf_reply_bulk_text(reply, name);
    gf_reply_double(reply, gf_report_ratio(part, whole));
}

static uint32_t databases_with_keys(const struct gf_report *report)
{
    uint32_t count = 0;

    for (uint32_t db = 0; db < report->settings->databases; db++)
        count += report->sum.databases[db].keys > 0;
    return count;
}

/* A database has one kind of table: an expiry is stored with its key, and slots have no index. */
static void reply_databases(const struct gf_report *report, struct gf_reply *reply)
{
    for (uint32_t db = 0; db < report->settings->databases; db++) {
        char name[16];

        if (report->sum.databases[db].keys == 0)
            continue;
        snprintf(name, sizeof(name), "db.%u", db);
        gf_reply_bulk_text(reply, name);
        gf_reply_map(reply, 3);
        gf_reply_field_int(reply, "overhead.hashtable.main",
                           (int64_t)report->sum.databases[db].table_size);
        gf_reply_field_int(reply, "overhead.hashtable.expires", 0);
        gf_reply_field_int(reply, "overhead.hashtable.slot-to-keys", 0);
    }
}

static void stats_write(const struct gf_report *report, struct gf_reply *reply)
{
    struct gf_report_memory memory = gf_report_memory(report);
    int64_t keys = (int64_t)gf_report_keys(report, &report->sum);

    gf_reply_map(reply, 27 + databases_with_keys(report));
    gf_reply_field_int(reply, "peak.allocated", memory.peak);
    gf_reply_field_int(reply, "total.allocated", memory.used);
    gf_reply_field_int(reply, "startup.allocated", (int64_t)report->sum.used_memory_startup);
    gf_reply_field_int(reply, "replication.backlog", 0);
    gf_reply_field_int(reply, "clients.slaves", 0);
    gf_reply_field_int(reply, "clients.normal", report->sum.memory[GF_MEMORY_BUFFERS]);
    gf_reply_field_int(reply, "cluster.links", 0);
    gf_reply_field_int(reply, "aof.buffer", report->sum.memory[GF_MEMORY_LOG]);
    gf_reply_field_int(reply, "lua.caches", (int64_t)report->sum.used_memory_scripts_eval);
    gf_reply_field_int(reply, "functions.caches", (int64_t)report->sum.used_memory_functions);
    reply_databases(report, reply);
    gf_reply_field_int(reply, "overhead.total", memory.used - memory.dataset);
    gf_reply_field_int(reply, "keys.count", keys);
    gf_reply_field_int(reply, "keys.bytes-per-key", keys > 0 ? memory.dataset / keys : 0);
    gf_reply_field_int(reply, "dataset.bytes", memory.dataset);
    reply_ratio(reply, "dataset.percentage", 100 * memory.dataset, memory.used);
    reply_ratio(reply, "peak.percentage", 100 * memory.used, memory.peak);
    gf_reply_field_int(reply, "allocator.allocated", memory.used);
    gf_reply_field_int(reply, "allocator.active", memory.active);
    gf_reply_field_int(reply, "allocator.resident", memory.held);
    reply_ratio(reply, "allocator-fragmentation.ratio", memory.active, memory.used);
    gf_reply_field_int(reply, "allocator-fragmentation.bytes", memory.active - memory.used);
    reply_ratio(reply, "allocator-rss.ratio", memory.held, memory.active);
    gf_reply_field_int(reply, "allocator-rss.bytes", memory.held - memory.active);
    reply_ratio(reply, "rss-overhead.ratio", memory.resident, memory.held);
    gf_reply_field_int(reply, "rss-overhead.bytes", memory.resident - memory.held);
    reply_ratio(reply, "fragmentation", memory.resident, memory.used);
    gf_reply_field_int(reply, "fragmentation.bytes", memory.resident - memory.used);
}

static void memory_stats(struct gf_exec *x)
{
    gf_report_gather(x, stats_write);
}

static void doctor_add_cold(const struct gf_report *report, struct gf_buf *text)
{
    const struct gf_report_core *sum = &report->sum;
    uint64_t limit = sum->cold_file_bytes / 100 * GF_COLD_FULL_PERCENT;
    uint64_t memory_limit = report->settings->maxmemory;

    if (memory_limit == 0)
        gf_buf_add_text(text, "No value goes to disk until maxmemory is set.\n");
    if (sum->cold_used_bytes > limit - limit / 10)
        gf_buf_add_text(text, "More than nine tenths of what cold-size can hold are in use.\n");
    if (memory_limit > 0 && sum->cold_keys_bytes > memory_limit / 3 * 2)
        gf_buf_add_text(text, "The keys of values on disk take over two thirds of maxmemory.\n");
    if (sum->cold_write_errors + sum->cold_read_errors > 0)
        gf_buf_add_text(text, "The disk of cold-dir has had errors; see the server's log.\n");
}

static void doctor_write(const struct gf_report *report, struct gf_reply *reply)
{
    struct gf_report_memory memory = gf_report_memory(report);
    uint64_t limit = report->settings->maxmemory;
    bool has_cold = report->sum.cold_file_bytes > 0;
    struct gf_buf text = {0};

    if (memory.dataset < SMALL_SIZE) {
        gf_buf_add_text(&text, "There is too little data to say anything about it.\n");
    } else if ((double)memory.resident > FRAGMENTED_RATIO * (double)memory.used) {
        gf_text_format(
            &text,
            "The process holds %.1f MB, %.1f MB more than it uses: freed memory that was not "
            "given back yet. MEMORY PURGE asks for it.\n",
            (double)memory.resident / MB, ((double)memory.resident - (double)memory.used) / MB);
    }
    if (has_cold)
        doctor_add_cold(report, &text);
    /* Full memory is the usual state while values can go to disk. */
    if (limit > 0 && (uint64_t)memory.counted > limit - limit / 10 &&
        (!has_cold || report->sum.maxmemory_full_perc > 0))
        gf_buf_add_text(&text, "More than nine tenths of maxmemory are in use.\n");
    if (report->sum.maxmemory_wait_perc > 50)
        gf_buf_add_text(&text, "Commands wait for memory most of the time: raise maxmemory.\n");
    if (report->sum.client_recent_max_output_buffer > SMALL_SIZE)
        gf_buf_add_text(&text, "A client reads its answers slowly; see CLIENT LIST, field omem.\n");
    if (text.size == 0)
        gf_buf_add_text(&text, "Nothing is wrong with the memory.\n");
    gf_reply_verbatim(reply, "txt", (struct gf_bytes){.data = text.data, .size = text.size});
    gf_buf_deinit(&text);
}

static void memory_doctor(struct gf_exec *x)
{
    gf_report_gather(x, doctor_write);
}

static void memory_malloc_stats(struct gf_exec *x)
{
    gf_reply_bulk_text(x->reply, "The allocator is mimalloc. It keeps no statistics in this build; "
                                 "INFO memory and INFO cores show what every core accounts.");
}

static void core_purge(struct gf_worker *worker)
{
    (void)worker;
    gf_memory_purge();
}

static void memory_purge(struct gf_exec *x)
{
    gf_fanout_command_call(x, core_purge, "OK");
}

/* clang-format off */
static const struct gf_command subcommands[] = {
    {
        .name = "DOCTOR", .run = memory_doctor, .flags = GF_HOME, .arity = 2,
        .since = "4.0.0", .group = "server", .complexity = "O(1)",
        .summary = "What is wrong with the memory, in words.",
        .tips = "nondeterministic_output|request_policy:all_shards|response_policy:special",
    },
    {
        .name = "MALLOC-STATS", .run = memory_malloc_stats, .flags = GF_HOME, .arity = 2,
        .since = "4.0.0", .group = "server", .complexity = "O(1)",
        .summary = "What the allocator says about itself.",
        .tips = "nondeterministic_output|request_policy:all_shards|response_policy:special",
    },
    {
        .name = "PURGE", .run = memory_purge, .flags = GF_HOME, .arity = 2,
        .since = "4.0.0", .group = "server", .complexity = "O(N), N pages",
        .summary = "Gives freed memory back to the system.",
        .tips = "request_policy:all_shards|response_policy:all_succeeded",
    },
    {
        .name = "SAMPLE", .run = gf_memory_sample, .arity = 4,
        .flags = GF_HOME | GF_READ | GF_NOSCRIPT | GF_NO_MULTI,
        .since = "7.2.0", .group = "server", .complexity = "O(N), N = keys of the slice",
        .summary = "A random slice of the keys, with their sizes in memory and on disk. "
                   "Only go-fish has it.",
        .tips = "nondeterministic_output",
        GF_ARGS({.name = "slice", .type = GF_ARG_INTEGER},
                {.name = "slices", .type = GF_ARG_INTEGER}),
    },
    {
        .name = "STATS", .run = memory_stats, .flags = GF_HOME, .arity = 2,
        .since = "4.0.0", .group = "server", .complexity = "O(P), P = partitions",
        .summary = "Who holds how much memory, in numbers.",
        .tips = "nondeterministic_output|request_policy:all_shards|response_policy:special",
    },
};

static const struct gf_command commands[] = {
    {
        .name = "MEMORY", .arity = -2,
        .since = "4.0.0", .group = "server", .complexity = "As the subcommand's.",
        .summary = "Who holds how much memory.",
        .subcommands = subcommands, .subcommands_count = GF_COUNT(subcommands),
    },
};
/* clang-format on */

const struct gf_module gf_node_memory_module = {
    .abi = GF_MODULE_ABI,
    .name = "node-memory",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
