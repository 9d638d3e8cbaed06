/* Process entry: settings, server, exit status. */
#include <inttypes.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "core/alloc.h"
#include "core/buf.h"
#include "core/crash.h"
#include "core/daemon.h"
#include "core/driver.h"
#include "core/log.h"
#include "core/pages.h"
#include "core/thread.h"
#include "shards/base/partitions/plugin.h"
#include "shards/base/settings/help.h"
#include "shards/base/stats/build.h"
#include "shards/cluster/peers/identity.h"
#include "shards/probe.h"
#include "shards/server.h"
#include "shards/storage/cold/cold.h"
#include "shards/storage/log/replay_fault.h"

#define MISTAKES_SIZE 32768 /* some 200 wrong options */
#define PIDFILE_MODE 0644   /* monitors of other users read it */

/* Debug and sanitizer builds free every key at the end, so that leaks show. */
#if defined(GF_VERIFY_ENABLED) || defined(__SANITIZE_ADDRESS__)
#define LEAVES_DATA false
#else
#define LEAVES_DATA true
#endif

enum exit_status {
    EXIT_STATUS_OK,
    EXIT_STATUS_FAILED,  /* the server could not start, or ended by a failure */
    EXIT_STATUS_OPTIONS, /* options are wrong */
};

static int print_help(void (*format)(struct gf_buf *buf))
{
    struct gf_buf text = {0};

    format(&text);
    printf("%.*s", (int)text.size, text.data);
    gf_buf_deinit(&text);
    return EXIT_STATUS_OK;
}

static void print_mistakes(char *lines)
{
    while (lines)
        fprintf(stderr, "gofish: %s\n", strsep(&lines, "\n"));
}

static void log_warnings(const struct gf_buf *warnings)
{
    struct gf_bytes rest = {.data = warnings->data, .size = warnings->size};

    while (rest.size > 0) {
        struct gf_bytes line = gf_settings_line_next(&rest);

        gf_log_line(GF_LOG_WARNING, "%.*s", (int)line.size, line.data);
    }
}

/* The path of this program, for INFO; empty when the system does not tell. */
static const char *executable_path(char *path, size_t size)
{
    ssize_t length = readlink("/proc/self/exe", path, size - 1);

    path[length > 0 ? length : 0] = '\0';
    return path;
}

/* "Linux 6.1.0 x86_64". */
static const char *system_text(char *text, size_t size)
{
    struct utsname name;

    text[0] = '\0';
    if (uname(&name) == 0)
        snprintf(text, size, "%s %s %s", name.sysname, name.release, name.machine);
    return text;
}

static struct gf_file_budget file_budget(const struct gf_server *server)
{
    uint64_t limit = gf_files_max();
    uint32_t seats = gf_identity_is_spread(server) ? GF_SEATS_MAX : server->charter.seats_count;
    uint32_t cold_count = gf_cold_folder(&server->settings) ? server->cores_count : 0;
    struct gf_file_budget budget =
        gf_file_budget_of(limit > cold_count ? limit - cold_count : 0, server->cores_count,
                          seats > 0 ? seats - 1 : 0, server->router.partitions_count);

    /* The files of cold values are opened first, so their handles are below the ceilings. */
    budget.accept_ceiling += cold_count;
    budget.connect_ceiling += cold_count;
    if (budget.clients_max < server->settings.maxclients)
        gf_log_line(GF_LOG_WARNING,
                    "the system lets this process have %" PRIu64 " files: that is %" PRIu64
                    " clients, not the %" PRIu64 " of maxclients; raise it with ulimit -Hn",
                    limit, budget.clients_max, (uint64_t)server->settings.maxclients);
    return budget;
}

