/* INFO's section about memory. */
#include "shards/admin/commands/info.h"
#include "shards/base/stats/bounds.h"
#include "shards/server.h"
#include "shards/worker.h"

static void info_used(const struct gf_report_memory *memory, struct gf_buf *text)
{
    gf_info_size(text, "used_memory", (uint64_t)memory->used);
    gf_info_size(text, "used_memory_rss", (uint64_t)memory->resident);
    gf_info_size(text, "used_memory_counted", (uint64_t)memory->counted);
    gf_info_size(text, "used_memory_peak", (uint64_t)memory->peak);
    gf_info_line(text, "used_memory_peak_perc:%.2f%%",
                 100 * gf_report_ratio(memory->used, memory->peak));
    gf_info_number(text, "used_memory_overhead", (uint64_t)(memory->used - memory->dataset));
    gf_info_number(text, "used_memory_dataset", (uint64_t)memory->dataset);
    gf_info_line(text, "used_memory_dataset_perc:%.2f%%",
                 100 * gf_report_ratio(memory->dataset, memory->used));
}

static void info_kinds(const int64_t *sizes, struct gf_buf *text)
{
#define KIND_LINE(name, lower, what)                                                               \
    gf_info_line(text, "used_memory_" #lower ":%lld", (long long)sizes[GF_MEMORY_##name]);
    GF_MEMORY_KINDS(KIND_LINE)
#undef KIND_LINE
    gf_info_line(text, "mem_clients_normal:%lld", (long long)sizes[GF_MEMORY_BUFFERS]);
    gf_info_line(text, "mem_aof_buffer:%lld", (long long)sizes[GF_MEMORY_LOG]);
}

/* By how much `size` exceeds `base`. */
static void info_excess(struct gf_buf *text, const char *name, int64_t size, int64_t base)
{
    gf_info_line(text, "%s_ratio:%.2f", name, gf_report_ratio(size, base));
    gf_info_line(text, "%s_bytes:%lld", name, (long long)(size - base));
}

static void info_allocator(const struct gf_report_memory *memory, struct gf_buf *text)
{
    gf_info_line(text, "mem_allocator:mimalloc");
    gf_info_number(text, "allocator_allocated", (uint64_t)memory->used);
    gf_info_number(text, "allocator_active", (uint64_t)memory->active);
    gf_info_number(text, "allocator_resident", (uint64_t)memory->held);
    info_excess(text, "allocator_frag", memory->active, memory->used);
    info_excess(text, "allocator_rss", memory->held, memory->active);
    info_excess(text, "rss_overhead", memory->resident, memory->held);
    info_excess(text, "mem_fragmentation", memory->resident, memory->used);
}

/* Functions have no interpreter of their own: they run in that of EVAL. */
static void info_scripts(const struct gf_report_core *sum, struct gf_buf *text)
{
    gf_info_size(text, "used_memory_lua", sum->used_memory_vm_eval);
    gf_info_size(text, "used_memory_vm_total", sum->used_memory_vm_eval);
    gf_info_size(text, "used_memory_scripts",
                 sum->used_memory_scripts_eval + sum->used_memory_functions);
    GF_INFO_ZEROS(text, "used_memory_vm_functions");
}

static void info_classes(const struct gf_worker *worker, struct gf_buf *text)
{
    struct gf_ledger_classes it = gf_ledger_classes(worker);

    gf_info_number(text, "mem_fixed", (uint64_t)gf_at_least(it.fixed, 0));
    gf_info_number(text, "mem_kept", (uint64_t)it.kept);
    gf_info_number(text, "mem_evictable", (uint64_t)it.evictable);
    gf_info_number(text, "mem_queued", (uint64_t)it.queued);
    gf_info_number(text, "mem_passing", (uint64_t)gf_at_least(it.passing, 0));
}

void gf_info_memory(const struct gf_report *report, struct gf_buf *text)
{
    struct gf_report_memory memory = gf_report_memory(report);

    info_used(&memory, text);
    info_kinds(report->sum.memory, text);
    gf_info_size(text, "total_system_memory", report->worker->server->memory_size);
    gf_info_size(text, "maxmemory", report->settings->maxmemory);
    gf_info_option(report, "maxmemory_policy", "maxmemory-policy", text);
    gf_info_number(text, "free_memory", gf_report_free_memory(report));
    gf_info_number(text, "free_capacity", gf_report_free_capacity(report));
    info_classes(report->worker, text);
    info_allocator(&memory, text);
    gf_info_gauges(report, "memory", text);
    gf_info_number(text, "lazyfree_pending_objects",
                   report->sum.retired_values + report->sum.flushed_keys);
    info_scripts(&report->sum, text);
    GF_INFO_ZEROS(text, "mem_not_counted_for_evict", "mem_replication_backlog",
                  "mem_total_replication_buffers", "mem_clients_slaves", "mem_cluster_links");
}
