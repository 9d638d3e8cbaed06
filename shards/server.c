/* Building and taking down a node: settings, registry, map, cores, workers, in this order. */
#include "shards/server.h"

#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/beacon.h"
#include "core/daemon.h"
#include "core/hash.h"
#include "core/log.h"
#include "core/thread.h"
#include "core/tls.h"
#include "shards/admin/commands/renaming.h"
#include "shards/base/partitions/release.h"
#include "shards/base/placement/cluster_map.h"
#include "shards/base/settings/scope.h"
#include "shards/base/settings/word_list.h"
#include "shards/base/users/edit.h"
#include "shards/cluster/peers/identity.h"
#include "shards/engine.h"
#include "shards/execution/clients/cluster.h"
#include "shards/execution/clients/encryption.h"
#include "shards/execution/clients/listener.h"
#include "shards/execution/clients/ports.h"
#include "shards/execution/jobs/job_fiber.h"
#include "shards/execution/run/slice.h"
#include "shards/modules.h"
#include "shards/services/to_redis/roster.h"
#include "shards/shutdown.h"
#include "shards/storage/cold/cold.h"
#include "shards/storage/log/salvage_folder.h"
#include "shards/storage/log/small_files.h"
#include "shards/storage/memory/defrag.h"
#include "shards/storage/memory/footprint.h"

#define PORT_TRIES 20u /* while it is in use: a second in all */
#define PORT_REST_NS 50000000u
#define CORE_PORTS_ABOVE_PORT 10000 /* default of core-port-base */
#define PORT_MAX 65535

static void format_hex(const uint8_t *bytes, size_t size, char *text)
{
    static const char digits[] = "0123456789abcdef";

    for (size_t i = 0; i < size; i++) {
        text[2 * i] = digits[bytes[i] >> 4];
        text[2 * i + 1] = digits[bytes[i] & 15];
    }
    text[2 * size] = '\0';
}

static void server_make_ids(struct gf_server *server, struct gf_driver *driver)
{
    uint8_t bytes[GF_RUN_ID_SIZE / 2];

    driver->ops->random(driver, bytes, sizeof(bytes));
    format_hex(bytes, sizeof(bytes), server->run_id);
    if (server->datadir.node == 0 && !server->layout.has_peers)
        driver->ops->random(driver, &server->hash_seed, sizeof(server->hash_seed));
    server->started_ms = driver->ops->wall_us(driver) / 1000;
    server->started_ns = driver->ops->now_ns(driver);
    atomic_init(&server->saved_ms, server->started_ms);
    atomic_init(&server->saving_took_s, -1);
}

/* The first of the ports that the cores have of their own; above PORT_MAX when they do not fit. */
static uint64_t server_core_ports(const struct gf_settings *settings)
{
    return settings->core_port_base
               ? settings->core_port_base
               : (uint64_t)gf_settings_main_port(settings) + CORE_PORTS_ABOVE_PORT;
}

/* Sockets of one process can share a port, so no probe finds this conflict. */
static bool server_has_extra_port(const struct gf_settings *settings, uint64_t first,
                                  uint64_t count)
{
    return settings->sentinel_port - first < count || settings->balancer_port - first < count ||
           settings->tls_port - first < count || settings->http_port - first < count;
}

/* The ports that nobody asked for are given up when something else has one of them: only
 * cluster-aware clients miss them. */
static uint16_t server_free_core_ports(const struct gf_server *server, struct gf_driver *driver)
{
    const struct gf_settings *settings = &server->settings;
    uint64_t first = server_core_ports(settings);
    uint64_t end = first + server->cores_count;
    char why[256];

    if ((server->cores_count == 1 && !server->layout.splits_keys) ||
        gf_settings_main_port(settings) == 0 || !settings->cluster_enabled)
        return 0;
    if (settings->core_port_base != 0)
        return (uint16_t)first;
    for (uint64_t port = first; port < end; port++) {
        bool exists = port <= PORT_MAX;

        if (exists && !server_has_extra_port(settings, port, 1) &&
            gf_ports_probe(server->bind_numeric, (uint16_t)port, driver, why, sizeof(why)) == GF_OK)
            continue;
        gf_log_line(GF_LOG_NOTICE,
                    "port %u %s: the cores have no ports of their own; choose others with "
                    "--core-port-base",
                    (unsigned)port, exists ? "is taken" : "does not exist");
        return 0;
    }
    return (uint16_t)first;
}