static void log_cold_files(const struct gf_server *server)
{
    const struct gf_settings *settings = &server->settings;
    const char *folder = gf_cold_folder(settings);
    struct statfs disk;

    if (!folder && settings->cold_dir[0])
        gf_log_line(GF_LOG_WARNING, "cold-dir: no value goes to disk without cold-size");
    if (!folder)
        return;
    gf_log_line(GF_LOG_NOTICE,
                "cold-size: allocating %" PRIu64 " MB in %s, as %u file%s without a name",
                settings->cold_size >> 20, folder, server->cores_count,
                server->cores_count == 1 ? "" : "s");
    if (settings->cold_eager)
        gf_log_line(GF_LOG_WARNING, "cold-eager: it is for tests, and makes every command slow");
    else if (settings->maxmemory == 0)
        gf_log_line(GF_LOG_WARNING, "cold-size: no value goes to disk until maxmemory is set");
    if (statfs(folder, &disk) == 0 && (disk.f_type == TMPFS_MAGIC || disk.f_type == RAMFS_MAGIC))
        gf_log_line(GF_LOG_WARNING,
                    "cold-dir: %s is in memory, so all of cold-size adds to maxmemory; choose a "
                    "directory on a disk",
                    folder);
}

/* What lasts as long as the process, through all restarts of the server. */
struct start {
    struct gf_driver *driver;
    struct gf_daemon daemon;
    struct gf_log *log;
    const char *config_path;
    bool has_run;        /* a server of this process has started */
    bool restarts;       /* the last one wants another */
    const char *pidfile; /* empty: none */
    bool has_pidfile;    /* it was written */
};

static void write_pidfile(struct start *start)
{
    char text[GF_I64_TEXT_MAX + 1];
    size_t size = gf_u64_format(text, (uint64_t)getpid());
    int error;

    text[size++] = '\n';
    error = start->driver->ops->file_replace(start->driver, start->pidfile,
                                             (struct gf_bytes){.data = text, .size = size});
    start->has_pidfile = error == GF_OK;
    if (error == GF_OK)
        (void)chmod(start->pidfile, PIDFILE_MODE); /* the server runs without it, too */
    else
        gf_log_line(GF_LOG_WARNING, "cannot write the pidfile %s: %s", start->pidfile,
                    gf_error_text(error));
}

static void started(void *context)
{
    struct start *start = context;

    if (start->has_run)
        return;
    start->has_run = true;
    if (start->pidfile[0])
        write_pidfile(start);
    gf_daemon_ready(&start->daemon, start->log->file_owned ? start->log->file : -1);
}

static int serve(struct gf_settings *settings, struct start *start)
{
    char executable[PATH_MAX];
    char system[3 * sizeof(((struct utsname *)NULL)->sysname)];
    struct gf_server server;
    char why[512];
    int error = gf_server_init(&server, settings, start->driver, why, sizeof(why));

    if (error == GF_OK) {
        server.open_module = gf_plugin_open;
        error = gf_server_load(&server, start->driver, why, sizeof(why));
        if (error == GF_OK)
            error = gf_cold_check(&server.settings, start->driver, why, sizeof(why));
        if (error != GF_OK)
            gf_server_deinit(&server);
    }
    if (error != GF_OK) {
        fprintf(stderr, "gofish: %s\n", why);
        return error;
    }
    if (server.settings.durability == GF_DURABILITY_NONE && !server.layout.has_peers)
        gf_log_line(GF_LOG_NOTICE,
                    "durability is none: no data is loaded, and none outlasts this process");
    log_cold_files(&server);
    server.next_settings = settings;
    server.config_path = start->config_path;
    server.executable = executable_path(executable, sizeof(executable));
    server.system = system_text(system, sizeof(system));
    server.memory_size = gf_machine_memory_limit();
    server.build = &gf_build;
    server.process_id = (uint64_t)getpid();
    server.files = file_budget(&server);
    server.leaves_data = LEAVES_DATA;
    server.log = start->log;
    server.daemon = &start->daemon;
    server.started = started;
    server.started_context = start;
    error = gf_server_run(&server);
    start->restarts = atomic_load(&server.restarts);
    /* upstart would take a second report of readiness, which is a SIGSTOP, literally. */
    if (start->daemon.supervisor == GF_SUPERVISOR_UPSTART && atomic_load(&server.loading) == 0)
        start->daemon.supervisor = GF_SUPERVISOR_NONE;
    gf_server_deinit(&server);
    return error;
}

