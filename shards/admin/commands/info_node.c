/* INFO's sections about the process: server, clients, persistence, cpu, cluster, modules. */
#include <string.h>

#include "core/core.h"
#include "core/daemon.h"
#include "core/tls.h"
#include "protocol/version.h"
#include "shards/admin/commands/cluster_kind.h"
#include "shards/admin/commands/info.h"
#include "shards/admin/commands/module_command.h"
#include "shards/base/placement/directory.h"
#include "shards/base/placement/majority.h"
#include "shards/base/stats/build.h"
#include "shards/cluster/one_leader/gate.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/listener.h"
#include "shards/server.h"
#include "shards/storage/log/partial.h"
#include "shards/storage/memory/background.h"
#include "shards/worker.h"

#define NS_PER_S 1000000000u
#define LRU_CLOCK_RANGE (1u << 24) /* seconds after which the clock of Redis wraps */
#define S_PER_DAY 86400u

static void info_build(const struct gf_build *build, struct gf_buf *text)
{
    gf_info_line(text, "redis_git_sha1:%s", build->commit);
    gf_info_number(text, "redis_git_dirty", build->is_dirty);
    gf_info_line(text, "redis_build_id:%s", build->id);
}

static void info_tcp_listener(const struct gf_settings *settings, const char *name, uint64_t port,
                              struct gf_buf *text)
{
    const char *at = settings->bind;

    gf_buf_add_text(text, name);
    while (*(at += strspn(at, " ")) != '\0') {
        struct gf_bytes address = {.data = at, .size = strcspn(at, " ")};

        gf_buf_add_text(text, ",bind=");
        gf_buf_add(text, address);
        at += address.size;
    }
    gf_info_line(text, ",port=%u", (unsigned)port);
}

static void info_certificate(const struct gf_report *report, const char *name,
                             const struct gf_tls_certificate *it, struct gf_buf *text)
{
    int64_t left_s = it->end_s - (int64_t)(report->now_ms / 1000);

    gf_info_line(text, "tls_%s_cert_serial:%s", name, it->serial[0] ? it->serial : "none");
    gf_info_line(text, "tls_%s_cert_expires_in_seconds:%lld", name,
                 left_s > 0 ? (long long)left_s : 0);
}

static void info_tls(const struct gf_report *report, struct gf_buf *text)
{
    struct gf_tls_certificates certificates = gf_tls_certificates(report->worker->server->tls);

    info_tcp_listener(report->settings, "listener2:name=tls", report->settings->tls_port, text);
    info_certificate(report, "server", &certificates.own, text);
    info_certificate(report, "ca", &certificates.ca, text);
}