/* A server that was killed a moment ago may still have the port: the kernel takes its rings down
 * after the process has ended. */
static int server_wait_for_port(const struct gf_server *server, uint64_t port,
                                struct gf_driver *driver, char *ret_why, size_t why_size)
{
    int error = GF_EADDRINUSE;

    for (uint32_t tries = 0; error == GF_EADDRINUSE && tries < PORT_TRIES; tries++) {
        if (tries > 0 && driver->ops->sleep)
            driver->ops->sleep(driver, PORT_REST_NS);
        error = gf_ports_probe(server->bind_numeric, (uint16_t)port, driver, ret_why, why_size);
    }
    return error;
}

static int server_check_extra_ports(const struct gf_server *server, struct gf_driver *driver,
                                    char *ret_why, size_t why_size)
{
    const struct gf_settings *settings = &server->settings;
    const char *why = NULL;

    if (settings->sentinel_port != 0 &&
        (!server->layout.has_peers || !settings->sentinel_master_name[0]))
        why = "sentinel-port: it needs peers, and a sentinel-master-name";
    else if (settings->sentinel_port != 0 && server->layout.splits_keys)
        why = "sentinel-port: a spread cluster has no master; give clients any node's port";
    else if (settings->core_port_base != 0 &&
             server_has_extra_port(settings, settings->core_port_base, server->cores_count))
        why = "core-port-base: the ports of the cores include tls-port, sentinel-port, "
              "balancer-port or http-port";
    else if (server_wait_for_port(server, settings->sentinel_port, driver, ret_why, why_size) !=
             GF_OK)
        why = "sentinel-port: cannot listen on it; is another server running?";
    else if (server_wait_for_port(server, settings->balancer_port, driver, ret_why, why_size) !=
             GF_OK)
        why = "balancer-port: cannot listen on it; is another server running?";
    else if (server_wait_for_port(server, settings->tls_port, driver, ret_why, why_size) != GF_OK)
        why = "tls-port: cannot listen on it; is another server running?";
    else if (server_wait_for_port(server, settings->http_port, driver, ret_why, why_size) != GF_OK)
        why = "http-port: cannot listen on it; is another server running?";
    else
        return GF_OK;
    snprintf(ret_why, why_size, "%s", why);
    return GF_EINVAL;
}

/* What the settings ask of this machine. */
static int server_check(struct gf_server *server, struct gf_driver *driver, char *ret_why,
                        size_t why_size)
{
    const struct gf_settings *settings = &server->settings;
    uint16_t cores = server->cores_count;
    int error;

    if (gf_release_check_hold(&server->settings, ret_why, why_size) != GF_OK)
        return GF_EINVAL;
    if (settings->partitions < cores) {
        snprintf(ret_why, why_size, "partitions: %u cores need at least as many partitions", cores);
        return GF_EINVAL;
    }
    if (settings->second_password[0] && !settings->requirepass[0]) {
        snprintf(ret_why, why_size, "second-password: it needs requirepass");
        return GF_EINVAL;
    }
    if (settings->sentinel_second_password[0] && !settings->sentinel_password[0]) {
        snprintf(ret_why, why_size, "sentinel-second-password: it needs sentinel-password");
        return GF_EINVAL;
    }
    if (gf_cluster_check_ports(settings, cores, ret_why, why_size) != GF_OK)
        return GF_EINVAL;
    if (gf_footprint_check(settings, cores, ret_why, why_size) != GF_OK)
        return GF_EINVAL;
    if (gf_encryption_configure(server, settings, driver, ret_why, why_size) != GF_OK)
        return GF_EINVAL;
    if (server->identity && server->identity->has_secret && !server->identity->tls)
        gf_log_line(GF_LOG_WARNING,
                    "cluster-encryption no: traffic between nodes is not encrypted");
    if (gf_ports_resolve(settings->bind, driver, server->bind_numeric, ret_why, why_size) != GF_OK)
        return GF_EINVAL;
    error =
        server_wait_for_port(server, gf_settings_main_port(settings), driver, ret_why, why_size);
    return error != GF_OK ? error : server_check_extra_ports(server, driver, ret_why, why_size);
}

