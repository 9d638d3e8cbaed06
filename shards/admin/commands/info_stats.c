/* INFO's sections about what was done: stats, commands, errors, latencies, keys, cores. */
#include <string.h>

#include "core/alloc.h"
#include "core/core.h"
#include "core/histogram.h"
#include "modules/registry.h"
#include "protocol/messages.h"
#include "shards/admin/commands/info.h"
#include "shards/execution/pubsub/pubsub.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/transactions/transaction.h"
#include "shards/server.h"
#include "shards/worker.h"

#define BYTES_PER_KB 1024.0

static void info_kilobytes(struct gf_buf *text, const char *name, uint64_t size)
{
    gf_info_line(text, "%s:%.2f", name, (double)size / BYTES_PER_KB);
}

static void info_rates(const uint64_t *rates, struct gf_buf *text)
{
    uint64_t turns = rates[GF_RATE_TURNS];

    gf_info_number(text, "instantaneous_ops_per_sec", rates[GF_RATE_COMMANDS]);
    info_kilobytes(text, "instantaneous_input_kbps", rates[GF_RATE_BYTES_IN]);
    info_kilobytes(text, "instantaneous_output_kbps", rates[GF_RATE_BYTES_OUT]);
    info_kilobytes(text, "instantaneous_input_repl_kbps", 0);
    info_kilobytes(text, "instantaneous_output_repl_kbps", 0);
    gf_info_number(text, "instantaneous_eventloop_cycles_per_sec", turns);
    gf_info_number(text, "instantaneous_eventloop_duration_usec",
                   turns > 0 ? rates[GF_RATE_BUSY_NS] / turns / GF_NS_PER_US : 0);
}

static void info_stale_keys(const struct gf_report *report, struct gf_buf *text)
{
    double stale = 0;
    double expires = 0;

    for (uint32_t db = 0; db < report->settings->databases; db++) {
        stale += report->sum.databases[db].stale;
        expires += (double)report->sum.databases[db].expires;
    }
    gf_info_line(text, "expired_stale_perc:%.2f", expires > 0 ? 100 * stale / expires : 0.0);
}

/* Totals that follow from the figures of single commands. */
static void info_command_totals(const struct gf_report *report, struct gf_buf *text)
{
    const struct gf_registry *registry = report->worker->plugins->registry;
    uint64_t duration_ns = 0;
    uint64_t restored = 0;

    for (uint32_t row = 0; row < gf_registry_rows(registry); row++) {
        const struct gf_command *command = gf_registry_row(registry, row);
        const struct gf_command_stats *stats = &report->sum.commands[row];

        if (!gf_command_is_exec(command)) /* its time is that of other commands */
            duration_ns += stats->duration_ns;
        if (strcmp(command->name, "RESTORE") == 0) /* it checks every payload in full */
            restored += stats->calls - stats->failed;
    }
    gf_info_number(text, "eventloop_duration_cmd_sum", duration_ns / GF_NS_PER_US);
    gf_info_number(text, "dump_payload_sanitizations", restored);
}

void gf_info_stats(const struct gf_report *report, struct gf_buf *text)
{
    const struct gf_report_core *sum = &report->sum;

    info_rates(sum->rates, text);
#define COUNTER_LINE(name, info, divisor)                                                          \
    gf_info_number(text, info, sum->counters.name / (divisor));
    GF_COUNTERS(COUNTER_LINE)
#undef COUNTER_LINE
    info_stale_keys(report, text);
    gf_info_gauges(report, "stats", text);
    info_command_totals(report, text);
    gf_info_number(text, "pubsub_channels", sum->channels[GF_SUBSCRIPTION_CHANNEL]);
    gf_info_number(text, "pubsub_patterns", sum->channels[GF_SUBSCRIPTION_PATTERN]);
    gf_info_number(text, "pubsubshard_channels", sum->channels[GF_SUBSCRIPTION_SHARD]);
    GF_INFO_ZEROS(text, "total_net_repl_input_bytes", "total_net_repl_output_bytes", "sync_full",
                  "sync_partial_ok", "sync_partial_err", "latest_fork_usec", "total_forks",
                  "migrate_cached_sockets", "slave_expires_tracked_keys",
                  "unexpected_error_replies", "active_defrag_misses", "active_defrag_key_misses",
                  "io_threaded_reads_processed", "io_threaded_writes_processed",
                  "reply_buffer_shrinks", "reply_buffer_expands");
}