void gf_info_server(const struct gf_report *report, struct gf_buf *text)
{
    const struct gf_server *server = report->worker->server;
    uint64_t uptime_s = (report->worker->core->now_ns - server->started_ns) / NS_PER_S;

    gf_info_line(text, "redis_version:" GF_REDIS_VERSION);
    if (server->build)
        info_build(server->build, text);
    gf_info_line(text, "server_name:go-fish");
    gf_info_line(text, "gofish_version:" GOFISH_VERSION);
    gf_info_line(text, "redis_mode:standalone"); /* as HELLO's mode: several databases work */
    gf_info_line(text, "os:%s", server->system ? server->system : "");
    gf_info_number(text, "arch_bits", 8 * sizeof(void *));
    gf_info_line(text, "monotonic_clock:POSIX clock_gettime");
    gf_info_line(text, "multiplexing_api:%s", server->driver_name ? server->driver_name : "");
    gf_info_line(text, "atomicvar_api:c11-builtin");
    gf_info_line(text, "gcc_version:%s", __VERSION__);
    gf_info_number(text, "process_id", server->process_id);
    gf_info_line(text, "process_supervised:%s", gf_daemon_supervisor(server->daemon));
    gf_info_line(text, "run_id:%s", server->run_id);
    gf_info_number(text, "tcp_port", gf_settings_main_port(report->settings));
    if (report->shown != &report->sum &&
        (report->cores_count > 1 || report->worker->layout.splits_keys))
        gf_info_number(text, "port_of_core", report->worker->core->id);
    gf_info_number(text, "server_time_usec", report->worker->core->wall_us);
    gf_info_number(text, "uptime_in_seconds", uptime_s);
    gf_info_number(text, "uptime_in_days", uptime_s / S_PER_DAY);
    gf_info_number(text, "hz", NS_PER_S / GF_BACKGROUND_TICK_NS);
    gf_info_option(report, "configured_hz", "hz", text);
    gf_info_number(text, "lru_clock", report->now_ms / 1000 % LRU_CLOCK_RANGE);
    gf_info_line(text, "executable:%s", server->executable ? server->executable : "");
    gf_info_line(text, "config_file:%s", server->config_path ? server->config_path : "");
    GF_INFO_ZEROS(text, "io_threads_active");
    if (report->settings->port != 0)
        info_tcp_listener(report->settings, "listener0:name=tcp", report->settings->port, text);
    if (report->settings->unixsocket[0] != '\0')
        gf_info_line(text, "listener1:name=unix,bind=%s", report->settings->unixsocket);
    if (report->settings->tls_port != 0)
        info_tls(report, text);
    gf_info_number(text, "cores", server->cores_count);
    gf_info_number(text, "partitions", server->router.partitions_count);
    gf_info_line(text, "io_driver:%s", server->driver_name ? server->driver_name : "");
    gf_info_option(report, "durability", "durability", text);
}

void gf_info_clients(const struct gf_report *report, struct gf_buf *text)
{
    gf_info_gauges(report, "clients", text);
    gf_info_number(text, "maxclients", gf_listener_clients_max(report->worker));
    GF_INFO_ZEROS(text, "cluster_connections");
}

/* While logs are read. */
static void info_loading(const struct gf_report *report, struct gf_buf *text)
{
    struct gf_progress_sum sum;

    gf_progress_sum(report->worker, &sum);
    if (sum.left_s == 0 && report->worker->layout.has_peers)
        sum.left_s = 1; /* it waits for its peers, and clients sleep this long between two looks */
    gf_info_number(text, "loading_start_time", report->worker->server->started_ms / 1000);
    gf_info_number(text, "loading_total_bytes", sum.total);
    GF_INFO_ZEROS(text, "loading_rdb_used_mem");
    gf_info_number(text, "loading_loaded_bytes", sum.read);
    gf_info_line(text, "loading_loaded_perc:%.2f",
                 sum.total > 0 ? 100 * (double)sum.read / (double)sum.total : 0.0);
    gf_info_number(text, "loading_eta_seconds", sum.left_s);
}

/* For how long the log has been written anew, as BGSAVE and BGREWRITEAOF ask; -1: it is not. */
static int64_t saving_s(const struct gf_report *report)
{
    struct gf_server *server = report->worker->server;

    if (atomic_load(&server->saving) == 0)
        return -1;
    return (int64_t)(report->now_ms - atomic_load(&server->saving_ms)) / 1000;
}

/* Both names that Redis has for each, for the one thing that there is. */
static void info_saving_times(const struct gf_report *report, struct gf_buf *text)
{
    long long last_s = atomic_load(&report->worker->server->saving_took_s);
    long long current_s = saving_s(report);

    gf_info_line(text, "rdb_last_bgsave_time_sec:%lld", last_s);
    gf_info_line(text, "rdb_current_bgsave_time_sec:%lld", current_s);
    gf_info_line(text, "aof_last_rewrite_time_sec:%lld", last_s);
    gf_info_line(text, "aof_current_rewrite_time_sec:%lld", current_s);
}