static bool is_blank(const struct gf_server *server)
{
    return server->charter.seats_count > 0 && server->charter.cluster == 0;
}

static int server_read_small_files(struct gf_server *server, struct gf_driver *driver,
                                   char *ret_why, size_t why_size)
{
    int error = gf_small_files_check(driver, server->settings.dir, ret_why, why_size);

    return error == GF_OK ? gf_access_read(server, driver, ret_why, why_size) : error;
}

static int witness_refuse(const char *reason, char *ret_why, size_t why_size)
{
    snprintf(ret_why, why_size, "cluster-witness: %s", reason);
    return GF_EINVAL;
}

/* A single node's data becomes a cluster's only when its logs are flat. A run that moves logs takes
 * no part in the cluster, so its peers see it as down, never as blank. */
static int server_take_seat(struct gf_server *server, struct gf_driver *driver, char *ret_why,
                            size_t why_size)
{
    const struct gf_datadir *datadir = &server->datadir;
    bool grows = gf_identity_must_grow(server);
    int error;

    if (grows && server->settings.cluster_witness)
        return witness_refuse("dir has a single node's data, which a witness could not serve; "
                              "keep that data, and give the witness another, empty directory",
                              ret_why, why_size);
    if (grows && (!datadir->is_flat || datadir->partitions != server->settings.partitions)) {
        gf_move_plan(server, GF_MOVE_GROWING);
        return GF_OK;
    }
    error = gf_identity_store(server, driver, ret_why, why_size);
    if (error == GF_OK && !is_blank(server))
        gf_move_plan(server, GF_MOVE_MEMBER);
    if (server->move != GF_MOVE_NONE)
        server->charter = (struct gf_charter){0};
    return error;
}

/* With a log, the data directory is this process's from now on. */
static int server_open_data(struct gf_server *server, struct gf_driver *driver, char *ret_why,
                            size_t why_size)
{
    struct gf_datadir *datadir = &server->datadir;
    int error;

    if (server->settings.cluster_witness && !server->layout.has_peers)
        return witness_refuse("a single node cannot be a witness; name its cluster with --peers",
                              ret_why, why_size);
    if (server->settings.cluster_witness && server->layout.splits_keys)
        return witness_refuse("only a cluster with one leader has witnesses, not a spread one",
                              ret_why, why_size);
    if (gf_identity_is_spread(server)) {
        error = gf_identity_open_spread(server, driver, ret_why, why_size);
        if (error == GF_OK && server->layout.has_copies)
            gf_move_plan(server, GF_MOVE_MEMBER);
        return error;
    }
    if (server->settings.durability == GF_DURABILITY_NONE)
        return GF_OK;
    error =
        gf_datadir_open(&server->settings, server->cores_count, driver, datadir, ret_why, why_size);
    if (error == GF_OK && server->layout.has_peers)
        error = server_take_seat(server, driver, ret_why, why_size);
    else if (error == GF_OK)
        gf_move_plan(server, GF_MOVE_SINGLE);
    if (error == GF_OK && !server->layout.has_peers)
        error = server_read_small_files(server, driver, ret_why, why_size);
    if (error == GF_OK && datadir->is_flat && server->move == GF_MOVE_NONE && !is_blank(server)) {
        datadir->is_flat = false; /* this run appends to the logs */
        error = gf_datadir_change(&server->settings, datadir, driver, ret_why, why_size);
    }
    if (error != GF_OK)
        return error;
    server->hash_seed = datadir->hash_seed;
    return GF_OK;
}

/* A node of a spread cluster passes requests on while it reads its logs. */
static bool loads_first(const struct gf_server *server)
{
    return server->datadir.node != 0 && !server->layout.splits_keys;
}

static int server_make_driver(struct gf_server *server, struct gf_driver **ret_driver);

static void server_free_configuration(struct gf_server *server)
{
    gf_tls_destroy(server->tls);
    gf_salvage_folder_close(server->salvage);
    gf_free(GF_MEMORY_OTHER, server->roster);
    gf_rounds_destroy(server->rounds);
    gf_identity_destroy(server->identity);
    gf_buf_deinit(&server->access);
    gf_buf_deinit(&server->edits.users);
    gf_settings_deinit(&server->settings);
}

