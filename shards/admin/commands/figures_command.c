/* Writes INFO figures, and joins that of all nodes. See figures_command.h. */
#include "shards/admin/commands/figures_command.h"

#include <inttypes.h>

#include "core/text.h"
#include "shards/admin/commands/info.h"
#include "shards/cluster/peers/identity.h"
#include "shards/cluster/routing/figures.h"
#include "shards/cluster/transport/seat_query.h"
#include "shards/execution/dispatch/session.h"
#include "shards/server.h"
#include "shards/worker.h"

static void field_write(struct gf_buf *text, const char *name, uint64_t value)
{
    gf_text_format(text, ",%s=%" PRIu64, name, value);
}

static void node_write(const struct gf_worker *worker, struct gf_buf *text)
{
    if (worker->directory)
        gf_text_format(text, "figures:node=%s", worker->server->identity->self.text);
    else
        gf_text_format(text, "figures:node=%u", worker->view.self);
    gf_text_format(text, ",run_id=%s", worker->server->run_id);
    field_write(text, "uptime_usec",
                (worker->core->now_ns - worker->server->started_ns) / GF_NS_PER_US);
}

static void memory_write(const struct gf_report *report, struct gf_buf *text)
{
    struct gf_report_memory memory = gf_report_memory(report);

    field_write(text, "used_memory", (uint64_t)memory.used);
    field_write(text, "used_memory_counted", (uint64_t)memory.counted);
    field_write(text, "maxmemory", report->settings->maxmemory);
    field_write(text, "maxmemory_full_perc", report->sum.maxmemory_full_perc);
    field_write(text, "evicts", report->settings->maxmemory_policy != GF_NOEVICTION);
}

static void cold_write(const struct gf_report_core *sum, struct gf_buf *text)
{
    if (sum->cold_file_bytes == 0)
        return;
    field_write(text, "cold_file_bytes", sum->cold_file_bytes);
    field_write(text, "cold_used_bytes", sum->cold_used_bytes);
    field_write(text, "cold_keys", sum->cold_keys);
    field_write(text, "cold_keys_bytes", sum->cold_keys_bytes);
    field_write(text, "cold_reads", sum->cold_reads);
    field_write(text, "cold_spills", sum->cold_spills);
    field_write(text, "cold_errors", sum->cold_read_errors + sum->cold_write_errors);
}

/* A node without a log has neither figure. */
static void disk_write(const struct gf_report *report, struct gf_buf *text)
{
    const struct gf_server *server = report->worker->server;
    struct gf_driver *driver = report->worker->core->driver;
    uint64_t backup_ms = atomic_load(&server->backed_up_ms);
    uint64_t free_size;

    if (report->settings->durability == GF_DURABILITY_NONE)
        return;
    if (driver->ops->disk_free(driver, report->settings->dir, &free_size) == GF_OK)
        field_write(text, "free_disk", free_size);
    if (backup_ms != 0)
        field_write(text, "backup_age_sec",
                    report->now_ms > backup_ms ? (report->now_ms - backup_ms) / 1000 : 0);
}

static void margins_write(const struct gf_report *report, struct gf_buf *text)
{
    const struct gf_disk_room *room = &report->worker->server->disk_room;

    if (atomic_load(&room->is_known)) {
        field_write(text, "disk_room", atomic_load(&room->size));
        field_write(text, "disk_full_perc", atomic_load(&room->full_percent));
    }
    if (report->sum.map_voters > 0) {
        field_write(text, "map_voters", report->sum.map_voters);
        field_write(text, "map_voters_well", report->sum.map_voters_well);
        field_write(text, "map_voters_spare", report->sum.map_voters_spare);
    }
}

static void reply_times_write(const uint64_t *counts, struct gf_buf *text)
{
    const char *separator = "";

    gf_buf_add_text(text, ",reply_usec=");
    for (uint32_t i = 0; i < GF_REPLY_TIME_BUCKETS; i++) {
        if (counts[i] == 0)
            continue;
        gf_text_format(text, "%s%" PRIu64 "/%" PRIu64, separator, gf_reply_time_limit_us(i),
                       counts[i]);
        separator = "+";
    }
}

void gf_info_figures(const struct gf_report *report, struct gf_buf *text)
{
    const struct gf_report_core *sum = &report->sum;

    node_write(report->worker, text);
    field_write(text, "clients", sum->connected_clients);
    field_write(text, "requests", sum->counters.client_requests);
    field_write(text, "commands", sum->counters.commands_processed);
    field_write(text, "errors", sum->counters.error_replies);
    field_write(text, "hits", sum->keyspace_hits);
    field_write(text, "misses", sum->keyspace_misses);
    field_write(text, "input_bytes", sum->counters.bytes_in);
    field_write(text, "output_bytes", sum->counters.bytes_out);
    field_write(text, "evicted", sum->counters.keys_evicted);
    field_write(text, "expired", sum->counters.keys_expired);
    memory_write(report, text);
    cold_write(sum, text);
    disk_write(report, text);
    margins_write(report, text);
    reply_times_write(sum->counters.reply_times, text);
    gf_buf_add_text(text, "\r\n");
}

static void figures_write(const struct gf_report *report, struct gf_reply *reply)
{
    struct gf_buf text = {0};

    gf_info_figures(report, &text);
    for (uint32_t seat = 0; report->others && seat < GF_SEATS_MAX; seat++)
        gf_buf_add(&text, gf_figures_line(gf_seat_query_text(report->others, seat)));
    gf_reply_bulk(reply, gf_buf_bytes(&text));
    gf_buf_deinit(&text);
}

void gf_cluster_figures_of_self(struct gf_exec *x)
{
    (void)gf_report_gather(x, figures_write);
}

void gf_cluster_figures_of_seats(struct gf_exec *x)
{
    struct gf_worker *worker = gf_session_of(x)->worker;
    struct gf_fanout_command *fanout = gf_report_gather(x, figures_write);

    gf_report_await(fanout,
                    gf_seat_query_create(worker, GF_FIGURES_REQUEST, GF_FIGURES_PATIENCE_NS));
}