/* Keys that are added during a save may be written, too. */
static void info_saving_keys(const struct gf_report *report, bool saving, struct gf_buf *text)
{
    uint64_t total = saving ? report->sum.save_keys_total : 0;
    uint64_t written =
        report->sum.save_keys_written < total ? report->sum.save_keys_written : total;

    gf_info_line(text, "current_fork_perc:%.2f",
                 100 * gf_report_ratio((int64_t)written, (int64_t)total));
    gf_info_number(text, "current_save_keys_processed", written);
    gf_info_number(text, "current_save_keys_total", total);
}

static void info_log(const struct gf_report *report, struct gf_buf *text)
{
    gf_info_gauges(report, "log", text);
    gf_info_number(text, "aof_delayed_fsync", atomic_load(&report->worker->server->disk_delays));
    GF_INFO_ZEROS(text, "aof_pending_rewrite");
}

static void info_backup(const struct gf_worker *worker, struct gf_buf *text)
{
    uint64_t time_ms = atomic_load(&worker->server->backed_up_ms);
    uint64_t now_ms = gf_core_now_ms(worker->core);
    long long age_s = now_ms > time_ms ? (long long)(now_ms - time_ms) / 1000 : 0;

    gf_info_number(text, "last_backup_time", time_ms / 1000);
    gf_info_line(text, "last_backup_age_sec:%lld", time_ms != 0 ? age_s : -1);
}

/* The log in Redis's words: it is an append only file, and saving is to write it anew. */
void gf_info_persistence(const struct gf_report *report, struct gf_buf *text)
{
    struct gf_server *server = report->worker->server;
    bool log = server->datadir.node != 0;
    bool loading = gf_gate_is_loading(report->worker);
    uint64_t saving = atomic_load(&server->saving) > 0;

    gf_info_number(text, "loading", loading);
    GF_INFO_ZEROS(text, "async_loading");
    gf_info_gauges(report, "persistence", text);
    gf_info_number(text, "rdb_bgsave_in_progress", saving);
    gf_info_number(text, "rdb_last_save_time", atomic_load(&server->saved_ms) / 1000);
    gf_info_number(text, "rdb_saves", atomic_load(&server->saves));
    gf_info_line(text, "rdb_last_bgsave_status:ok");
    info_saving_times(report, text);
    info_saving_keys(report, saving, text);
    gf_info_number(text, "aof_enabled", log);
    gf_info_number(text, "aof_rewrite_in_progress", saving);
    GF_INFO_ZEROS(text, "aof_rewrite_scheduled", "aof_rewrites_consecutive_failures");
    gf_info_line(text, "aof_last_bgrewrite_status:ok");
    gf_info_line(text, "aof_last_write_status:%s",
                 atomic_load(&server->disk[GF_DISK_FULL]) > 0 ? "err" : "ok");
    gf_info_line(text, "refuses_writes:%s",
                 gf_obstacle_name((enum gf_obstacle)report->sum.obstacle));
    if (log)
        info_log(report, text);
    if (atomic_load(&server->disk_room.is_known)) {
        gf_info_number(text, "disk_room", atomic_load(&server->disk_room.size));
        gf_info_number(text, "disk_full_perc", atomic_load(&server->disk_room.full_percent));
    }
    gf_info_number(text, "restore_unfinished", gf_partial_is_known(report->worker));
    info_backup(report->worker, text);
    /* The server never forks to save. */
    GF_INFO_ZEROS(text, "current_cow_peak", "current_cow_size", "current_cow_size_age",
                  "rdb_last_cow_size", "aof_last_cow_size", "module_fork_in_progress",
                  "module_fork_last_cow_size");
    if (loading)
        info_loading(report, text);
}

static void info_seconds(struct gf_buf *text, const char *name, uint64_t time_ns)
{
    gf_info_line(text, "%s:%.6f", name, (double)time_ns / NS_PER_S);
}