static uint16_t cores_choose(const struct gf_settings *settings, uint16_t machine_cores)
{
    uint16_t cores = gf_footprint_cores(settings, machine_cores);

    if (settings->cores != 0)
        return (uint16_t)settings->cores;
    if (cores < machine_cores)
        gf_log_line(GF_LOG_NOTICE,
                    "cores: using %u of %u, because more would take too much of maxmemory; "
                    "--cores overrules that",
                    cores, machine_cores);
    return cores;
}

int gf_server_init(struct gf_server *server, const struct gf_settings *settings,
                   struct gf_driver *driver, char *ret_why, size_t why_size)
{
    uint16_t machine_cores = gf_machine_cores();
    uint16_t cores = cores_choose(settings, machine_cores);
    int error;

    *server = (struct gf_server){.tls = gf_tls_create()};
    server->roster = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*server->roster));
    server->rounds = gf_rounds_create();
    gf_settings_copy(&server->settings, settings);
    server->cores_count = cores;
    server->make_driver = server_make_driver;
    settings = &server->settings; /* the directory may overrule what was given */
    error = gf_identity_choose(server, driver, ret_why, why_size);
    server->layout = gf_engine_layout(server);
    if (error == GF_OK && server->layout.has_peers)
        error = server_read_small_files(server, driver, ret_why, why_size);
    cores = server->cores_count;
    gf_datadir_choose_durability(&server->settings, driver);
    gf_datadir_choose_partitions(&server->settings, cores, driver);
    if (error == GF_OK)
        error = server_check(server, driver, ret_why, why_size);
    if (error == GF_OK)
        error = gf_salvage_folder_open(server, driver, ret_why, why_size);
    if (error == GF_OK)
        error = server_open_data(server, driver, ret_why, why_size);
    server->layout = gf_engine_layout(server); /* the directory may need a move first */
    if (error == GF_OK)
        error = gf_plugin_set_create(gf_server_modules, gf_server_modules_count, &server->plugins,
                                     ret_why, why_size);
    server->plugins_newest = server->plugins;
    if (error != GF_OK) {
        server_free_configuration(server);
        return error;
    }
    cores = server->cores_count;
    if (cores > machine_cores)
        gf_log_line(GF_LOG_NOTICE, "%u cores are wanted and this machine gives %u: they take turns",
                    cores, machine_cores);
    server_make_ids(server, driver);
    atomic_init(&server->reading, server->datadir.node != 0 ? cores : 0);
    atomic_init(&server->loading, loads_first(server) ? cores : 0);
    gf_cluster_choose_default(&server->settings, &server->datadir);
    server->core_ports_first = server_free_core_ports(server, driver);
    server->pages = gf_pages_create();
    gf_pages_hurry(server->pages, loads_first(server));
    gf_router_init(&server->router, (uint32_t)settings->partitions, cores);
    if (server->charter.seats_count > 0 || gf_identity_is_spread(server))
        gf_router_use_common_order(&server->router);
    if (server->move != GF_MOVE_NONE)
        gf_router_init(&server->former, (uint32_t)server->datadir.partitions,
                       (uint16_t)server->datadir.cores);
    server->partitions = gf_alloc_zero(GF_MEMORY_OTHER, server->router.partitions_count *
                                                            sizeof(*server->partitions));
    server->cores =
        gf_alloc_aligned(GF_MEMORY_OTHER, cores * sizeof(*server->cores), GF_CACHE_LINE);
    server->core_pointers = gf_alloc(GF_MEMORY_OTHER, cores * sizeof(*server->core_pointers));
    server->workers =
        gf_alloc_aligned(GF_MEMORY_OTHER, cores * sizeof(*server->workers), GF_CACHE_LINE);
    memset(server->workers, 0, cores * sizeof(*server->workers));
    for (uint16_t core = 0; core < cores; core++) {
        server->core_pointers[core] = &server->cores[core];
        error = gf_core_init(&server->cores[core], core, cores, server->core_pointers);
        GF_ASSERT(error == GF_OK);
    }
    return GF_OK;
}