/* Only some embedded processors have pages that are too large for a slab. */
static bool page_size_fits(void)
{
    size_t size = gf_system_page_size();

    if (size > GF_SYSTEM_PAGE_SIZE_MAX)
        fprintf(stderr, "gofish: this kernel has pages of %zu KiB; boot one with at most %u KiB\n",
                size / 1024, GF_SYSTEM_PAGE_SIZE_MAX / 1024);
    return size <= GF_SYSTEM_PAGE_SIZE_MAX;
}

static int run(struct gf_settings *settings, const char *config_path,
               const struct gf_settings_source *source)
{
    struct gf_driver *driver = source->driver;
    struct gf_log log;
    struct start start = {
        .driver = driver,
        .log = &log,
        .config_path = config_path,
        .pidfile = settings->pidfile,
    };
    int error;

    error = gf_log_open(&log, settings->logfile, (enum gf_log_level)settings->loglevel,
                        driver->ops->wall_us(driver));
    if (error != GF_OK) {
        fprintf(stderr, "gofish: cannot open the log file %s: %s\n", settings->logfile,
                gf_error_text(error));
        return EXIT_STATUS_FAILED;
    }
    gf_log_use(&log);
    log_warnings(source->warnings);
    gf_daemon_start(&start.daemon, (enum gf_supervisor)settings->supervised, settings->daemonize);
    do {
        error = serve(settings, &start);
    } while (error == GF_OK && start.restarts);
    if (start.has_pidfile)
        (void)driver->ops->file_remove(driver, start.pidfile);
    gf_log_use(NULL);
    gf_log_close(&log);
    return error == GF_OK ? EXIT_STATUS_OK : EXIT_STATUS_FAILED;
}

int main(int argc, char **argv)
{
    struct gf_driver_options options = {.recv_buffer_size = 4096, .recv_buffer_count = 1};
    struct gf_buf warnings = {0};
    struct gf_settings_source source = {
        .argc = argc, .argv = argv, .environment = environ, .warnings = &warnings};
    struct gf_settings settings;
    enum gf_probe probe = argc > 1 ? gf_probe_named(argv[1]) : GF_PROBE_NONE;
    enum gf_settings_action action;
    const char *config_path;
    char why[MISTAKES_SIZE];
    int status = EXIT_STATUS_OK;

    if (probe != GF_PROBE_NONE) {
        source.argc--;
        source.argv++;
    }
    gf_daemon_open_streams();
    gf_memory_start();
    gf_signals_block();
    gf_crash_watch(gf_replay_crashed, argv);
    if (gf_driver_epoll_create(&options, &source.driver) != GF_OK) {
        fprintf(stderr, "gofish: cannot reach the system: out of file descriptors?\n");
        return EXIT_STATUS_FAILED;
    }
    if (gf_settings_load(&settings, &source, &action, &config_path, why, sizeof(why)) != GF_OK) {
        print_mistakes(why);
        source.driver->ops->destroy(source.driver);
        return EXIT_STATUS_OPTIONS;
    }
    switch (action) {
    case GF_SETTINGS_HELP:
        status = print_help(gf_help_format);
        break;
    case GF_SETTINGS_HELP_ALL:
        status = print_help(gf_help_format_all);
        break;
    case GF_SETTINGS_VERSION:
        printf("gofish " GOFISH_VERSION "\n");
        break;
    case GF_SETTINGS_RUN:
        if (probe == GF_PROBE_NONE)
            status = page_size_fits() ? run(&settings, config_path, &source) : EXIT_STATUS_FAILED;
        else if (!gf_probe_run(probe, &settings, source.driver))
            status = EXIT_STATUS_FAILED;
        break;
    }
    gf_buf_deinit(&warnings);
    gf_settings_deinit(&settings);
    source.driver->ops->destroy(source.driver);
    return status;
}