/* The "main thread" is the busiest core: monitors use it to see how near saturation is. */
void gf_info_cpu(const struct gf_report *report, struct gf_buf *text)
{
    struct gf_driver *driver = report->worker->core->driver;

    info_seconds(text, "used_cpu_sys", driver->ops->cpu_ns(driver, true));
    info_seconds(text, "used_cpu_user", driver->ops->cpu_ns(driver, false));
    info_seconds(text, "used_cpu_sys_children", 0);
    info_seconds(text, "used_cpu_user_children", 0);
    info_seconds(text, "used_cpu_sys_main_thread", report->sum.thread_system_ns);
    info_seconds(text, "used_cpu_user_main_thread", report->sum.thread_user_ns);
}

/* A partition is held while its keys are here, and served while requests are admitted for it. */
void gf_info_map(const struct gf_report *report, struct gf_buf *text)
{
    const struct gf_worker *worker = report->worker;
    const struct gf_directory *directory = worker->directory;
    const struct gf_cluster_map *map = &directory->map;
    bool is_leased = worker->core->now_ns < directory->lease_end_ns;
    uint32_t nodes = 0, served = 0, owned = 0, moving = 0, short_count = 0, lost = 0;

    for (uint32_t i = 0; i < map->nodes_count; i++)
        nodes += map->nodes[i].life != 0;
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        const struct gf_map_partition *it = &map->partitions[id];

        served += is_leased && directory->states[id] == GF_PARTITION_SERVED;
        short_count += gf_majority_is_short(map, id);
        lost += gf_majority_is_lost(map, id);
        if (directory->self == GF_NO_NODE)
            continue;
        owned += it->owner == directory->self;
        moving +=
            (it->move != 0 && (it->owner == directory->self || it->target == directory->self)) ||
            it->copies.leaver == directory->self ||
            (it->copies.change != 0 && gf_map_copies_have(&it->copies, directory->self));
    }
    gf_info_number(text, "cluster_nodes", nodes);
    gf_info_number(text, "cluster_map_version", map->version);
    gf_info_number(text, "partitions_served", served);
    gf_info_number(text, "partitions_held",
                   worker->layout.has_copies ? report->sum.copies_held : owned);
    gf_info_number(text, "partitions_moving", moving);
    gf_info_number(text, "partitions_short_of_copies", short_count);
    gf_info_number(text, "partitions_without_majority", lost);
    gf_info_number(text, "move_keys", report->sum.move_keys);
    gf_info_number(text, "move_keys_sent", report->sum.move_keys_sent);
    gf_info_number(text, "copy_entries", report->sum.copy_entries);
    gf_info_number(text, "copy_entries_goal", report->sum.copy_entries_goal);
    gf_info_number(text, "copies_terms", report->sum.copies_terms);
    gf_info_number(text, "copies_behind", report->sum.copies_behind);
    gf_info_number(text, "copies_lag_ms", report->sum.copies_lag_ms);
    gf_info_number(text, "cluster_map_term", report->sum.map_term);
    if (report->sum.map_voters == 0)
        return;
    gf_info_number(text, "map_voters", report->sum.map_voters);
    gf_info_number(text, "map_voters_well", report->sum.map_voters_well);
    gf_info_number(text, "map_voters_spare", report->sum.map_voters_spare);
}

/* Cluster clients find their cores by CLUSTER SLOTS, however many there are; some of them ask here
 * first whether they may. */
void gf_info_cluster(const struct gf_report *report, struct gf_buf *text)
{
    const struct gf_cluster_kind *kind = gf_cluster_kind_of(report->worker);

    gf_info_number(text, "cluster_enabled", report->settings->cluster_enabled);
    if (kind->info_cluster)
        kind->info_cluster(report, text);
}

void gf_info_modules(const struct gf_report *report, struct gf_buf *text)
{
    struct gf_listed_module module;

    for (uint32_t cursor = 0; gf_modules_next(report->worker->plugins, &cursor, &module);)
        gf_info_line(text, "module:name=%s,ver=%u,api=1,filters=0,usedby=[],using=[],options=[]",
                     module.name, module.version);
}