int gf_server_load(struct gf_server *server, struct gf_driver *driver, char *ret_why,
                   size_t why_size)
{
    struct gf_bytes rest = gf_bytes_of(server->settings.load_module);
    struct gf_bytes word;
    int error = GF_OK;

    /* As one member's option, it would replace the data whenever that member came to lead. */
    if (server->layout.has_peers && server->settings.replicaof[0]) {
        snprintf(ret_why, why_size, "replicaof: in a cluster, send REPLICAOF instead");
        return GF_EINVAL;
    }
    while (error == GF_OK && (word = gf_word_list_next(&rest)).size > 0) {
        const struct gf_module *module;
        char *path = gf_alloc_zero(GF_MEMORY_OTHER, word.size + 1);

        memcpy(path, word.data, word.size);
        error = server->open_module(path, &module, ret_why, why_size);
        if (error == GF_OK)
            error = gf_plugin_set_add(&server->plugins_newest, module, path, ret_why, why_size);
        gf_free(GF_MEMORY_OTHER, path);
    }
    if (error == GF_OK)
        error = gf_renaming_apply(server->plugins_newest->registry, &server->settings, ret_why,
                                  why_size);
    server->plugins = server->plugins_newest;
    if (error == GF_OK)
        error =
            gf_users_seed(&server->settings, server->plugins->registry, driver, ret_why, why_size);
    if (error == GF_OK)
        error = gf_access_compare(server, driver, ret_why, why_size);
    return error;
}

void gf_server_deinit(struct gf_server *server)
{
    for (uint16_t core = 0; core < server->cores_count; core++)
        gf_core_deinit(&server->cores[core]);
    gf_free(GF_MEMORY_OTHER, server->workers);
    gf_free(GF_MEMORY_OTHER, server->core_pointers);
    gf_free(GF_MEMORY_OTHER, server->cores);
    gf_free(GF_MEMORY_OTHER, server->partitions);
    gf_router_deinit(&server->router);
    gf_router_deinit(&server->former);
    if (!server->leaves_data || atomic_load(&server->restarts))
        gf_pages_destroy(server->pages);
    gf_plugin_set_destroy(server->plugins_newest);
    server_free_configuration(server);
    *server = (struct gf_server){0};
}

/* By enum gf_io_driver. */
static const struct {
    const char *name;
    int (*create)(const struct gf_driver_options *options, struct gf_driver **ret_driver);
} drivers[] = {
#define DRIVER(id, text, function) [id] = {.name = (text), .create = (function)},
    GF_DRIVERS(DRIVER)
#undef DRIVER
};

/* Since Linux 6.14, rings count as locked memory, of all the user's processes together. */
static const char *driver_error_text(size_t driver, int error)
{
    if (driver == GF_IO_URING && error == GF_ENOMEM)
        return "too little locked memory: raise ulimit -l, or LimitMEMLOCK in a systemd unit";
    return gf_error_text(error);
}

/* The driver that the options ask for, or the best one that works here. */
static int server_make_driver(struct gf_server *server, struct gf_driver **ret_driver)
{
    const struct gf_settings *settings = &server->settings;
    struct gf_driver_options options = {
        .recv_buffer_size = 16384,
        .recv_buffer_count = 256,
        .queue_size = 1024,
        .tcp_keepalive_s = (uint32_t)settings->tcp_keepalive,
        .backlog = (uint32_t)settings->tcp_backlog,
        .accept_ceiling = server->files.accept_ceiling,
        .connect_ceiling = server->files.connect_ceiling,
    };

    if (settings->io_driver != GF_IO_AUTO)
        return drivers[settings->io_driver].create(&options, ret_driver);
    for (size_t i = GF_IO_AUTO + 1;; i++) {
        int error = drivers[i].create(&options, ret_driver);

        if (error == GF_OK || i + 1 == GF_COUNT(drivers))
            return error;
        gf_log_line(GF_LOG_NOTICE, "%s is not to be had here (%s); using %s", drivers[i].name,
                    driver_error_text(i, error), drivers[i + 1].name);
    }
}