void gf_info_commandstats(const struct gf_report *report, struct gf_buf *text)
{
    const struct gf_registry *registry = report->worker->plugins->registry;

    for (uint32_t row = 0; row < gf_registry_rows(registry); row++) {
        const struct gf_command_stats *stats = &report->sum.commands[row];
        double us = (double)stats->duration_ns / GF_NS_PER_US;
        char name[64];

        if (stats->calls == 0 && stats->rejected == 0 && stats->failed == 0)
            continue;
        (void)gf_registry_row_name(registry, row, name);
        gf_info_line(text,
                     "cmdstat_%s:calls=%llu,usec=%llu,usec_per_call=%.2f,rejected_calls=%llu,"
                     "failed_calls=%llu",
                     name, (unsigned long long)stats->calls, (unsigned long long)us,
                     stats->calls > 0 ? us / (double)stats->calls : 0.0,
                     (unsigned long long)stats->rejected, (unsigned long long)stats->failed);
    }
}

/* The server's own codes come first, so that those of scripts cannot crowd them out. */
void gf_info_errorstats(const struct gf_report *report, struct gf_buf *text)
{
    struct gf_error_codes all = {0};

    for (enum gf_message_id id = GF_MSG_NONE + 1; id < GF_MESSAGES_COUNT; id++)
        gf_error_codes_add(&all, gf_bytes_of(gf_message_text(id)), report->sum.errors[id]);
    for (uint32_t core = 0; core < report->cores_count; core++)
        gf_error_codes_merge(&all, &report->cores[core]->script_errors);
    for (uint32_t i = 0; i < all.count; i++) {
        if (all.codes[i].count > 0)
            gf_info_line(text, "errorstat_%s:count=%llu", all.codes[i].name,
                         (unsigned long long)all.codes[i].count);
    }
}

void gf_info_latencystats(const struct gf_report *report, struct gf_buf *text)
{
    const struct gf_registry *registry = report->worker->plugins->registry;
    struct gf_histogram *sum = gf_alloc(GF_MEMORY_OTHER, sizeof(*sum));

    for (uint32_t row = 0; row < gf_registry_rows(registry); row++) {
        char name[64];

        if (gf_report_histogram(report, row, sum) == 0)
            continue;
        (void)gf_registry_row_name(registry, row, name);
        gf_info_line(text, "latency_percentiles_usec_%s:p50=%.3f,p99=%.3f,p99.9=%.3f", name,
                     (double)gf_histogram_percentile(sum, 50) / GF_NS_PER_US,
                     (double)gf_histogram_percentile(sum, 99) / GF_NS_PER_US,
                     (double)gf_histogram_percentile(sum, 99.9) / GF_NS_PER_US);
    }
    gf_free(GF_MEMORY_OTHER, sum);
}

void gf_info_keyspace(const struct gf_report *report, struct gf_buf *text)
{
    for (uint32_t db = 0; db < report->settings->databases; db++) {
        const struct gf_report_db *database = &report->shown->databases[db];

        if (database->keys == 0)
            continue;
        gf_info_line(text, "db%u:keys=%llu,expires=%llu,avg_ttl=%llu,subexpiry=%llu", db,
                     (unsigned long long)database->keys, (unsigned long long)database->expires,
                     database->expires > 0
                         ? (unsigned long long)(database->ttl_sum_ms / (double)database->expires)
                         : 0,
                     (unsigned long long)database->going);
    }
}

/* One line for each core. */
void gf_info_cores(const struct gf_report *report, struct gf_buf *text)
{
    const struct gf_server *server = report->worker->server;

    for (uint32_t id = 0; id < report->cores_count; id++) {
        const struct gf_report_core *core = report->cores[id];
        const struct gf_counters *counters = &core->counters;
        int64_t other = 0;

        for (int kind = 0; kind < GF_MEMORY_KINDS_COUNT; kind++)
            other += core->memory[kind];
        other -= core->memory[GF_MEMORY_DATA] + core->memory[GF_MEMORY_BUFFERS];
        gf_info_line(
            text,
            "core%u:turns=%llu,turn_p999_usec=%llu,turn_max_usec=%llu,busy=%.2f,connections=%llu,"
            "ops_per_sec=%llu,local=%llu,"
            "remote=%llu,multi=%llu,partitions=%llu,keys=%llu,data_bytes=%lld,"
            "buffers_bytes=%lld,other_bytes=%lld,port=%u,driver=%s,busy_usec=%llu",
            id, (unsigned long long)core->turns,
            (unsigned long long)(core->turn_p999_ns / GF_NS_PER_US),
            (unsigned long long)(core->turn_longest_ns / GF_NS_PER_US), core->busy_share,
            (unsigned long long)core->connected_clients,
            (unsigned long long)core->rates[GF_RATE_COMMANDS],
            (unsigned long long)counters->commands_local,
            (unsigned long long)counters->commands_remote,
            (unsigned long long)counters->commands_multi, (unsigned long long)core->partitions,
            (unsigned long long)gf_report_keys(report, core),
            (long long)core->memory[GF_MEMORY_DATA], (long long)core->memory[GF_MEMORY_BUFFERS],
            (long long)other, server->core_ports_first ? server->core_ports_first + id : 0,
            server->driver_name ? server->driver_name : "",
            (unsigned long long)core->eventloop_duration_sum);
    }
}