/* First thing on a core's thread. */
static int core_start(struct gf_core *core, void *context)
{
    struct gf_server *server = context;
    struct gf_worker *worker = &server->workers[core->id];
    int error;

    gf_core_enter(core);
    gf_log_use(server->log);
    error = server->make_driver(server, &core->driver);
    if (error != GF_OK) {
        gf_log_line(GF_LOG_WARNING, "core %u: no I/O driver: %s", core->id,
                    server->settings.io_driver == GF_IO_URING && error == GF_EUNSUPPORTED
                        ? "io_uring is refused by this system; try --io-driver epoll"
                        : driver_error_text(server->settings.io_driver, error));
        return error;
    }
    if (core->id == 0)
        server->driver_name = core->driver->ops->name;
    gf_core_read_clocks(core);
    error = gf_worker_init(worker, core, server);
    if (error == GF_OK) {
        char why[256];

        gf_clock_watch_tick(worker);
        /* In this order: from a log that is being read there is no way back. */
        error = gf_cold_open(worker, why, sizeof(why));
        gf_found_values_init(worker);
        if (error == GF_OK)
            error = gf_listeners_start(worker, why, sizeof(why));
        if (error == GF_OK) {
            worker->engine = gf_engine_of(server);
            worker->engine->start(worker);
        } else {
            gf_log_line(GF_LOG_WARNING, "%s", why);
            gf_shutdown_now(worker);
            gf_worker_deinit(worker);
        }
    }
    return error;
}

/* Last thing on a core's thread. */
static void core_stopped(struct gf_core *core, void *context)
{
    struct gf_server *server = context;

    gf_shutdown_now(&server->workers[core->id]);
    if (core->id == 0 && server->next_settings)
        gf_settings_take_own(server->next_settings, &server->settings,
                             &server->workers[0].settings);
    gf_worker_deinit(&server->workers[core->id]);
    (void)gf_log_use(NULL);
    gf_core_enter(NULL);
}

struct gf_thread gf_server_thread(struct gf_server *server, uint16_t core)
{
    return (struct gf_thread){
        .core = &server->cores[core],
        .start = core_start,
        .stopped = core_stopped,
        .context = server,
        .pin = server->settings.pin_cores,
    };
}

/* Servers that share CPUs would all choose the first ones, and leave the others idle. */
static bool server_may_pin(const struct gf_server *server)
{
    if (!gf_machine_lets_pin()) {
        gf_log_line(GF_LOG_NOTICE, "pin-cores: a filter of system calls does not allow it here");
        return false;
    }
    if (gf_machine_own_cpus() != server->cores_count) {
        gf_log_line(GF_LOG_INFO, "pin-cores: the CPUs may be shared, so the scheduler chooses");
        return false;
    }
    return true;
}

/* A request to end overrules a restart, whichever came first. */
static void server_wait(struct gf_server *server, struct gf_thread *threads)
{
    bool ends = gf_shutdown_wait(server);

    gf_threads_join(threads, server->cores_count);
    if (ends || gf_shutdown_is_signaled(0))
        atomic_store(&server->restarts, false);
    gf_log_line(GF_LOG_NOTICE, atomic_load(&server->restarts) ? "restarting" : "stopped");
}

int gf_server_run(struct gf_server *server)
{
    struct gf_thread *threads =
        gf_alloc_zero(GF_MEMORY_OTHER, server->cores_count * sizeof(*threads));
    bool pin = server->settings.pin_cores && server_may_pin(server);
    int error;

    for (uint16_t core = 0; core < server->cores_count; core++) {
        threads[core] = gf_server_thread(server, core);
        threads[core].pin = pin;
    }
    if (server->layout.has_peers)
        server->beacon =
            gf_beacon_create(GF_NODES_MAX, server->settings.cluster_election_timeout * 1000000u);
    error = gf_threads_start(threads, server->cores_count);
    if (error == GF_OK) {
        if (server->beacon && !gf_beacon_start(server->beacon, threads, server->cores_count))
            gf_log_line(GF_LOG_WARNING, "cluster: out of threads: long commands cause failovers");
        if (!loads_first(server))
            gf_server_say_ready(server);
        if (server->started)
            server->started(server->started_context);
        server_wait(server, threads);
    }
    gf_beacon_destroy(server->beacon);
    server->beacon = NULL;
    gf_free(GF_MEMORY_OTHER, threads);
    return error;
}
